// Where finished lines leave the process. Writing never holds the loop, for a reader who has stopped reading must not stop a broker;
// at the process's end what is left goes out at once.

import { write, writeSync } from "node:fs";

/** What a slow reader may leave waiting here; lines past it are dropped. */
const waitingBytesMax = 1_048_576;
/** After so long a pipe that was full is tried again. */
const retryMs = 20;
/** How often the process's end tries a full pipe again; then the rest is dropped. */
const flushRetriesMax = 50;

export class LogOutput {
  readonly #descriptor: number;
  #waiting = "";
  /** What a full pipe did not take; it goes before what waits. */
  #refused: Uint8Array | undefined;
  #state: "idle" | "scheduled" | "writing" | "broken" = "idle";

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** @param line with its line end. */
  write(line: string): void {
    if (this.#state === "broken" || this.#waiting.length + line.length > waitingBytesMax) return;
    this.#waiting += line;
    if (this.#state !== "idle") return;
    this.#state = "scheduled";
    setImmediate(() => this.#start()).unref();
  }

  /** Writes what waits before it returns; a reader who has paused has a second to go on. */
  flush(): void {
    const bytes = Buffer.concat([this.#refused ?? Buffer.of(), this.#take()]);
    this.#refused = undefined;
    let retriesLeft = flushRetriesMax;
    for (let done = 0; done < bytes.length; ) {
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
    const bytes = this.#refused ?? this.#take();
    this.#refused = undefined;
    if (bytes.length === 0) this.#state = "idle";
    else this.#continue(bytes, 0);
  }

  #continue(bytes: Uint8Array, done: number): void {
    this.#state = "writing";
    write(this.#descriptor, bytes, done, (error, count) => {
      if (isFull(error)) {
        this.#refused = bytes.subarray(done);
        setTimeout(() => this.#start(), retryMs).unref();
        return;
      }
      // A full disk costs these lines, not those that come when there is room again.
      if (error?.code === "ENOSPC" || error?.code === "EDQUOT") this.#start();
      // Nobody reads the log any more, and there is nowhere to say so.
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

/** Only of a pipe that does not block, and Node makes standard error one as soon as somebody touches `process.stderr`. */
function isFull(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "EAGAIN";
}
