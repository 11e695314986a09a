// What this broker holds of a partition, as a checksum that others' can be compared with: an operator's proof that replicas are equal.

import type { RangeChecksum, ReplicaRange } from "@varve/api";
import { ClusterError, type Compression, type NodeId, type Offset } from "@varve/model";
import { batchHeaderBytes, batchSize, lastOffsetOf } from "@varve/record";
import { Steps } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { unreadable } from "./unreadable.ts";

/** Of one answer. Where it ends follows from the batches alone, so that it is the same on every replica. */
export const checksumBytesMax = 16_777_216;
/** Read at a time: others have their turn between two. */
const readBytes = 1_048_576;

/** @throws {ClusterError} as the api says. */
export async function checksumRecords(
  { nodeId, partitions, compression, clock }: BrokerContext,
  brokerId: NodeId,
  { id, from, below }: ReplicaRange,
  signal: AbortSignal,
): Promise<RangeChecksum> {
  if (brokerId !== nodeId) throw new ClusterError("INVALID_REQUEST", `this is broker ${nodeId}, not ${brokerId}`);
  const partition = partitions.get(id);
  if (partition === undefined) throw failed(partitions.missing(id));
  const name = `${partition.topicName}-${id.partition}`;
  const sum = new HeaderSum(compression);
  const steps = new Steps(clock);
  let nextOffset = from;
  while (nextOffset < below) {
    if (steps.isOver) await steps.rest();
    signal.throwIfAborted();
    // What is in memory is what was written, whatever has become of it on the disk.
    const read = await partition.log.readStored(nextOffset, readBytes, below).catch(unreadable);
    if ("code" in read) throw failed(read);
    if (read.kind === "damaged") throw new ClusterError("CORRUPT_MESSAGE", `${name}: ${read.error.message}`);
    if (read.kind === "out-of-range")
      throw new ClusterError(
        "OFFSET_OUT_OF_RANGE",
        `${name}: asked from ${nextOffset}, this replica holds [${read.logStart}, ${read.logEnd})`,
      );
    if (read.byteLength === 0) break;
    for (const chunk of read.chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        const size = batchSize(chunk, at);
        if (sum.byteLength > 0 && sum.byteLength + size > checksumBytesMax) return { ...sum.value, nextOffset };
        sum.add(chunk.subarray(at, at + batchHeaderBytes), size);
        nextOffset = (lastOffsetOf(chunk, at) + 1) as Offset;
      }
    }
  }
  return { ...sum.value, nextOffset };
}

/** Each header is summed together with the checksum of those before it. */
class HeaderSum {
  readonly #compression: Compression;
  readonly #link = new Uint8Array(4 + batchHeaderBytes);
  #checksum = 0;
  byteLength = 0;

  constructor(compression: Compression) {
    this.#compression = compression;
  }

  get value(): { readonly checksum: number; readonly byteLength: number } {
    return { checksum: this.#checksum, byteLength: this.byteLength };
  }

  add(header: Uint8Array, batchBytes: number): void {
    new DataView(this.#link.buffer).setUint32(0, this.#checksum);
    this.#link.set(header, 4);
    this.#checksum = this.#compression.crc32c(this.#link);
    this.byteLength += batchBytes;
  }
}

function failed({ code, message }: { readonly code: ClusterError["code"]; readonly message: string }): ClusterError {
  return new ClusterError(code, message);
}
