// Where a queue keeps its messages. The session checks ACLs, ownership and consumer claims first.

import type { BusCaller } from "@varve/gateway";
import type { Consumer, ConsumerOptions, Delivery, Subscriber } from "../contract.ts";
import type { Death, Message } from "../message/message.ts";
import type { Queue } from "../topology/contract.ts";

export interface QueueFigures {
  readonly ready: number;
  readonly unacked: number;
  /** The number of consumers. Set only for a queue in one node's memory, whose consumers no other node knows. */
  readonly consumers?: number | undefined;
  /** Message counts since the queue was created. Undefined if the queue's store does not count them. */
  readonly totals?: { readonly published: number; readonly delivered?: number; readonly acked?: number } | undefined;
}

/** The storage of one kind of AMQP or STOMP queue. Its promises reject with an `ExchangeError`. */
export interface QueueStore {
  /** Creates the queue's storage. Idempotent. Once it resolves, every message that is routed to the queue is kept. */
  create(queue: Queue, signal: AbortSignal): Promise<unknown>;
  /** Counts the queue's ready messages, including every message whose publish was confirmed before the call. */
  depth(queue: Queue, signal: AbortSignal): Promise<number>;
  figures(queue: Queue, signal: AbortSignal): Promise<QueueFigures>;
  purge(queue: Queue, signal: AbortSignal): Promise<number>;
  consume(
    caller: BusCaller,
    queue: Queue,
    subscriber: Subscriber,
    options: ConsumerOptions,
    signal: AbortSignal,
  ): Promise<Consumer>;
  /**
   * Delivers one ready message, as `basic.get` does, or undefined. It sees every message that was confirmed
   * before the call.
   */
  get(
    caller: BusCaller,
    queue: Queue,
    signal: AbortSignal,
  ): Promise<{ message: Message; delivery: Delivery } | undefined>;
}

/** The storage of queues that have no topic of their own, such as exclusive queues. */
export interface TemporaryStore extends QueueStore {
  /**
   * Deletes the queue's storage. Idempotent. Called after the queue's consumers were cancelled, which other
   * nodes may still be doing.
   */
  remove(queue: Queue, signal: AbortSignal): Promise<void>;
}

/**
 * Adds the reason to a message's dead-letter history, and routes the message through the queue's dead-letter
 * exchange. Resolves once that is durable, and rejects with an `ExchangeError` only if a retry may help.
 */
export type DeadLetter = (queue: Queue, message: Message, reason: Death["reason"]) => Promise<void>;
