// Tracks how many messages each queue's consumers on this node can receive, to decide which goes first and whether
// one is waiting for a message.

import type { Queue } from "../topology/contract.ts";

export interface LocalConsumer {
  /** The consumer's priority, from `x-priority`. */
  readonly priority: number;
  /**
   * Whether the consumer has a JMS selector. It then accepts only some messages, so its free capacity cannot be
   * counted on for any given message.
   */
  readonly hasSelector: boolean;
  /** How many more messages the consumer can receive now, regardless of consumers with a higher priority. */
  ownCredit(): number;
  wake(): void;
}

class QueueCredit {
  readonly consumers = new Set<LocalConsumer>();
  /**
   * The consumers that were refused messages because a consumer with a higher priority could take them. They must
   * be woken once it is full.
   */
  readonly yielded = new Set<LocalConsumer>();
  /** An upper bound for the priorities of the queue's consumers. */
  priorityMax: number = Number.NEGATIVE_INFINITY;
  /**
   * One entry for each message being written for which a consumer's capacity is reserved: the monotonic time at
   * which that reservation expires. Sorted in ascending order.
   */
  readonly reservations: number[] = [];
}

export class LocalConsumers {
  /** Each queue's consumers on this node, with their priorities and reserved capacity, by queue id. */
  readonly #queues = new Map<string, QueueCredit>();

  add({ id }: Queue, consumer: LocalConsumer): void {
    const local = this.#queues.get(id) ?? new QueueCredit();
    this.#queues.set(id, local);
    local.consumers.add(consumer);
    local.priorityMax = Math.max(local.priorityMax, consumer.priority);
  }

  delete({ id }: Queue, consumer: LocalConsumer): void {
    const local = this.#queues.get(id);
    if (!local?.consumers.delete(consumer)) return;
    local.yielded.delete(consumer);
    wakeBelow(local, consumer);
    if (local.consumers.size === 0) this.#queues.delete(id);
  }

  /**
   * How many messages the consumer may get now: as many as it can receive, or 0 while a consumer with a higher
   * priority can receive some.
   */
  creditOf({ id }: Queue, consumer: LocalConsumer): number {
    const credit = consumer.ownCredit();
    const local = this.#queues.get(id);
    if (local === undefined) return credit;
    if (credit === 0) wakeBelow(local, consumer);
    if (credit === 0 || consumer.priority >= local.priorityMax) return credit;
    for (const other of local.consumers) {
      if (other.priority <= consumer.priority || other.hasSelector || other.ownCredit() === 0) continue;
      local.yielded.add(consumer);
      return 0;
    }
    return credit;
  }

  /**
   * Reserves the capacity of this node's consumers for one message that is being written, until the next delivery
   * or `untilMs`.
   * @returns false if the consumers have no unreserved capacity left.
   */
  reserve({ id }: Queue, nowMs: number, untilMs: number): boolean {
    const local = this.#queues.get(id);
    if (local === undefined) return false;
    const { consumers, reservations } = local;
    while (reservations.length > 0 && reservations[0]! <= nowMs) reservations.shift();
    let credit = 0;
    for (const consumer of consumers) {
      if (!consumer.hasSelector) credit += consumer.ownCredit();
      if (credit <= reservations.length) continue;
      reservations.push(untilMs);
      return true;
    }
    return false;
  }

  delivered({ id }: Queue): void {
    this.#queues.get(id)?.reservations.shift();
  }
}

function wakeBelow({ yielded }: QueueCredit, { priority }: LocalConsumer): void {
  if (yielded.size === 0) return;
  for (const other of [...yielded]) if (other.priority < priority && yielded.delete(other)) other.wake();
}
