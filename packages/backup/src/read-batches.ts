// Reads a partition's batches from its leader, and verifies them.

import type { LogExtent } from "@varve/api";
import { ClusterError, type Compression, type Offset, type PartitionId } from "@varve/model";
import {
  baseOffsetOf,
  batchHeaderBytes,
  batchSize,
  buildGapBatch,
  checkStoredBatch,
  lastOffsetOf,
  leaderEpochOf,
  readBatchHeader,
} from "@varve/record";
import { release } from "@varve/runtime";
import type { ClusterView } from "./cluster-view.ts";
import type { Transfer } from "./transfer.ts";

/** A point between two batches of a log. */
interface Position {
  readonly offset: number;
  /** The leader epoch of the preceding batch, or undefined if that has not been read. */
  readonly epoch: number | undefined;
}

/**
 * Reads a partition from its leader, and yields buffers of whole record batches, from offset `from` to
 * `extent.endOffset`. The caller borrows each buffer until it asks for the next.
 *
 * After the first read, the leader may send file pages without verifying them, so that only this process computes
 * checksums. No checksum covers a batch's offset and epoch. So a response that does not continue at the expected
 * offset and epoch is read again with the leader's checks, which report a corrupt log.
 */
export async function* readBatches(
  { view, transfer }: { readonly view: ClusterView; readonly transfer: Transfer },
  id: PartitionId,
  from: number,
  extent: LogExtent,
): AsyncGenerator<Uint8Array> {
  const { compression } = view.ports;
  let position: Position = { offset: from, epoch: undefined };
  while (position.offset < extent.endOffset) {
    const { offset } = position;
    const bytes = await read(view, id, offset, extent, transfer.requestBytes, position.epoch !== undefined);
    if (bytes.length === 0) throw new ClusterError("OFFSET_NOT_AVAILABLE", "a log was compacted beyond the cut");
    const end = verifiedEnd(bytes, position, compression);
    if (end !== undefined) yield* withoutOverlap(bytes, offset, compression);
    release(bytes);
    position = end ?? { offset, epoch: undefined };
    await transfer.add(bytes.length);
  }
}

/** Reads the record batch that holds the offset just before `end`. Undefined if the log's range has no such batch. */
export async function readBatchBefore(
  view: ClusterView,
  id: PartitionId,
  end: Offset,
  extent: LogExtent,
): Promise<Uint8Array | undefined> {
  const bytes = end > extent.endOffset ? undefined : await read(view, id, end - 1, extent, 1, false);
  return bytes?.length ? bytes : undefined;
}

function read(
  view: ClusterView,
  id: PartitionId,
  from: number,
  { endOffset, leaderEpoch }: LogExtent,
  bytesMax: number,
  mayMap: boolean,
): Promise<Uint8Array> {
  const query = { id, leaderEpoch, fromOffset: from as Offset, belowOffset: endOffset, bytesMax, mayMap };
  return view.onLeader(id, "reading records", (api, signal) => api.readBatches(query, signal));
}

/**
 * Verifies the batches of a read response that began at `start`.
 * @returns the position after them, or undefined if they must be read again with the leader's own checks.
 * @throws {ClusterError} NETWORK_EXCEPTION if a batch that the leader has checked is corrupt.
 */
function verifiedEnd(bytes: Uint8Array, start: Position, compression: Compression): Position | undefined {
  let { offset, epoch } = start;
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
    const failure = checkStoredBatch(bytes, at, compression);
    const continues = failure === undefined && baseOffsetOf(bytes, at) === offset && leaderEpochOf(bytes, at) === epoch;
    if (!continues && start.epoch !== undefined) return undefined;
    if (failure !== undefined) throw new ClusterError("NETWORK_EXCEPTION", `offset ${offset}: ${failure.message}`);
    offset = lastOffsetOf(bytes, at) + 1;
    epoch = leaderEpochOf(bytes, at);
  }
  return { offset, epoch };
}

/**
 * Makes the first batch start at `from`, if it is an empty batch that compaction has extended back over earlier
 * offsets.
 */
function withoutOverlap(bytes: Uint8Array, from: number, compression: Compression): Uint8Array[] {
  if (baseOffsetOf(bytes, 0) >= from || batchSize(bytes, 0) > batchHeaderBytes) return [bytes];
  const gap = buildGapBatch({ ...readBatchHeader(bytes), baseOffset: from }, compression);
  return [gap, bytes.subarray(batchHeaderBytes)];
}
