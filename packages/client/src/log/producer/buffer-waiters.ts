// Producer backpressure: `send` and `ready` calls that wait for buffer space. Sends resume in
// order.

import type { ClusterError } from "@varve/model";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";

export interface WaitingSend {
  readonly topic: string;
  /** A copy of the record, since the caller may reuse its buffers. */
  readonly record: ProducerRecord;
  readonly settled: Settled;
  readonly generation: number;
  readonly deadlineMs: number;
}

interface ReadyWaiter {
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

export class BufferWaiters {
  readonly #sendsMax: number;
  readonly #sends = new Set<WaitingSend>();
  readonly #ready = new Set<ReadyWaiter>();

  constructor(sendsMax: number) {
    this.#sendsMax = sendsMax;
  }

  get hasSends(): boolean {
    return this.#sends.size > 0;
  }

  get hasWaiters(): boolean {
    return this.#sends.size > 0 || this.#ready.size > 0;
  }

  /** The deadline of the oldest waiting send. */
  get deadlineMs(): number | undefined {
    for (const { deadlineMs } of this.#sends) return deadlineMs;
    return undefined;
  }

  /**
   * Checks that one more `send` may wait for buffer space without exceeding `waitingSendsMax`.
   * @param otherCount sends that are waiting elsewhere, and count towards the limit too.
   * @throws {DeliveryError} THROTTLING_QUOTA_EXCEEDED if too many sends are waiting.
   */
  checkCapacity(topic: string, otherCount = 0): void {
    if (this.#sends.size + otherCount >= this.#sendsMax) {
      const message = `topic ${topic}: the buffer is full, and ${this.#sendsMax} sends are already waiting; await some of them`;
      throw new DeliveryError("THROTTLING_QUOTA_EXCEEDED", message, {
        topic,
        partition: undefined,
        outcome: "refused",
      });
    }
  }

  waitToSend(send: WaitingSend): void {
    this.#sends.add(send);
  }

  /**
   * Removes an aborted send.
   * @returns false if it was no longer waiting.
   */
  withdraw(send: WaitingSend): boolean {
    return this.#sends.delete(send);
  }

  /**
   * Resolves when the buffer has space and no send is waiting.
   * @throws the signal's reason.
   */
  waitUntilReady(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        reject(signal.reason);
        return;
      }
      const leave = () => {
        this.#ready.delete(waiter);
        signal?.removeEventListener("abort", abort);
      };
      const abort = () => {
        leave();
        reject(signal?.reason);
      };
      const waiter: ReadyWaiter = {
        resolve: () => {
          leave();
          resolve();
        },
        reject: (reason) => {
          leave();
          reject(reason);
        },
      };
      signal?.addEventListener("abort", abort, { once: true });
      this.#ready.add(waiter);
    });
  }

  /**
   * Handles freed buffer space: passes the waiting sends to `take` in order while space remains. If space is left
   * after that, resolves the pending `producer.ready` calls.
   */
  released(hasSpace: () => boolean, take: (send: WaitingSend) => void): void {
    for (const send of this.#sends) {
      if (!hasSpace()) return;
      this.#sends.delete(send);
      take(send);
    }
    if (hasSpace()) for (const waiter of [...this.#ready]) waiter.resolve();
  }

  /** Removes and returns the sends that have timed out. */
  expired(nowMs: number): readonly WaitingSend[] {
    const expired: WaitingSend[] = [];
    for (const send of this.#sends) {
      if (send.deadlineMs > nowMs) break;
      this.#sends.delete(send);
      expired.push(send);
    }
    return expired;
  }

  /**
   * Ends all waits for buffer space because the producer is closing, and rejects the pending `producer.ready`
   * calls.
   * @returns the waiting sends, which the caller must fail.
   */
  close(error: ClusterError): readonly WaitingSend[] {
    const sends = [...this.#sends];
    this.#sends.clear();
    for (const waiter of [...this.#ready]) waiter.reject(error);
    return sends;
  }
}
