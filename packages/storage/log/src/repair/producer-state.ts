// Corrects producer state that was restored while a batch was corrupt, and so lacks that batch: a
// sequence number, or the marker that ended a transaction. Later snapshots inherit such a mistake.

import { baseOffsetOf, lastOffsetOf } from "@varve/record";
import { syncIfExists } from "../io/files.ts";
import { segmentPath } from "../layout/names.ts";
import { decodeProducerSnapshot, type ProducerSnapshot } from "../producers/producer-snapshot.ts";
import { ProducerTable } from "../producers/producers.ts";
import { scanSkippingCorrupt } from "../segments/scanning/skip-corrupt.ts";
import { dropCachedAborts } from "../segments/snapshots/abort-index.ts";
import { loadSnapshot, newestSnapshot, readSnapshot } from "../segments/snapshots/restore-producers.ts";
import type { LogState, SegmentView } from "../segments/state/state.ts";
import { dropSnapshots, encodeSnapshot, saveRebuiltSnapshot } from "../segments/syncing/side-files.ts";
import { quiesce } from "../segments/writing/truncate.ts";

/**
 * Whether the producer snapshot at a repaired segment's end differs from what its batches give.
 * @param repaired the complete copy, not yet in place.
 */
export async function isProducerStateStale(state: LogState, repaired: SegmentView): Promise<boolean> {
  const { staleProducersFrom = Number.POSITIVE_INFINITY } = state;
  if (repaired.base <= staleProducersFrom && staleProducersFrom < repaired.end) return true;
  // Compaction has read these batches intact since, and has removed aborted ones.
  if (repaired.end <= state.cleaner.cleanedOffset) return false;
  const stored = await readSnapshot(state, repaired.end);
  if (stored === undefined) return true;
  const { producers, isComplete } = await replay(state, repaired, repaired.end);
  return isComplete && !agree(stored, snapshotOf(state, producers));
}

/**
 * Rebuilds the producer snapshots after a repaired segment's start, and the live producer state. The caller holds
 * the locks on the log's start and end.
 */
export async function rebuildProducerState(state: LogState, repaired: SegmentView): Promise<void> {
  const { disk, clock, logger } = state.context.ports;
  logger.warn("rebuilding the producer state after a repaired segment", { folder: state.directory });
  state.staleProducersFrom = repaired.base;
  state.changing.add("end");
  try {
    await quiesce(state);
    // Newest first, so that a crash never leaves a stale snapshot without the one that reveals it.
    for (const stale of state.snapshots.filter((offset) => offset > repaired.base).reverse())
      await dropSnapshots(state, (offset) => offset === stale);
    await disk.syncDirectory(state.directory);
    const { producers } = await replay(state, repaired, Number.POSITIVE_INFINITY, async ({ end }, table) => {
      await saveRebuiltSnapshot(state, end, encodeSnapshot(state, table, undefined));
      await syncIfExists(disk, segmentPath(state.directory, end, "snapshot"));
    });
    state.producers.load(snapshotOf(state, producers), clock.monotonicMs());
    for (const { base } of state.segments) dropCachedAborts(state, base);
    state.generation += 1;
    state.checkpointBytes = 0;
    state.staleProducersFrom = undefined;
  } finally {
    state.changing.delete("end");
  }
}

/**
 * Rebuilds the producer state by replaying the log's batches, with the repaired copy in place of its segment, from
 * the newest snapshot before that segment.
 * @param onClosed called at the end of each closed segment, until a corrupt batch has been skipped.
 */
async function replay(
  state: LogState,
  repaired: SegmentView,
  below: number,
  onClosed?: (segment: SegmentView, producers: ProducerTable) => Promise<void>,
): Promise<{ readonly producers: ProducerTable; readonly isComplete: boolean }> {
  const { clock, compression } = state.context.ports;
  const snapshot = await newestSnapshot(state, repaired.base);
  const producers = new ProducerTable(compression, state.holdsKafkaTransactions);
  loadSnapshot(state, producers, snapshot);
  const before = state.closed.filter(({ base, end }) => base < repaired.base && end > snapshot.offset);
  const after = state.segments.filter(({ base }) => base >= repaired.end && base < below);
  let next: number = snapshot.offset;
  let isComplete = true;
  for (const segment of [...before, repaired, ...after]) {
    if (segment.base >= snapshot.offset) producers.transactions.aborts.dropBelow(segment.base);
    const nowMs = clock.monotonicMs();
    const from = { bytes: 0, offset: segment.base };
    const { readError } = await scanSkippingCorrupt(state, segment, from, segment.bytes, (bytes, at) => {
      if (baseOffsetOf(bytes, at) < snapshot.offset) return "continue";
      isComplete &&= baseOffsetOf(bytes, at) === next;
      producers.note(bytes, at, nowMs);
      next = lastOffsetOf(bytes, at) + 1;
      return "continue";
    });
    if (readError !== undefined) throw readError;
    if (isComplete && next === segment.end && segment !== state.active) await onClosed?.(segment, producers);
  }
  return { producers, isComplete };
}

function snapshotOf(state: LogState, producers: ProducerTable): ProducerSnapshot {
  const { clock, compression } = state.context.ports;
  const bytes = encodeSnapshot(state, producers, undefined);
  return decodeProducerSnapshot(bytes, compression, clock.monotonicMs(), state.holdsKafkaTransactions)!;
}

/**
 * Whether a stored producer snapshot matches one that was replayed from the log. A producer without an open
 * transaction may be absent from `stored`, since it can expire.
 */
function agree(stored: ProducerSnapshot, replayed: ProducerSnapshot): boolean {
  const transactionsOf = ({ producers, ended }: ProducerSnapshot) =>
    JSON.stringify([
      producers.flatMap(({ id, transactionStart }) => (transactionStart < 0 ? [] : [id, transactionStart])),
      [...(ended?.aborts ?? [])],
    ]);
  if (transactionsOf(stored) !== transactionsOf(replayed)) return false;
  const known = new Map(stored.producers.map((producer) => [producer.id, producer]));
  return replayed.producers.every(({ id, epoch, lastOffsets }) => {
    const producer = known.get(id);
    if (producer === undefined) return true;
    const since = lastOffsets.filter((offset) => offset >= (producer.lastOffsets[0] ?? 0));
    return producer.epoch === epoch && since.every((offset) => producer.lastOffsets.includes(offset));
  });
}
