// The declarations as the sender and the queue stores see them.

import type { ConsumerRecord } from "@varve/client";
import type { BusCaller, QueueTopics } from "@varve/gateway";
import type { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import type { MessageRecord } from "../message/record.ts";

export type QueueStorage =
  /**
   * The storage of a lasting queue (neither auto-delete, server-named nor exclusive): its own topic with a share
   * group.
   */
  | { readonly kind: "topic"; readonly topic: string; readonly groupId: string; readonly ownsTopic: boolean }
  /**
   * The storage of an auto-delete or server-named queue: a share group that filters a topic shared by all such
   * queues.
   */
  | {
      readonly kind: "shared";
      readonly groupId: string;
      /**
       * Whether the share group's filter also matches a record that is addressed to several queues at once. A queue
       * from below feature level 6 lacks it.
       */
      readonly readsLists?: true | undefined;
    }
  /**
   * The storage of an exclusive or reply queue: the owning connection's node reads a topic shared by all such
   * queues, and tracks the acks in memory.
   */
  | { readonly kind: "exclusive" };

/**
 * The retention limits of a stream queue, which is a topic without a share group. Each consumer reads all of it
 * from an offset.
 */
export interface StreamRules {
  readonly maxAgeMs: number | undefined;
  readonly maxBytes: number | undefined;
  readonly segmentBytes: number | undefined;
}

/** A queue's behaviour, as parsed from those of its arguments that have an effect. */
export interface QueueRules {
  readonly messageTtlMs?: number | undefined;
  readonly maxLength?: number | undefined;
  readonly maxLengthBytes?: number | undefined;
  readonly overflow: "drop-head" | "reject-publish" | "reject-publish-dlx";
  readonly deadLetterExchange?: string | undefined;
  readonly deadLetterRoutingKey?: string | undefined;
  /** Whether a dead letter that no target queue stores waits for a retry, and is not dropped. */
  readonly keepsDeadLetters?: boolean | undefined;
  readonly deliveryLimit?: number | undefined;
  /** Whether `deliveryLimit` is a default that no client has asked for, and so must lose no message. */
  readonly isLimitByDefault?: boolean | undefined;
  /** The highest message priority that the queue distinguishes. With 0 it ignores priorities. */
  readonly maxPriority: number;
  /** The priority of a message that has none; 0 by default. */
  readonly defaultPriority?: number | undefined;
  readonly isSingleActiveConsumer: boolean;
  /** Whether a consumer with a higher priority replaces the single active consumer. */
  readonly hasTakeovers?: boolean | undefined;
  /** How long a delivery may await its ack. */
  readonly consumerTimeoutMs?: number | undefined;
  /** How long the queue may be unused before it is deleted (`x-expires`). */
  readonly expiresMs?: number | undefined;
  readonly stream?: StreamRules | undefined;
}

export interface Queue {
  /** The queue's short, random id. A queue that is deleted and declared again has another. */
  readonly id: string;
  readonly virtualHost: string;
  readonly name: string;
  readonly storage: QueueStorage;
  /** The id of the queue's own topic, if it has one and that has been created. */
  readonly topicId?: string | undefined;
  readonly rules: QueueRules;
}

export interface Route {
  /** The queues that the message is routed to, without duplicates. */
  readonly queues: readonly Queue[];
  /** The message's delay from its `x-delay` header, if it passed a delayed exchange. */
  readonly delayMs: number;
  /** Whether routing made a random choice, so that an equal message may get other queues. */
  readonly isRandom: boolean;
}

/** This node's copy of the declared exchanges, queues and bindings, by which it routes messages. */
export interface Topology {
  readonly topics: QueueTopics;
  /** A counter that rises with each change of this node's copy of the declarations. */
  readonly changes: number;
  /**
   * Resolves once this node's copy of the exchanges, queues and bindings is current, or rejects after 30 s. Await
   * it before routing. Returns undefined if the copy is current now.
   */
  whenCurrent(): Promise<void> | undefined;
  /**
   * Finds the queues for a message, following exchange bindings and alternate exchanges.
   * @returns undefined if the exchange does not exist.
   */
  route(virtualHost: string, message: Message): Route | ExchangeError | undefined;
  /** Returns an error unless the caller may publish to the exchange, and it exists and is not internal. */
  checkPublish(caller: BusCaller, virtualHost: string, exchange: string, routingKey: string): ExchangeError | undefined;
  /** Returns an error unless the caller may still receive this message of the queue. Cheap enough for each delivery. */
  checkDelivery(caller: BusCaller, queue: Queue, message: Message): ExchangeError | undefined;
  /**
   * Whether a stored message may be confirmed to its publisher. Waits while its queues are being deleted with
   * `ifEmpty`, and rejects after 30 s.
   * @param queues those that the message was routed to; at least one.
   * @returns false if all were deleted that way, so that the message counts as unroutable.
   */
  isKept(queues: readonly Queue[]): boolean | Promise<boolean>;
  /** Encodes a message that has passed the publish checks as a record, with a signature that proves its `userId`. */
  recordOf(message: Message): MessageRecord;
  /** Decodes any record as a message, and drops a `userId` that has no valid signature. Never throws. */
  messageOf(record: Pick<ConsumerRecord, "value" | "headers">, queueName: string): Message;
  queueById(id: string): Queue | undefined;
  /** Whether the queue still exists, by a linearizable read and not from this node's copy. */
  isDeclared(queue: Queue, signal: AbortSignal): Promise<boolean>;
  /** Finds the queue of a share group. Also finds a recently deleted queue, if it had a dead-letter exchange. */
  queueOfGroup(groupId: string): Queue | undefined;
}
