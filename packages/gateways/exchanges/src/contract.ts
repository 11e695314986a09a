// Virtual hosts, exchanges and queues as a protocol sees them. Promises reject with an `ExchangeError`,
// within 30 s. No callback runs from inside a call to these objects.

import type { BusCaller, DeliveryEnd } from "@varve/gateway";
import type { ExchangeError } from "./errors.ts";
import type { HeaderTable, Message } from "./message/message.ts";
import type { Policy } from "./topology/values.ts";

export interface ExchangeSpec {
  readonly name: string;
  /** direct, fanout, topic, headers, x-consistent-hash, x-local-random, or x-delayed-message with `x-delayed-type`. */
  readonly type: string;
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly isInternal: boolean;
  readonly arguments: HeaderTable;
  readonly policy?: Policy | undefined;
}

export interface QueueSpec {
  /** Empty for a name that the node chooses. */
  readonly name: string;
  readonly isDurable: boolean;
  /** Only this session consumes it, and it ends with the session. */
  readonly isExclusive: boolean;
  readonly isAutoDelete: boolean;
  /** RabbitMQ's, such as `x-message-ttl`. Unknown ones are kept and have no effect. */
  readonly arguments: HeaderTable;
  readonly policy?: Policy | undefined;
}

export interface BindingSpec {
  /** An exchange. */
  readonly source: string;
  readonly destination: string;
  readonly destinationKind: "queue" | "exchange";
  readonly routingKey: string;
  readonly arguments: HeaderTable;
  /** A JMS message selector that a message must pass too. */
  readonly selector?: string | undefined;
}

export type QueueType = "classic" | "quorum" | "stream";

export interface QueueDescription extends QueueSpec {
  readonly type: QueueType;
  /** The node that owns it or leads its messages, if there is one now. */
  readonly nodeId: number | undefined;
  /** The nodes that store its messages. */
  readonly replicas: readonly number[];
}

export interface QueueCounts {
  readonly name: string;
  /** Without those that await their ack. */
  readonly messages: number;
  /** On all nodes. */
  readonly consumers: number;
}

/** A message that awaits its ack. It stays valid after its consumer is cancelled, and does not pin the body. */
export interface Delivery {
  /** 1 for the first delivery. A "return" is not counted. */
  readonly count: number;
  /** It was delivered before, or may have been. */
  readonly isRedelivered: boolean;
  /** Only from a stream. */
  readonly streamOffset?: number | undefined;
  /**
   * "release" and "return" put it back ahead of later messages. So does "abandon", for a consumer that has closed,
   * which counts as a last delivery only if the consumer held nothing else. A second call is ignored.
   * @param stored called once the ack is durable, or has failed.
   * @param isFinal the client will not hear of a failure, so the ack may be repeated. By default, without `stored`.
   */
  settle(ackType: DeliveryEnd, stored?: (failure: ExchangeError | undefined) => void, isFinal?: boolean): void;
}

export interface Subscriber {
  /** How many more messages it takes now. It is asked before each one. After returning 0, call `wake`. */
  credit(): number;
  /** While its socket is full, the credit that it would have otherwise. That many messages may wait for it. */
  blockedCredit?(): number;
  /** The message's bytes never change, but may be views of a whole batch. */
  deliver(message: Message, delivery: Delivery): void;
  /** The consumer has ended: its queue was deleted ("not-found"), or it may or can no longer read it. */
  cancelled(error: ExchangeError): void;
  /**
   * A delivery has outlasted its `x-consumer-timeout`, perhaps after the consumer was cancelled. Give back all
   * deliveries. Without this method, the consumer is cancelled with the error.
   */
  timedOut?(error: ExchangeError): void;
}

/** What the management API shows of an AMQP 0-9-1 consumer. */
export interface ConsumerDetails {
  readonly tag: string;
  readonly channel: number;
  readonly needsAcks: boolean;
  /** 0 for no limit. */
  readonly prefetch: number;
}

export interface ConsumerOptions {
  readonly details?: ConsumerDetails | undefined;
  /** No other consumer may have the queue. */
  readonly isExclusive?: boolean | undefined;
  /** A JMS message selector. Other messages stay in the queue. */
  readonly selector?: string | undefined;
  /** It gets messages before the consumers with a lower one. By default 0. */
  readonly priority?: number | undefined;
  /** Its acks are cumulative, so it gets the next messages of a group while it holds earlier ones. */
  readonly followsGroups?: boolean | undefined;
  /** Reads the ready messages, and later ones, without taking them. `settle` does nothing. */
  readonly isBrowser?: boolean | undefined;
  /**
   * RabbitMQ's consumer arguments. `x-consumer-timeout` overrides the queue's, a stream reads those that start with
   * `x-stream-`, and `x-priority` is given as `priority`.
   */
  readonly arguments?: HeaderTable | undefined;
  /** Of a stream, the messages that it gets. */
  readonly matches?: ((message: Message) => boolean) | undefined;
}

/** It gets no message until its first `wake`, so that the protocol can respond first. */
export interface Consumer {
  /** The subscriber's credit may have risen. Cheap. */
  wake(): void;
  /** Resolves once the credit is used up, or a look at the queue after this call has found nothing more. */
  drain(): Promise<void>;
  /** Deliveries stop at once. Resolves once the queue no longer counts the consumer, and never rejects. */
  cancel(): Promise<void>;
}

/** "unroutable" matched no queue. */
export type PublishResult = "stored" | "unroutable" | ExchangeError;

/** Keeps the order of its messages in each queue. An idle one is a small object, and needs no closing. */
export interface Sender {
  /** Messages that have no result yet. */
  readonly pending: number;
  /**
   * Routes the message by the declarations that have resolved anywhere before, and stores a copy per queue.
   * @param published called once, when every copy is durable or one has failed, in the order of the calls.
   */
  publish(message: Message, published: (result: PublishResult) => void): void;
  /** The error that `publish` would report for a missing, internal or forbidden exchange. A denial is audited. */
  check(exchange: string, routingKey: string): ExchangeError | undefined;
  /** Stores all messages or none, after the earlier ones. One result per message. */
  commit(messages: readonly Message[]): Promise<readonly ("stored" | "unroutable")[]>;
}

/** A client's connection, as the management API lists it. */
export interface ClientConnection {
  readonly protocol: "AMQP 0-9-1" | "AMQP 1-0";
  readonly user: string;
  readonly remoteAddress: string;
  readonly isTls: boolean;
  readonly properties: HeaderTable;
  /** Or sessions, in AMQP 1.0. */
  channels(): number;
}

export interface SessionOptions {
  /** With it, `amqp.auto.create.virtual.hosts` applies, and the management API lists the session. */
  readonly connection?: ClientConnection | undefined;
  /** Pauses the connection while it is over its quota or has too much in flight. */
  hold(): () => void;
  /** Its messages wait for a full disk, or with `undefined` no longer do. */
  blocked?(reason: string | undefined): void;
  /** Close the connection: this node was fenced, or an administrator has ended the session. */
  lost(error: ExchangeError): void;
}

/** One connection in one virtual host. It checks the caller's ACLs and applies its quotas. */
export interface HostSession {
  readonly virtualHost: string;
  /** A change resolves once it is durable and every live node routes by it. An equal one writes nothing. */
  declareExchange(exchange: ExchangeSpec): Promise<void>;
  checkExchange(name: string): Promise<void>;
  /** Succeeds if there is none. */
  deleteExchange(name: string, options: { readonly ifUnused: boolean }): Promise<void>;
  declareQueue(queue: QueueSpec): Promise<QueueCounts>;
  /** Also succeeds for a reply address. */
  checkQueue(name: string): Promise<QueueCounts>;
  /** From this node's copy, without a check of ACLs. Call it after a call that has found the queue. */
  describeQueue(name: string): QueueDescription | undefined;
  /** Takes any queue of that name as it is, or creates a lasting one that keeps groups and priorities. */
  ensureQueue(name: string): Promise<void>;
  /** Succeeds if there is none. @returns its messages. */
  deleteQueue(name: string, options: { readonly ifUnused: boolean; readonly ifEmpty: boolean }): Promise<number>;
  /** Leaves those that await their ack. @returns the removed messages. */
  purgeQueue(name: string): Promise<number>;
  bind(binding: BindingSpec): Promise<void>;
  unbind(binding: BindingSpec): Promise<void>;
  /** The bindings whose destination is the queue, or the exchange. */
  bindingsOf(name: string, kind?: BindingSpec["destinationKind"]): Promise<readonly BindingSpec[]>;
  sender(): Sender;
  consume(queue: string, subscriber: Subscriber, options: ConsumerOptions): Promise<Consumer>;
  /** One message without waiting, and how many are left. @param timedOut as `Subscriber.timedOut`. */
  get(
    queue: string,
    timedOut?: (error: ExchangeError) => void,
  ): Promise<{ message: Message; delivery: Delivery; left: number } | undefined>;
  /**
   * Direct reply-to: a queue that is declared nowhere and ends with its consumer.
   * @returns its name, which starts with `amq.rabbitmq.reply-to.` and cannot be guessed.
   */
  consumeReplies(subscriber: Subscriber): Promise<{ readonly address: string; readonly consumer: Consumer }>;
  /** Whether a delivery awaits its ack. */
  readonly hasUnsettled: boolean;
  /** Resolves once every ack so far is durable or has failed. Never rejects. */
  settled(): Promise<void>;
  /** Cancels its consumers, releases its unsettled deliveries and deletes its exclusive queues. Never rejects. */
  close(): Promise<void>;
}

/** The model on one node, which its protocols share. */
export interface Exchanges {
  /** By default a virtual host needs no creation. Waits until this node knows the declarations. */
  open(caller: BusCaller, virtualHost: string, options: SessionOptions): Promise<HostSession>;
  /**
   * Whether the virtual host was created, or has an exchange or queue that a client has named. Always true for `/`.
   * A host that the caller may not open counts as absent, and the denial is audited.
   */
  hasVirtualHost(caller: BusCaller, name: string): Promise<boolean>;
  /** Whether opening a virtual host needs a right in it: ACLs are enforced, and the feature level has been reached. */
  readonly enforcesHostRights: boolean;
  /** The largest body that a protocol reads. A queue's topic may take less. */
  readonly messageBytesMax: number;
  /** Finishes the work of closed sessions, until `signal` aborts. Each protocol calls it once. */
  close(signal: AbortSignal): Promise<void>;
}
