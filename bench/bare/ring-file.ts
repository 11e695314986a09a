// A baseline's output file: either preallocated and overwritten in place, or truncated on each
// wrap-around so that every write extends it.

import {
  fdatasync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  unlinkSync,
  writeSync,
  writevSync,
} from "node:fs";
import { join } from "node:path";
import type { BareOptions } from "./protocol.ts";

const zerosBytes = 1_048_576;

export class RingFile {
  readonly #descriptor: number;
  readonly #byteLength: number;
  readonly #extend: boolean;
  #at = 0;

  constructor({ directory, ringBytes, extend }: BareOptions) {
    // Several servers may share the directory.
    const path = join(directory, `ring-${process.pid}`);
    this.#descriptor = openSync(path, "w+");
    // The open descriptor keeps the file alive until the process exits.
    unlinkSync(path);
    this.#byteLength = ringBytes;
    this.#extend = extend;
    if (extend) return;
    const zeros = new Uint8Array(zerosBytes);
    for (let at = 0; at < ringBytes; at += zerosBytes)
      writeSync(this.#descriptor, zeros, 0, Math.min(zerosBytes, ringBytes - at), at);
    fsyncSync(this.#descriptor);
  }

  write(buffer: Uint8Array, byteLength: number): void {
    this.#wrapIfFull(byteLength);
    writeSync(this.#descriptor, buffer, 0, byteLength, this.#at);
    this.#at += byteLength;
  }

  writeAll(buffers: Uint8Array[], byteLength: number): void {
    this.#wrapIfFull(byteLength);
    writevSync(this.#descriptor, buffers, this.#at);
    this.#at += byteLength;
  }

  sync(done: () => void): void {
    fdatasync(this.#descriptor, (error) => {
      if (error) throw error;
      done();
    });
  }

  syncBlocking(): void {
    fdatasyncSync(this.#descriptor);
  }

  #wrapIfFull(byteLength: number): void {
    if (this.#at + byteLength <= this.#byteLength) return;
    if (this.#extend) ftruncateSync(this.#descriptor, 0);
    this.#at = 0;
  }
}
