// The flags and byte strings of Raft's binary format, on top of the big-endian primitives.

import { ByteReader, ByteWriter, ClusterError } from "@varve/model";

export class RaftWriter extends ByteWriter {
  flag(value: boolean): void {
    this.int8(value ? 1 : 0);
  }

  /** Writes a u32 length, then the bytes. */
  bytes(value: Uint8Array): void {
    this.int32(value.length);
    this.raw(value);
  }
}

/**
 * Reads the fields of a Raft message. Byte strings are returned as copies, since the source buffer may be large or
 * reused.
 */
export class RaftReader extends ByteReader {
  error(problem: string): ClusterError {
    return new ClusterError("INVALID_REQUEST", `truncated Raft message at byte ${this.position}: ${problem}`);
  }

  flag(): boolean {
    return this.uint8() !== 0;
  }

  bytes(): Uint8Array {
    return this.view(this.uint32()).slice();
  }

  rest(): Uint8Array {
    return this.view(this.remaining).slice();
  }

  /**
   * Checks that the whole message was read.
   * @throws {ClusterError} INVALID_REQUEST if bytes remain.
   */
  end(): void {
    if (this.remaining > 0)
      throw new ClusterError("INVALID_REQUEST", `${this.remaining} trailing bytes after a Raft message`);
  }
}
