// A baseline's output file: either preallocated and overwritten in place, or truncated on each
// wrap-around so that every write extends it.

import {
  constants,
  fdatasync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  unlinkSync,
  write,
  writeSync,
  writevSync,
} from "node:fs";
import { join } from "node:path";
import type { BareOptions } from "./protocol.ts";

const { O_CREAT, O_DSYNC, O_RDWR, O_TRUNC } = constants;
const zerosBytes = 1_048_576;

export class RingFile {
  readonly #descriptor: number;
  readonly #byteLength: number;
  readonly #extend: boolean;
  #at = 0;

  /** With `syncsWrites`, the file is opened with O_DSYNC, so that a write needs no sync after it. */
  constructor({ directory, ringBytes, extend }: BareOptions, { syncsWrites = false } = {}) {
    // Several servers may share the directory.
    const path = join(directory, `ring-${process.pid}`);
    this.#descriptor = openSync(path, O_RDWR | O_CREAT | O_TRUNC | (syncsWrites ? O_DSYNC : 0));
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

  /** Writes on a thread of the pool. */
  writeInPool(buffer: Uint8Array, done: () => void): void {
    this.#wrapIfFull(buffer.length);
    write(this.#descriptor, buffer, 0, buffer.length, this.#at, (error) => {
      if (error) throw error;
      done();
    });
    this.#at += buffer.length;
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
