// The parts of a log that tiered storage reads and restores. See `LogTiering`.

import { ClusterError, localRetentionOf, type Offset } from "@varve/model";
import type { EpochStart } from "../../layout/epochs.ts";
import type { ExportedSegment } from "../../log-tiering.ts";
import {
  decodeProducerSnapshot,
  encodeProducerSnapshot,
  type ProducerSnapshot,
} from "../../producers/producer-snapshot.ts";
import { findAborted } from "../snapshots/abort-index.ts";
import { rebuildSnapshot } from "../snapshots/rebuild-snapshot.ts";
import { readSnapshot } from "../snapshots/restore-producers.ts";
import type { LogState } from "../state/state.ts";
import { writeBaseSnapshot } from "../syncing/side-files.ts";
import { syncLog } from "../syncing/sync.ts";
import { lastWriteMs } from "../syncing/write-times.ts";
import { findTruncationPoint } from "../writing/truncate.ts";

/** A segment below this size is not rolled to meet `local.retention.bytes`. */
const rolledBytesMin = 1_048_576;

/** Describes the closed segment that holds `from`, for an upload. Implements `LogTiering.exportSegment`. */
export async function exportSegment(
  state: LogState,
  from: Offset,
  below: Offset,
): Promise<ExportedSegment | undefined> {
  const { generation } = state;
  const segment = state.segmentOf(from);
  if (segment === undefined || segment === state.active || segment.end > below) return undefined;
  const skippedBytes = (await findTruncationPoint(state, from))?.bytes ?? 0;
  const { producers, evicted, ended } =
    (await readSnapshot(state, segment.end)) ?? (await rebuildSnapshot(state, segment));
  const aborted = await findAborted(state, from, segment.end);
  const writtenMs = state.context.storesWriteTimes ? await lastWriteMs(state, segment) : undefined;
  if (state.generation !== generation) return exportSegment(state, from, below);
  return {
    endOffset: segment.end,
    bytes: segment.bytes - skippedBytes,
    epochs: epochsBetween(state, from, segment.end),
    producerSnapshot: encodeExported(state, producers, evicted, ended),
    aborted,
    writtenMs,
  };
}

/**
 * Encodes a producer snapshot for a replica whose local log starts at that snapshot. The list of aborted
 * transactions is left out, since that replica has no earlier segment.
 */
export function encodeExported(
  { context, isPromoted }: LogState,
  producers: ProducerSnapshot["producers"],
  evicted: ProducerSnapshot["evicted"],
  ended: ProducerSnapshot["ended"],
): Uint8Array {
  const carried = ended && { ...ended, aborts: new Uint8Array() };
  return encodeProducerSnapshot(producers, undefined, context.ports.compression, evicted, carried, isPromoted);
}

/** The leader epochs of the local records in [from, below). */
export function epochsBetween({ epochs }: LogState, from: Offset, below: Offset): readonly EpochStart[] {
  if (from >= below) return [];
  const first = epochs.at(from);
  const later = epochs.entries.filter(({ startOffset }) => from < startOffset && startOffset < below);
  return first === undefined ? later : [{ epoch: first, startOffset: from }, ...later];
}

/** The total size of the closed segments that end after `offset`. */
export function closedBytesFrom({ closed }: LogState, offset: Offset): number {
  let bytes = 0;
  for (let at = closed.length - 1; at >= 0 && closed[at]!.end > offset; at--) bytes += closed[at]!.bytes;
  return bytes;
}

/** Whether the active segment holds records that should be uploaded by now. */
export function isDueForUpload({ active, config }: LogState, nowMs: number): boolean {
  if (active.bytes === 0) return false;
  const local = localRetentionOf(config);
  return (
    nowMs - active.openedMs >= Math.min(config["segment.ms"], local.ms) ||
    active.bytes > Math.max(local.bytes, rolledBytesMin)
  );
}

/** Whether the log was reset past offset 0, and has had neither an append nor restored producers since. */
export function lacksProducerState({ active, closed, snapshots }: LogState): boolean {
  return active.base > 0 && active.bytes === 0 && closed.length === 0 && !snapshots.includes(active.base);
}

/** Durably gives an empty log the producer state of a snapshot. See `LogTiering.restoreProducers`. */
export async function seedProducers(state: LogState, bytes: Uint8Array | undefined): Promise<void> {
  const { compression, clock } = state.context.ports;
  if (bytes !== undefined) {
    const snapshot = decodeProducerSnapshot(bytes, compression, clock.monotonicMs(), state.holdsKafkaTransactions);
    if (snapshot === undefined)
      throw new ClusterError("CORRUPT_MESSAGE", `${state.directory}: the remote producer snapshot is invalid`);
    state.producers.load(snapshot, clock.monotonicMs());
  }
  await writeBaseSnapshot(state);
  await syncLog(state);
}
