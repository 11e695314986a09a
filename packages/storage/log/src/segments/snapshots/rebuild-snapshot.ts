// Rebuilds the lost or corrupt snapshot at a closed segment's end, which holds the segment's aborted
// transactions, from an earlier snapshot and the batches after it.

import { ClusterError, getOrInsert, type Offset } from "@varve/model";
import { baseOffsetOf, lastOffsetOf } from "@varve/record";
import { isTransient } from "../../io/disk-errors.ts";
import { decodeProducerSnapshot, type ProducerSnapshot } from "../../producers/producer-snapshot.ts";
import { ProducerTable } from "../../producers/producers.ts";
import { readStored } from "../reading/read.ts";
import { scanSkippingCorrupt } from "../scanning/skip-corrupt.ts";
import type { LogState, SegmentView } from "../state/state.ts";
import { encodeSnapshot, saveRebuiltSnapshot } from "../syncing/side-files.ts";
import { loadSnapshot, newestSnapshot } from "./restore-producers.ts";

/**
 * Rebuilds the producer snapshot at a closed segment's end from the batches. Concurrent calls share one rebuild.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR if a marker may be among corrupt batches.
 * @throws {DiskError}
 */
export function rebuildSnapshot(state: LogState, segment: SegmentView): Promise<ProducerSnapshot> {
  state.rebuildingSnapshots ??= new Map();
  const { rebuildingSnapshots } = state;
  return getOrInsert(rebuildingSnapshots, segment.end, () =>
    rebuild(state, segment).finally(() => rebuildingSnapshots.delete(segment.end)),
  );
}

async function rebuild(state: LogState, last: SegmentView): Promise<ProducerSnapshot> {
  const { clock, compression, logger } = state.context.ports;
  logger.warn("rebuilding a producer snapshot from its segment", { segment: last.path });
  const { generation } = state;
  const snapshot = await newestSnapshot(state, last.base);
  const producers = new ProducerTable(compression, state.holdsKafkaTransactions);
  loadSnapshot(state, producers, snapshot);
  for (const segment of state.closed.filter(({ base, end }) => end > snapshot.offset && base <= last.base)) {
    await replay(state, segment, snapshot.offset, producers);
  }
  const bytes = encodeSnapshot(state, producers, undefined);
  if (state.generation === generation && state.changing.size === 0) {
    await saveRebuiltSnapshot(state, last.end, bytes).catch((error: unknown) => {
      if (!isTransient(error)) throw error;
      logger.warn("could not save a rebuilt producer snapshot", { segment: last.path, error });
    });
  }
  return decodeProducerSnapshot(bytes, compression, clock.monotonicMs(), state.holdsKafkaTransactions)!;
}

async function replay(state: LogState, segment: SegmentView, from: Offset, producers: ProducerTable): Promise<void> {
  const nowMs = state.context.ports.clock.monotonicMs();
  const { transactions } = producers;
  transactions.aborts.dropBelow(segment.base);
  let next = Math.max(from, segment.base) as Offset;
  const done = await scanSkippingCorrupt(
    state,
    segment,
    { bytes: 0, offset: segment.base },
    segment.bytes,
    (bytes, at) => {
      if (baseOffsetOf(bytes, at) < from) return "continue";
      if (baseOffsetOf(bytes, at) > next && transactions.openCount > 0) return "stop-before";
      producers.note(bytes, at, nowMs);
      next = (lastOffsetOf(bytes, at) + 1) as Offset;
      return "continue";
    },
  );
  if (done.readError !== undefined) throw done.readError;
  // A gap is harmless only if no marker can be in it, and no readable batch behind it was missed.
  if (next >= segment.end || (done.kind === "end" && transactions.openCount === 0)) return;
  // A power loss can bring back some of the deleted segments but not others.
  if (segment.end <= state.logStart) return producers.clear();
  // A regular read reports the corruption, which starts a repair from the other replicas.
  await readStored(state, next, 1, segment.end);
  const problem = `offset ${next} is corrupt and a snapshot is lost, so aborted transactions are unknown; read-uncommitted reads still work`;
  throw new ClusterError("KAFKA_STORAGE_ERROR", `${segment.path}: ${problem}`);
}
