// Reads an exclusive queue's dead messages again and passes them to its dead-letter exchange, in order.

import { invariant } from "@varve/model";
import { sleep } from "@varve/runtime";
import { ExchangeError } from "../../errors.ts";
import type { Death } from "../../message/message.ts";
import type { Queue } from "../../topology/contract.ts";
import { LogGap } from "./common-log.ts";
import type { QueueHost } from "./host.ts";

interface Letter {
  readonly position: number;
  readonly reason: Death["reason"];
  readonly stored: ((failure: ExchangeError | undefined) => void) | undefined;
}

const batchLengthMax = 100;
const batchBytesMax = 1_048_576;
const retryMs = 1_000;

/**
 * Writes an exclusive queue's dead letters in order and in batches. It is idle while `size` is 0, and
 * otherwise writing.
 */
export class DeadLetters {
  /**
   * The number of dead letters that are not durable yet. Invariant: one write loop runs while it is above 0,
   * since a second loop would reorder the letters.
   */
  size = 0;
  readonly #host: QueueHost;
  readonly #queue: Queue;
  readonly #progressed: () => void;
  #waiting: Letter[] = [];

  /**
   * Creates the writer of one exclusive queue's dead letters.
   * @param progressed called after each batch of dead letters is finished, which frees capacity in the queue.
   */
  constructor(host: QueueHost, queue: Queue, progressed: () => void) {
    this.#host = host;
    this.#queue = queue;
    this.#progressed = progressed;
  }

  /** Schedules a dead letter. The letter is written even if the queue is deleted meanwhile. */
  add(letter: Letter): void {
    this.#waiting.push(letter);
    this.#host.positions += 1;
    if (++this.size === 1) this.#host.clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const host = this.#host;
    while (this.size > 0) {
      const letters = this.#waiting;
      this.#waiting = [];
      for (let at = 0; at < letters.length;) {
        const writes: Promise<void>[] = [];
        for (let bytes = 0; at < letters.length && writes.length < batchLengthMax && bytes < batchBytesMax; at += 1) {
          const { position } = letters[at]!;
          while (host.log.at(position) === undefined && !host.signal.aborted) await host.log.load(position);
          const found = host.log.at(position);
          if (found !== undefined && !(found instanceof LogGap)) bytes += found.bytes;
          writes.push(this.#write(letters[at]!, found));
        }
        await Promise.all(writes);
        invariant(this.size >= writes.length, "each dead letter is finished only once");
        this.size -= writes.length;
        host.positions -= writes.length;
        this.#progressed();
      }
    }
  }

  /**
   * Writes one dead letter. Retries while the cluster is unavailable or the node lacks memory, but reports the
   * first failure.
   */
  async #write({ reason, stored }: Letter, found: ReturnType<QueueHost["log"]["at"]>): Promise<void> {
    const host = this.#host;
    for (let report = stored; ; report = undefined) {
      let failure: ExchangeError | undefined;
      let mayRetry = false;
      if (found === undefined || found instanceof LogGap)
        failure = new ExchangeError("unavailable", `the message can no longer be read: ${found?.cause ?? "shutdown"}`);
      else {
        try {
          await host.deadLetter(this.#queue, host.messageOf(found, this.#queue), reason);
        } catch (error) {
          failure = error instanceof ExchangeError ? error : new ExchangeError("unavailable", String(error));
          mayRetry = error === failure && !host.signal.aborted;
        }
      }
      if (report !== undefined) void Promise.resolve(failure).then(report);
      if (failure === undefined) return;
      host.warn("cannot write a dead letter of an exclusive queue", this.#queue, failure.message);
      if (!mayRetry) return host.dropped("lost", 1);
      await sleep(host.clock, retryMs, host.signal).catch(() => {});
    }
  }
}
