// What the codecs of a queue's head block and of its job blocks share.

import type { QueueStateBlock } from "@varve/api";
import { ByteWriter, ClusterError } from "@varve/model";
import { isLeased } from "@varve/runtime";

/**
 * The writer that all encoders of queue state share. The bytes that they return are views into its
 * buffers, not copies.
 */
export const writer: ByteWriter = new ByteWriter(16_384);

/**
 * Returns bytes that are safe to keep: a copy if they are pooled, or part of a larger buffer that they would keep
 * alive, and otherwise the same array. A leader and a coordinator on one node can thus share a queue's stored
 * state.
 */
export function keepable(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength && !isLeased(bytes) ? bytes : new Uint8Array(bytes);
}

/**
 * Checks the format version of one stored piece (block) of a queue's state, and calls `decode` with its bytes.
 * @throws {ClusterError} INVALID_RECORD if the version is above `versionMax`, or `decode` throws a RangeError.
 */
export function decoding<T>({ index, bytes }: QueueStateBlock, versionMax: number, decode: (view: DataView) => T): T {
  try {
    if (!(bytes[0]! <= versionMax))
      throw new RangeError(`its version is ${bytes[0]}; was it written by a newer release?`);
    return decode(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new ClusterError("INVALID_RECORD", `block ${index} of the queue's state is malformed: ${error.message}`);
  }
}
