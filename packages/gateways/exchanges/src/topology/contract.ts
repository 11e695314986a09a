// The declarations as the sender and the queue stores see them.

import type { ConsumerRecord } from "@varve/client";
import type { BusCaller, QueueTopics } from "@varve/gateway";
import type { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import type { MessageRecord } from "../message/record.ts";

export type QueueStorage =
  /** A lasting queue: a topic of its own with a share group. */
  | { readonly kind: "topic"; readonly topic: string; readonly groupId: string; readonly ownsTopic: boolean }
  /** An auto-delete or server-named queue: a share group that filters a common topic. */
  | {
      readonly kind: "shared";
      readonly groupId: string;
      /** Its filter also takes a record that lists several queues. Needs `featureLevels.listFilters`. */
      readonly readsLists?: true | undefined;
    }
  /** An exclusive or reply queue: its owner's node reads a common topic and tracks the acks. */
  | { readonly kind: "exclusive" };

/** A stream is a topic without a share group. Each consumer reads all of it from an offset. */
export interface StreamRules {
  readonly maxAgeMs: number | undefined;
  readonly maxBytes: number | undefined;
  readonly segmentBytes: number | undefined;
}

/** The arguments that have an effect. */
export interface QueueRules {
  readonly messageTtlMs?: number | undefined;
  readonly maxLength?: number | undefined;
  readonly maxLengthBytes?: number | undefined;
  readonly overflow: "drop-head" | "reject-publish" | "reject-publish-dlx";
  readonly deadLetterExchange?: string | undefined;
  readonly deadLetterRoutingKey?: string | undefined;
  /** A dead letter that no target stores waits, and is not dropped. */
  readonly keepsDeadLetters?: boolean | undefined;
  readonly deliveryLimit?: number | undefined;
  /** No client has asked for `deliveryLimit`, so it must lose no message. */
  readonly isLimitByDefault?: boolean | undefined;
  /** 0 ignores priorities. */
  readonly maxPriority: number;
  /** Of a message that has none; by default 0. */
  readonly defaultPriority?: number | undefined;
  readonly isSingleActiveConsumer: boolean;
  /** A consumer with a higher priority replaces the single active one. */
  readonly hasTakeovers?: boolean | undefined;
  /** How long a delivery may await its ack. */
  readonly consumerTimeoutMs?: number | undefined;
  /** How long the queue may be unused. */
  readonly expiresMs?: number | undefined;
  readonly stream?: StreamRules | undefined;
}

export interface Queue {
  /** Short and random. A queue that is declared again has another. */
  readonly id: string;
  readonly virtualHost: string;
  readonly name: string;
  readonly storage: QueueStorage;
  /** Of a lasting queue, once it is created. */
  readonly topicId?: string | undefined;
  readonly rules: QueueRules;
}

export interface Route {
  /** Each once. */
  readonly queues: readonly Queue[];
  /** From `x-delay`, if the message passed a delayed exchange. */
  readonly delayMs: number;
  /** An equal message may get other queues. */
  readonly isRandom: boolean;
}

/** This node's copy of the declarations. */
export interface Topology {
  readonly topics: QueueTopics;
  /** Rises with each change of the copy. */
  readonly changes: number;
  /** Undefined while the copy is current. Otherwise await it before routing; it rejects after 30 s. */
  whenCurrent(): Promise<void> | undefined;
  /** Follows exchange bindings and alternate exchanges. @returns undefined if the exchange does not exist. */
  route(virtualHost: string, message: Message): Route | ExchangeError | undefined;
  /** Whether the caller may publish there, and the exchange exists and is not internal. */
  checkPublish(caller: BusCaller, virtualHost: string, exchange: string, routingKey: string): ExchangeError | undefined;
  /** Whether the caller may still have this message of the queue. Cheap. */
  checkDelivery(caller: BusCaller, queue: Queue, message: Message): ExchangeError | undefined;
  /**
   * Call it before confirming a stored message. It waits while its queues are being deleted if empty.
   * @param queues of the message's route; at least one.
   * @returns false if all were deleted so, and the message counts as unroutable. It rejects after 30 s.
   */
  isKept(queues: readonly Queue[]): boolean | Promise<boolean>;
  /** The record of a message that has passed the checks of publishing. It proves the message's `userId`. */
  recordOf(message: Message): MessageRecord;
  /** Any record as a message, without a `userId` that is not proven. Never throws. */
  messageOf(record: Pick<ConsumerRecord, "value" | "headers">, queueName: string): Message;
  queueById(id: string): Queue | undefined;
  /** Linearizable, unlike this copy. */
  isDeclared(queue: Queue, signal: AbortSignal): Promise<boolean>;
  /** Also a recently deleted queue, if it had a dead-letter exchange. */
  queueOfGroup(groupId: string): Queue | undefined;
}
