// One connection's writes: routes them, applies its ACLs, quota and limit on bytes in flight, and calls back in
// order.

import {
  ClusterError,
  type Failure,
  protocolHeaderPrefix,
  type Subject,
  subjectOfBytes,
  toFailure,
} from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { BusCaller, RecordPosition } from "../bus/contract.ts";
import { type FairPool, holderOf } from "../fairness/fair-pool.ts";
import { quotaRecheckMs } from "../fairness/quota-wait.ts";
import type { GatewayOptions } from "../options.ts";
import { checkHeader, checkReplySubject } from "../records/header-access.ts";
import { lengthOf, producedBytes } from "../records/record-size.ts";
import type {
  ChannelOptions,
  Destination,
  DirectRecord,
  OutgoingMessage,
  PublishChannel,
  Published,
  PublishFailure,
} from "./contract.ts";
import { publishWindowBytes, publishWindowUnderPressureBytes } from "./limits.ts";
import { fieldOf, headersOf } from "./message-fields.ts";
import {
  type MessageOwner,
  type MessageRecord,
  type MessageWriter,
  PendingMessage,
  publishFailure,
} from "./pending-message.ts";
import type { TopicWriter } from "./topic-writer.ts";

export interface ChannelHost {
  readonly clock: Clock;
  readonly memory: FairPool;
  isClosed: boolean;
  /** The sequence number of the last message that any connection has published on this node. */
  sequence: number;
  route(protocol: BusCaller["protocol"], subject: Subject): { readonly topic: string; readonly key: Subject };
  readonly topicOf: GatewayOptions["topicOf"];
  writerOf(topic: string): TopicWriter;
  /**
   * Arranges for a connection's publish results to be reported soon (`Channel.report`), outside any call to a
   * channel or the producer.
   */
  schedule(channel: Channel): void;
  /** Calls a message's `published` callback with its result. */
  notify(protocol: BusCaller["protocol"], message: PendingMessage): void;
}

/** The estimated heap of the objects that hold a pending message. */
const messageOverheadBytes = 256;
const headerOverheadBytes = 96;

export class Channel implements PublishChannel, MessageOwner {
  readonly affinity: number | undefined;
  pending = 0;
  bytes = 0;
  readonly #host: ChannelHost;
  readonly #caller: BusCaller;
  readonly #options: ChannelOptions;
  #quota: RateQuota | undefined;
  #first: PendingMessage | undefined;
  #last: PendingMessage | undefined;
  #isScheduled = false;
  #release: (() => void) | undefined;
  /**
   * The size to which the connection's unacknowledged messages (`bytes`) must fall before it is read again after a
   * pause.
   */
  #resumeBytes = 0;
  /** The messages that wait for the caller's produce quota. Set only while the caller is over it. */
  #throttled: PendingMessage[] | undefined;
  /**
   * The earliest failed message of this connection. Later messages fail too, so that none overtakes it, until all
   * results have been reported.
   */
  #blocker: { readonly sequence: number; readonly failure: PublishFailure } | undefined;
  /**
   * The topic of the last published message. It is the cache key of `#holder`, the name to which that topic's
   * messages are charged in the node's memory pool.
   */
  #topic = "";
  #holder = "";

  constructor(host: ChannelHost, caller: BusCaller, options: ChannelOptions, affinity: number | undefined) {
    this.#host = host;
    this.#caller = caller;
    this.#options = options;
    this.affinity = affinity;
  }

  check(subject: Subject, replyTo?: Subject): ClusterError | undefined {
    const { session, clientId } = this.#caller;
    const { topic, key } = this.#route(subject);
    const denial = session.permissions.checkKey("write", topic, key, clientId) ?? this.#checkReply(replyTo);
    return denial && new ClusterError(denial.code, denial.message);
  }

  publish(outgoing: OutgoingMessage, published: Published): void {
    const host = this.#host;
    const { protocol, session, clientId } = this.#caller;
    const route = outgoing.subject === undefined ? undefined : this.#route(outgoing.subject);
    const topic = route?.topic ?? this.#options.topic ?? protocol;
    const record: MessageRecord = {
      key: route === undefined ? null : fieldOf(route.key),
      value: outgoing.payload,
      headers: headersOf(protocol, outgoing, topic),
      timestamp: host.clock.wallMs(),
      partition: undefined,
    };
    const denial =
      session.permissions.checkKey("write", topic, route?.key, clientId) ??
      this.#checkReply(outgoing.replyTo) ??
      this.#checkHeaders(outgoing, topic);
    this.#submit(host.writerOf(topic), record, denial, published);
  }

  write(
    destination: Destination,
    { key, value, headers, partition }: DirectRecord,
    published: Published,
    denial?: Failure,
  ): void {
    const record = { key, value, headers, timestamp: this.#host.clock.wallMs(), partition };
    this.#submit(destination as TopicWriter, record, denial, published);
  }

  #submit(writer: TopicWriter, record: MessageRecord, denial: Failure | undefined, published: Published): void {
    const message = new PendingMessage(this, ++this.#host.sequence, writer, record, published);
    if (this.#last === undefined) this.#first = message;
    else this.#last.next = message;
    this.#last = message;
    this.pending += 1;
    const overheadBytes = messageOverheadBytes + (record.headers?.length ?? 0) * headerOverheadBytes;
    message.bytes = producedBytes(record, lengthOf) + overheadBytes;
    this.bytes += message.bytes;

    if (denial !== undefined) this.failed(message, publishFailure(denial), true);
    else if (this.#reserve(message, writer)) this.#admit(message, writer);
    // Only its own acks release a connection, so it never waits for another's topic.
    const window = writer.isUnderPressure(message) ? publishWindowUnderPressureBytes : publishWindowBytes;
    if (this.bytes <= window && this.#throttled === undefined) return;
    this.#resumeBytes = window / 2;
    this.#release ??= this.#options.hold();
  }

  blockerOf({ sequence }: PendingMessage): PublishFailure | undefined {
    return this.#blocker !== undefined && sequence > this.#blocker.sequence ? this.#blocker.failure : undefined;
  }

  stored(message: PendingMessage, position: RecordPosition): void {
    message.position = position;
    this.#settled(message);
  }

  failed(message: PendingMessage, failure: PublishFailure, isOwnFault: boolean): void {
    message.failure = failure;
    if (!isOwnFault && !message.writer.isDirect && this.blockerOf(message) === undefined) {
      const text = `not stored, because an earlier message failed: ${failure.message}`;
      this.#blocker = { sequence: message.sequence, failure: publishFailure({ code: failure.code, message: text }) };
    }
    this.#settled(message);
  }

  /** Calls back, in publish order, for the messages that have a result. Stops at the first message that has none. */
  report(): void {
    this.#isScheduled = false;
    // A callback's own messages wait for the next report, or failures could loop here forever.
    for (let count = this.pending; count > 0; count -= 1) {
      const message = this.#first!;
      if (message.position === undefined && message.failure === undefined) break;
      this.#first = message.next;
      // An old message must not keep the young ones alive.
      message.next = undefined;
      this.pending -= 1;
      this.bytes -= message.bytes;
      if (this.pending === 0) this.#last = this.#blocker = undefined;
      if (message.holder !== "") this.#host.memory.release(message.holder, message.bytes);
      this.#host.notify(this.#caller.protocol, message);
    }
    if ((this.#first?.position ?? this.#first?.failure) !== undefined) this.#schedule();
    this.#resume();
  }

  #route(subject: Subject): ReturnType<ChannelHost["route"]> {
    const { topic } = this.#options;
    return topic === undefined ? this.#host.route(this.#caller.protocol, subject) : { topic, key: subject };
  }

  #checkReply(replyTo: Subject | undefined): Failure | undefined {
    const { session, clientId } = this.#caller;
    return replyTo === undefined ? undefined : checkReplySubject(session.permissions, clientId, this.#route(replyTo));
  }

  #checkHeaders({ headers }: OutgoingMessage, topic: string): Failure | undefined {
    const { session, clientId } = this.#caller;
    const { permissions } = session;
    if (headers === undefined || permissions.allowsKey("write", topic, undefined, clientId)) return undefined;
    const retentionMs = this.#host.topicOf(topic)?.config["retention.ms"] ?? 0;
    const write = { permissions, clientId, topic, retentionMs, writtenMs: this.#host.clock.wallMs() };
    for (const [name, value] of headers) {
      // Headers with this prefix come from the gateway, never from the client.
      const denial = name.startsWith(protocolHeaderPrefix) ? undefined : checkHeader(write, name, value);
      if (denial !== undefined) return denial;
    }
    return undefined;
  }

  #settled(message: PendingMessage): void {
    if (message.holder !== "") message.writer.bytes -= message.bytes;
    if (message.partitionBacklog !== undefined) message.partitionBacklog.bytes -= message.bytes;
    if (message === this.#first) this.#schedule();
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#host.schedule(this);
    this.#isScheduled = true;
  }

  #resume(): void {
    const release = this.#release;
    if (release === undefined || this.bytes > this.#resumeBytes || this.#throttled !== undefined) return;
    this.#release = undefined;
    release();
  }

  /**
   * Charges a message to the node's memory pool, or fails it. Pausing connections does not bound memory, since a
   * client can leave one large message behind with each connection.
   */
  #reserve(message: PendingMessage, writer: TopicWriter): boolean {
    if (this.#topic !== writer.name) {
      this.#topic = writer.name;
      this.#holder = `${holderOf(this.#caller.session.principal)} in topic ${writer.name}`;
    }
    try {
      this.#host.memory.take(this.#holder, message.bytes);
    } catch (error) {
      this.failed(message, publishFailure(toFailure(error)), false);
      return false;
    }
    message.holder = this.#holder;
    writer.bytes += message.bytes;
    return true;
  }

  /**
   * Writes a message once the produce quota allows it. The wait comes first, so that reconnecting does not evade
   * the quota.
   */
  #admit(message: PendingMessage, writer: MessageWriter): void {
    const { session, clientId } = this.#caller;
    this.#quota ??= session.quotasOf(clientId).produceQuota;
    if (this.#throttled !== undefined) return void this.#throttled.push(message);
    if (this.#quota.bytesPerSecond !== Number.POSITIVE_INFINITY) {
      const delayMs = this.#quota.delayMs();
      if (delayMs > 0) return this.#throttle([message], delayMs);
      this.#quota.charge(producedBytes(message.record));
    }
    writer.write(message);
  }

  #throttle(messages: PendingMessage[], delayMs: number): void {
    this.#throttled = messages;
    this.#host.clock.setTimer(Math.min(delayMs, quotaRecheckMs), () => {
      this.#throttled = undefined;
      for (const message of messages) {
        if (this.#throttled === undefined && this.#failIfDenied(message)) continue;
        const { writer } = message;
        if (this.#host.isClosed) writer.write(message);
        else this.#admit(message, writer);
      }
      this.#resume();
    });
  }

  /** Fails a throttled message if its write is now denied, since the ACLs may have changed while it waited. */
  #failIfDenied(message: PendingMessage): boolean {
    if (message.writer.isDirect) return false;
    const { session, clientId } = this.#caller;
    const { key } = message.record;
    const subject = key instanceof Uint8Array ? subjectOfBytes(key) : (key ?? undefined);
    const denial = session.permissions.checkKey("write", message.writer.name, subject, clientId);
    if (denial !== undefined) this.failed(message, publishFailure(denial), true);
    return denial !== undefined;
  }
}
