// Virtual hosts, exchanges and queues as a protocol sees them. Promises reject with an `ExchangeError`,
// within 30 s. No callback runs from inside a call to these objects.

import type { BusCaller, DeliveryEnd } from "@varve/gateway";
import type { ExchangeError } from "./errors.ts";
import type { HeaderTable, Message } from "./message/message.ts";
import type { Policy } from "./topology/values.ts";

export interface ExchangeSpec {
  readonly name: string;
  /**
   * The exchange type: direct, fanout, topic, headers, x-consistent-hash, x-local-random, or x-delayed-message
   * with `x-delayed-type`.
   */
  readonly type: string;
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly isInternal: boolean;
  readonly arguments: HeaderTable;
  readonly policy?: Policy | undefined;
}

export interface QueueSpec {
  /** The queue's name, or empty to have the node generate one. */
  readonly name: string;
  readonly isDurable: boolean;
  /** Whether only the declaring session may consume the queue, which then ends with that session. */
  readonly isExclusive: boolean;
  readonly isAutoDelete: boolean;
  /** RabbitMQ's queue arguments, such as `x-message-ttl`. Unknown ones are kept and have no effect. */
  readonly arguments: HeaderTable;
  readonly policy?: Policy | undefined;
}

export interface BindingSpec {
  /** The name of the exchange from which the binding routes messages. */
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
  /** The node that owns the queue or leads its partition, if there is one now. */
  readonly nodeId: number | undefined;
  /** The nodes that store the queue's messages. */
  readonly replicas: readonly number[];
}

export interface QueueCounts {
  readonly name: string;
  /** The number of messages in the queue, without those that await their ack. */
  readonly messages: number;
  /** The number of the queue's consumers on all nodes. */
  readonly consumers: number;
}

/**
 * A delivered message that awaits its ack. It stays valid after its consumer is cancelled, and does not keep the
 * body in memory.
 */
export interface Delivery {
  /**
   * How often the message has been delivered: 1 for the first delivery. A delivery that was settled with "return"
   * is not counted.
   */
  readonly count: number;
  /** Whether the message was delivered before, or may have been. */
  readonly isRedelivered: boolean;
  /** The message's offset, if it comes from a stream queue. */
  readonly streamOffset?: number | undefined;
  /**
   * Acknowledges the message. "release" and "return" put it back ahead of later messages. So does "abandon", for a
   * consumer that has closed, which counts as a last delivery only if the consumer held nothing else. A second
   * call is ignored.
   * @param stored called once the ack is durable, or has failed.
   * @param isFinal whether the client will not hear of a failure, so that the ack may be repeated. True by default
   * if there is no `stored`.
   */
  settle(ackType: DeliveryEnd, stored?: (failure: ExchangeError | undefined) => void, isFinal?: boolean): void;
}

export interface Subscriber {
  /**
   * How many more messages the subscriber can receive now. Called before each one. After returning 0, call
   * `Consumer.wake` to get more.
   */
  credit(): number;
  /** How many messages the subscriber could receive if its socket were not full. That many may be buffered for it. */
  blockedCredit?(): number;
  /** Receives a message. Its bytes never change, but may be views of a whole batch. */
  deliver(message: Message, delivery: Delivery): void;
  /**
   * Reports that the consumer has ended: its queue was deleted ("not-found"), or it may or can no longer read the
   * queue.
   */
  cancelled(error: ExchangeError): void;
  /**
   * Reports that a delivery has outlasted its `x-consumer-timeout`, perhaps after the consumer was cancelled. The
   * subscriber must give back all deliveries. Without this method, the consumer is cancelled with the error.
   */
  timedOut?(error: ExchangeError): void;
}

/** What the management API shows of an AMQP 0-9-1 consumer. */
export interface ConsumerDetails {
  readonly tag: string;
  readonly channel: number;
  readonly needsAcks: boolean;
  /** The consumer's prefetch count, or 0 for no limit. */
  readonly prefetch: number;
}

export interface ConsumerOptions {
  readonly details?: ConsumerDetails | undefined;
  /** Whether this must be the queue's only consumer. */
  readonly isExclusive?: boolean | undefined;
  /** A JMS message selector. Other messages stay in the queue. */
  readonly selector?: string | undefined;
  /** The consumer's priority, 0 by default. It gets messages before the consumers with a lower one. */
  readonly priority?: number | undefined;
  /**
   * Whether the consumer may get the next messages of a message group (JMS group id) while it has earlier ones
   * unacknowledged. Cumulative acks need this.
   */
  readonly followsGroups?: boolean | undefined;
  /**
   * Whether the consumer only views the ready messages, and later ones, and leaves them in the queue. `settle`
   * then does nothing.
   */
  readonly isBrowser?: boolean | undefined;
  /**
   * RabbitMQ's consumer arguments. `x-consumer-timeout` overrides the queue's, a stream reads those that start with
   * `x-stream-`, and `x-priority` is given as `priority`.
   */
  readonly arguments?: HeaderTable | undefined;
  /** For a stream queue, selects the messages that the consumer gets. */
  readonly matches?: ((message: Message) => boolean) | undefined;
}

/** A running consumer of a queue. It gets no message until its first `wake`, so that the protocol can respond first. */
export interface Consumer {
  /** Tells the consumer that its subscriber may be able to receive more messages. Cheap enough to call often. */
  wake(): void;
  /** Resolves once the subscriber can receive no more messages, or the queue was found empty after this call. */
  drain(): Promise<void>;
  /** Stops deliveries at once. Resolves once the queue no longer counts the consumer, and never rejects. */
  cancel(): Promise<void>;
}

/** The result of publishing a message. "unroutable" means that it matched no queue. */
export type PublishResult = "stored" | "unroutable" | ExchangeError;

/**
 * Publishes one connection's or channel's messages, and keeps their order in each queue. An idle sender is a small
 * object, and needs no closing.
 */
export interface Sender {
  /** The number of published messages that have no result yet. */
  readonly pending: number;
  /**
   * Routes a message, and stores a copy per queue. Routing sees every declaration that has completed on any node.
   * @param published called once, when every copy is durable or one has failed, in the order of the calls.
   */
  publish(message: Message, published: (result: PublishResult) => void): void;
  /** The error that `publish` would report for a missing, internal or forbidden exchange. A denial is audited. */
  check(exchange: string, routingKey: string): ExchangeError | undefined;
  /**
   * Publishes a transaction's messages atomically, after this sender's earlier messages. Returns one result per
   * message.
   */
  commit(messages: readonly Message[]): Promise<readonly ("stored" | "unroutable")[]>;
}

/** A client's connection, as the management API lists it. */
export interface ClientConnection {
  readonly protocol: "AMQP 0-9-1" | "AMQP 1-0";
  readonly user: string;
  readonly remoteAddress: string;
  readonly isTls: boolean;
  readonly properties: HeaderTable;
  /** The number of the connection's open channels, or in AMQP 1.0 its sessions. */
  channels(): number;
}

export interface SessionOptions {
  /**
   * The client's connection. If it is set, `amqp.auto.create.virtual.hosts` applies, and the management API lists
   * the session.
   */
  readonly connection?: ClientConnection | undefined;
  /** Pauses the connection while it is over its quota or has too much in flight. Returns a function that resumes it. */
  hold(): () => void;
  /** Reports that the session's messages wait for a full disk, or with `undefined` that they no longer do. */
  blocked?(reason: string | undefined): void;
  /**
   * Asks the protocol to close the connection, because this node was fenced or an administrator has ended the
   * session.
   */
  lost(error: ExchangeError): void;
}

/** One connection's access to a virtual host. It checks the caller's ACLs and applies its quotas. */
export interface HostSession {
  readonly virtualHost: string;
  /**
   * Declares an exchange. Like every change, it resolves once it is durable and every live node routes by it. An
   * equal redeclaration writes nothing.
   */
  declareExchange(exchange: ExchangeSpec): Promise<void>;
  checkExchange(name: string): Promise<void>;
  /** Deletes an exchange. Succeeds if it does not exist. */
  deleteExchange(name: string, options: { readonly ifUnused: boolean }): Promise<void>;
  declareQueue(queue: QueueSpec): Promise<QueueCounts>;
  /** Checks that a queue exists, and returns its counts. Also succeeds for a direct reply-to address. */
  checkQueue(name: string): Promise<QueueCounts>;
  /**
   * Describes a queue from this node's copy of the declarations, without checking ACLs. Call it after a call that
   * has found the queue.
   */
  describeQueue(name: string): QueueDescription | undefined;
  /**
   * Uses any existing queue of that name as it is, or creates a durable one that honours message groups and
   * priorities.
   */
  ensureQueue(name: string): Promise<void>;
  /**
   * Deletes a queue. Succeeds if it does not exist.
   * @returns how many messages it had.
   */
  deleteQueue(name: string, options: { readonly ifUnused: boolean; readonly ifEmpty: boolean }): Promise<number>;
  /**
   * Removes a queue's messages, except those that await their ack.
   * @returns how many it removed.
   */
  purgeQueue(name: string): Promise<number>;
  bind(binding: BindingSpec): Promise<void>;
  unbind(binding: BindingSpec): Promise<void>;
  /** The bindings whose destination is the queue, or the exchange. */
  bindingsOf(name: string, kind?: BindingSpec["destinationKind"]): Promise<readonly BindingSpec[]>;
  sender(): Sender;
  consume(queue: string, subscriber: Subscriber, options: ConsumerOptions): Promise<Consumer>;
  /**
   * Gets one message without waiting, and the number that are left.
   * @param timedOut as `Subscriber.timedOut`.
   */
  get(
    queue: string,
    timedOut?: (error: ExchangeError) => void,
  ): Promise<{ message: Message; delivery: Delivery; left: number } | undefined>;
  /**
   * Starts a direct reply-to consumer, on a queue that is declared nowhere and ends with the consumer.
   * @returns the queue's name, which starts with `amq.rabbitmq.reply-to.` and cannot be guessed.
   */
  consumeReplies(subscriber: Subscriber): Promise<{ readonly address: string; readonly consumer: Consumer }>;
  /** Whether any message delivered in this session is still unacknowledged. */
  readonly hasUnsettled: boolean;
  /** Resolves once every ack so far is durable or has failed. Never rejects. */
  settled(): Promise<void>;
  /**
   * Cancels the session's consumers, releases its unsettled deliveries and deletes its exclusive queues. Never
   * rejects.
   */
  close(): Promise<void>;
}

/** A node's exchanges, queues and bindings, which the AMQP and STOMP gateways share. */
export interface Exchanges {
  /**
   * Opens a session in a virtual host, which by default need not be created first. Waits until this node knows the
   * declarations.
   */
  open(caller: BusCaller, virtualHost: string, options: SessionOptions): Promise<HostSession>;
  /**
   * Whether the virtual host was created, or has an exchange or queue that a client has named. Always true for `/`.
   * A host that the caller may not open counts as absent, and the denial is audited.
   */
  hasVirtualHost(caller: BusCaller, name: string): Promise<boolean>;
  /**
   * Whether a caller needs a permission in a virtual host to open it. True if ACLs are enforced.
   */
  readonly enforcesHostRights: boolean;
  /** The largest message body that a protocol accepts. A queue's topic may have a lower limit. */
  readonly messageBytesMax: number;
  /** Finishes the work of closed sessions, until `signal` aborts. Each protocol calls it once. */
  close(signal: AbortSignal): Promise<void>;
}
