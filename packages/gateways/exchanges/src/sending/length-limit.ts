// One node's part in keeping a queue within `x-max-length` and `x-max-length-bytes`.
//
// The node adds its own messages to the size that it last measured. It trusts that sum only far below the
// limit or within one burst, so the limit is exact for publishers that take turns.

import type { Clock } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import { isWithin } from "../stores/group/drop-head.ts";
import type { QueueSize } from "../stores/group/sizes.ts";
import type { Queue, QueueRules } from "../topology/contract.ts";

export interface LengthLimitHost {
  readonly clock: Clock;
  /** The sequence number of the latest message that this node has received. */
  readonly sequence: number;
}

const trustedMs = 1_000;
/**
 * The factor by which a queue must be below its length limit for this node to rely on its own count, without
 * measuring the queue again. It leaves space for this many nodes to add as many messages.
 */
const headroom = 4;

export class QueueFullError extends ExchangeError {
  constructor({ name }: Queue) {
    super("limit", `queue '${name}' is at its length limit, and rejects messages`);
  }
}

export class LengthLimit {
  readonly rejects: boolean;
  readonly #host: LengthLimitHost;
  readonly #rules: QueueRules;
  readonly #measure: () => Promise<QueueSize>;
  #count = 0;
  #bytes = 0;
  /**
   * When the queue's length was last measured: the monotonic time and the node's latest message number at the
   * start of that measurement.
   */
  #measured = { atMs: Number.NEGATIVE_INFINITY, sequence: 0 };
  #inFlight = 0;
  #onIdle: (() => void) | undefined;
  #round: Promise<void> | undefined;
  #nextRound: Promise<void> | undefined;
  #isReviewDue = false;

  /**
   * Creates this node's guard of a queue's length limit.
   * @param measure measures the queue, and drops the excess unless the queue rejects messages. Never rejects.
   */
  constructor(host: LengthLimitHost, rules: QueueRules, measure: () => Promise<QueueSize>) {
    this.rejects = rules.overflow !== "drop-head";
    this.#host = host;
    this.#rules = rules;
    this.#measure = measure;
  }

  /** Whether the queue's length limit allows these messages. If the result is a promise, await it and ask again. */
  admits(count: number, bytes: number, sequence: number): boolean | Promise<void> {
    if (!this.rejects) return true;
    if (this.#round !== undefined) return this.#round;
    const fits = isWithin(this.#rules, { count: this.#count + count, bytes: this.#bytes + bytes });
    if (sequence <= this.#measured.sequence) return fits;
    return (fits && this.#isRecent && (this.#inFlight > 0 || this.#isFarBelow)) || this.#startRound();
  }

  /** Counts a message that is being written. Call `leave` when it is stored or has failed. */
  enter(bytes: number): void {
    this.#count += 1;
    this.#bytes += bytes;
    this.#inFlight += 1;
  }

  /**
   * Records that a message's write has ended.
   * @returns a promise for when the excess is dropped, if there may be some.
   */
  leave(): Promise<void> | undefined {
    this.#inFlight -= 1;
    if (this.#inFlight === 0) this.#onIdle?.();
    if (this.rejects) return undefined;
    if (!(this.#isRecent && this.#isFarBelow)) return this.#trim();
    if (this.#isReviewDue) return undefined;
    // Other nodes may have filled the queue meanwhile.
    this.#isReviewDue = true;
    this.#host.clock.setTimer(trustedMs / 2, () => {
      this.#isReviewDue = false;
      void this.#trim();
    });
    return undefined;
  }

  get #isRecent(): boolean {
    return this.#host.clock.monotonicMs() - this.#measured.atMs < trustedMs;
  }

  get #isFarBelow(): boolean {
    return isWithin(this.#rules, { count: this.#count * headroom, bytes: this.#bytes * headroom });
  }

  /** Measures the queue and drops the messages that exceed its length limit. The measurement begins after this call. */
  #trim(): Promise<void> {
    this.#nextRound ??= Promise.resolve(this.#round).then(() => {
      this.#nextRound = undefined;
      return this.#startRound();
    });
    return this.#nextRound;
  }

  #startRound(): Promise<void> {
    this.#round = this.#refresh().finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  async #refresh(): Promise<void> {
    // A message in flight might be counted twice, and have another rejected.
    if (this.rejects && this.#inFlight > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    const measured = { atMs: this.#host.clock.monotonicMs(), sequence: this.#host.sequence };
    const [countBefore, bytesBefore] = [this.#count, this.#bytes];
    const { count, bytes } = await this.#measure();
    this.#count += count - countBefore;
    this.#bytes += bytes - bytesBefore;
    this.#measured = measured;
  }
}
