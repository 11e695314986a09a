// One consumer or browser of an exclusive queue: which message it looks at next, and whether it may have it.

import type { BusCaller } from "@varve/gateway";
import type { Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Consumer, Subscriber } from "../../contract.ts";
import type { Message } from "../../message/message.ts";
import type { QueueHost } from "./host.ts";
import { type Entry, rankOf, type WaitingIndex } from "./waiting-index.ts";

export interface ReaderOptions {
  readonly caller: BusCaller;
  readonly subscriber: Subscriber;
  readonly selector: ((message: Message) => boolean) | undefined;
  readonly role: "consumer" | "browser" | "get";
}

export interface ReadQueue {
  readonly host: QueueHost;
  wake(): void;
  detach(reader: QueueReader): void;
}

/** The longest wait before a throttled reader checks its quota again, so that a raised quota takes effect soon. */
const quotaWaitMsMax = 1_000;

/**
 * A consumer, browser or single get of an exclusive queue. It is "new" until the first `wake`, then "started", and
 * finally "cancelled". Only a started reader gets messages, so none arrives before the protocol is ready for it.
 */
export class QueueReader implements Consumer {
  readonly caller: BusCaller;
  readonly subscriber: Subscriber;
  readonly selector: ReaderOptions["selector"];
  readonly role: ReaderOptions["role"];
  readonly quota: RateQuota;
  readonly #queue: ReadQueue;
  #state: "new" | "started" | "cancelled" = "new";
  /** This reader's cursor in the delivery order (`rankOf`). It has skipped or browsed the ready messages below it. */
  #rank = 0;
  /**
   * The arrival number of the oldest message in a browser's current pass over the queue. A browser goes through
   * the queue repeatedly, each time for the messages that have arrived since, so that it also sees new messages
   * whose priority puts them before its cursor.
   */
  #passStart = 0;
  /**
   * The arrival number at which a browser's current pass over the queue ends, exclusive. Messages that arrive
   * later are shown in the next pass.
   */
  #passEnd = 0;
  #quotaTimer: Timer | undefined;
  #drains: (() => void)[] | undefined;

  constructor(queue: ReadQueue, { caller, subscriber, selector, role }: ReaderOptions) {
    this.#queue = queue;
    this.caller = caller;
    this.subscriber = subscriber;
    this.selector = selector;
    this.role = role;
    this.quota = caller.session.quotasOf(caller.clientId).fetchQuota;
  }

  wake(): void {
    if (this.#state === "cancelled") return;
    this.#state = "started";
    this.#queue.wake();
  }

  async drain(): Promise<void> {
    this.wake();
    if (this.#state === "started") await this.#queue.host.caughtUp();
    if (this.#state === "cancelled") return;
    await new Promise<void>((resolve) => {
      this.#drains = [...(this.#drains ?? []), resolve];
      this.#queue.wake();
    });
  }

  async cancel(): Promise<void> {
    if (this.#state === "cancelled") return;
    this.#state = "cancelled";
    this.#quotaTimer?.cancel();
    this.#queue.detach(this);
    this.drained();
  }

  /**
   * Resolves the pending calls of `drain`. Called when this reader can take no more messages, or the queue has
   * none for it.
   */
  drained(): void {
    for (const resolve of this.#drains ?? []) resolve();
    this.#drains = undefined;
  }

  hasCredit(): boolean {
    return this.#state === "started" && this.subscriber.credit() > 0;
  }

  /** Whether this reader's fetch quota is used up. If so, a timer wakes the queue later. */
  isOverQuota(): boolean {
    if (this.#quotaTimer !== undefined) return true;
    const delayMs = this.quota.delayMs();
    if (delayMs === 0) return false;
    this.#quotaTimer = this.#queue.host.clock.setTimer(Math.min(delayMs, quotaWaitMsMax), () => {
      this.#quotaTimer = undefined;
      this.#queue.wake();
    });
    return true;
  }

  /** Returns the next ready message that this reader has not yet skipped or browsed. */
  candidate(backlog: WaitingIndex): Entry | undefined {
    if (this.role !== "browser") return backlog.from(this.#rank);
    for (;;) {
      const entry = backlog.from(this.#rank);
      if (entry === undefined) {
        if (this.#passEnd === backlog.sequence) return undefined;
        [this.#passStart, this.#passEnd, this.#rank] = [this.#passEnd, backlog.sequence, 0];
      } else if (entry.sequence < this.#passStart) this.#rank = rankOf(entry.level, this.#passStart);
      else if (entry.sequence >= this.#passEnd) this.#rank = rankOf(entry.level + 1, 0);
      else return entry;
    }
  }

  /** Moves this reader's cursor past a message, which stays in the queue. */
  pass({ level, sequence }: Entry): void {
    this.#rank = rankOf(level, sequence + 1);
  }

  /**
   * Moves a consumer's cursor back to a message that has just become ready, if the cursor is already past its
   * place.
   */
  rewind({ level, sequence }: Entry): void {
    if (this.role !== "browser") this.#rank = Math.min(this.#rank, rankOf(level, sequence));
  }
}
