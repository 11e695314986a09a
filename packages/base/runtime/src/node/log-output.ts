// Writes log lines asynchronously, so that a stalled reader cannot block the broker. Only the flush
// at exit is synchronous.

import { write, writeSync } from "node:fs";

/** The most bytes of log lines that are buffered for a slow reader. Further lines are dropped. */
export const waitingBytesMax = 1_048_576;
/** How long to wait before writing log lines again to a full pipe. */
const retryMs = 20;
/** Retries of a full pipe in `flush` before the remaining lines are dropped. */
const flushRetriesMax = 50;

export class LogOutput {
  readonly #descriptor: number;
  #waiting = "";
  /** Bytes that a full pipe rejected. They are written before `#waiting`. */
  #unwritten: Uint8Array | undefined;
  #state: "idle" | "scheduled" | "writing" | "broken" = "idle";

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** Queues a log line, which includes its newline. It is dropped if the buffer is full. */
  write(line: string): void {
    if (this.#state === "broken" || this.#waiting.length + line.length > waitingBytesMax) return;
    this.#waiting += line;
    if (this.#state !== "idle") return;
    this.#state = "scheduled";
    setImmediate(() => this.#start()).unref();
  }

  /** Writes buffered lines synchronously, waiting up to a second for a stalled reader. */
  flush(): void {
    const bytes = Buffer.concat([this.#unwritten ?? Buffer.of(), this.#take()]);
    this.#unwritten = undefined;
    let retriesLeft = flushRetriesMax;
    for (let done = 0; done < bytes.length;) {
      try {
        done += writeSync(this.#descriptor, bytes, done);
      } catch (error) {
        if (!isFull(error)) this.#state = "broken";
        if (!isFull(error) || retriesLeft-- === 0) return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
      }
    }
  }

  #start(): void {
    const bytes = this.#unwritten ?? this.#take();
    this.#unwritten = undefined;
    if (bytes.length === 0) this.#state = "idle";
    else this.#continue(bytes, 0);
  }

  #continue(bytes: Uint8Array, done: number): void {
    this.#state = "writing";
    write(this.#descriptor, bytes, done, (error, count) => {
      if (isFull(error)) {
        this.#unwritten = bytes.subarray(done);
        setTimeout(() => this.#start(), retryMs).unref();
        return;
      }
      // On a full disk, drop these lines but keep trying later ones.
      if (error?.code === "ENOSPC" || error?.code === "EDQUOT") this.#start();
      // The reader is gone, and there is nowhere to report that.
      else if (error) this.#state = "broken";
      else if (done + count < bytes.length) this.#continue(bytes, done + count);
      else this.#start();
    });
  }

  #take(): Uint8Array {
    const taken = Buffer.from(this.#waiting);
    this.#waiting = "";
    return taken;
  }
}

/**
 * Whether a write failed with EAGAIN. Only non-blocking pipes return it; Node makes stderr one when
 * `process.stderr` is first accessed.
 */
function isFull(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "EAGAIN";
}
