// One connection's writes. A message waits here for its quota, until it and earlier messages are stored as
// retained messages (retained copies), until the records of earlier copies are written, and until the
// subscriptions that came before it have started.

import type {
  BusCaller,
  OutgoingMessage,
  PublishChannel,
  Published,
  PublishFailure,
  StartingSubscriptions,
} from "@varve/gateway";
import { ClusterError, type Subject } from "@varve/model";
import type { Allowance } from "@varve/runtime";
import { type Message, toOutgoing } from "../mapping/index.ts";
import type { MessageChannel } from "./contract.ts";
import { memoryOf, Throttle, type ThrottleHost } from "./throttle.ts";
import type { RetainedWriter, StoredCopy } from "./writer.ts";

/**
 * The bytes of a connection's messages that may wait for retained messages to be stored before the connection is
 * paused.
 */
const channelBytesMax = 1_048_576;

const topicReplaced = new ClusterError("UNKNOWN_TOPIC_ID", "the topic was deleted together with the retained copy");

/** The services and memory limits that all of a node's MQTT connections share for publishing. */
export interface ChannelHost extends ThrottleHost {
  readonly writer: RetainedWriter;
  readonly starting: StartingSubscriptions;
  /**
   * The node-wide count and limit of the bytes of messages that wait for retained messages to be stored. At the
   * limit, each connection is paused after one message.
   */
  readonly waitingBytes: Allowance;
}

interface Waiting {
  readonly outgoing: OutgoingMessage;
  readonly published: Published;
  /** The memory that the waiting message is charged, or 0 while the quota throttle counts it instead. */
  bytes: number;
  copy: StoredCopy | undefined;
  state: "preparing" | "ready" | ClusterError;
  awaitsSubscriptions: boolean;
}

export class RetainingChannel implements MessageChannel {
  readonly #host: ChannelHost;
  readonly #records: PublishChannel;
  readonly #user: string;
  readonly #hold: () => () => void;
  readonly #throttle: Throttle;
  /** The messages that wait for their own or an earlier retained copy to be stored. Undefined while there are none. */
  #waiting: Waiting[] | undefined;
  #waitingBytes = 0;
  #writing = 0;
  /**
   * The error with which a retained message could not be stored during an outage. The messages that wait behind it
   * fail with it too, until none is left.
   */
  #blocker: ClusterError | undefined;
  #release: (() => void) | undefined;

  /**
   * Creates a connection's channel for retained and ordinary messages.
   * @param records writes their records, and must apply no quota.
   */
  constructor(host: ChannelHost, records: PublishChannel, caller: BusCaller, hold: () => () => void) {
    this.#host = host;
    this.#records = records;
    this.#user = caller.session.principal.user;
    this.#throttle = new Throttle(host, caller, hold);
    this.#hold = hold;
  }

  get pending(): number {
    return this.#writing + (this.#waiting?.length ?? 0);
  }

  check(topic: Subject, responseTopic?: Subject): ClusterError | undefined {
    return this.#records.check(topic, responseTopic);
  }

  publish(message: Message, published: Published): void {
    const outgoing = toOutgoing(message);
    const started = this.#host.starting.whenStarted(message.topic);
    const awaitsSubscriptions = started !== undefined;
    const isAdmitted = this.#throttle.admit(outgoing);
    if (isAdmitted && !message.retain && !awaitsSubscriptions && this.#waiting === undefined)
      return this.#write(outgoing, published, undefined);
    const waiting: Waiting = {
      outgoing,
      published,
      bytes: 0,
      copy: undefined,
      state: "preparing",
      awaitsSubscriptions,
    };
    this.#waiting ??= [];
    this.#waiting.push(waiting);
    void started?.then(() => {
      waiting.awaitsSubscriptions = false;
      this.#advance();
    });
    const { epoch } = this.#host.writer;
    if (isAdmitted) return this.#prepare(waiting, message, epoch);
    const error = this.#throttle.wait(outgoing, () => {
      this.#prepare(waiting, message, epoch);
      this.#advance();
    });
    if (error !== undefined) this.#host.clock.defer(() => this.#prepared(waiting, error));
  }

  #prepare(waiting: Waiting, message: Message, epoch: number | undefined): void {
    waiting.bytes = memoryOf(waiting.outgoing);
    this.#count(waiting.bytes);
    if (!message.retain || this.#blocker !== undefined) {
      waiting.state = "ready";
      return;
    }
    const denial = this.check(message.topic, waiting.outgoing.replyTo);
    if (denial !== undefined) return this.#host.clock.defer(() => this.#prepared(waiting, denial));
    this.#host.writer.write({ message, user: this.#user, epoch, usesPublisher: true }, (outcome) => {
      if (outcome instanceof ClusterError) return this.#prepared(waiting, outcome);
      waiting.copy = outcome;
      void outcome.turn.ready.then(() => this.#prepared(waiting, "ready"));
    });
  }

  #prepared(waiting: Waiting, state: "ready" | ClusterError): void {
    waiting.state = state;
    this.#advance();
  }

  #write(outgoing: OutgoingMessage, published: Published, copy: StoredCopy | undefined): void {
    this.#writing += 1;
    this.#records.publish(outgoing, (failure, position) => {
      this.#writing -= 1;
      copy?.turn.end();
      if (failure !== undefined) this.#block(failure);
      if (copy === undefined || position?.topicId === copy.topicId) published(failure, position);
      else published(failureOf(failure ?? topicReplaced, true), undefined);
      if (this.#writing === 0) this.#advance();
    });
    copy?.turn.queued();
  }

  #advance(): void {
    while (this.#waiting !== undefined) {
      const { outgoing, published, bytes, copy, state, awaitsSubscriptions } = this.#waiting[0]!;
      if (state === "preparing" || awaitsSubscriptions) return;
      const error = state === "ready" ? this.#blocker : state;
      // A failure is reported after the outcomes of the earlier messages.
      if (error !== undefined && this.#writing > 0) return;
      this.#waiting.shift();
      if (this.#waiting.length === 0) this.#waiting = this.#blocker = undefined;
      if (error === undefined) {
        this.#write(outgoing, published, copy);
      } else {
        this.#block(error);
        copy?.turn.end();
        const mayHaveCopy = state === "ready" ? copy !== undefined : state.code === "REQUEST_TIMED_OUT";
        published(failureOf(error, mayHaveCopy), undefined);
      }
      this.#count(-bytes);
    }
  }

  /**
   * Fails the waiting messages after an outage. The client may send the failed one again, and they must not
   * overtake it.
   */
  #block({ code, message, retriable }: ClusterError): void {
    if (!retriable || this.#waiting === undefined) return;
    this.#blocker ??= new ClusterError(code, `not stored, because an earlier message failed: ${message}`);
  }

  #count(bytes: number): void {
    this.#waitingBytes += bytes;
    const node = this.#host.waitingBytes;
    node.held += bytes;
    const isFull = this.#waitingBytes >= channelBytesMax || node.held >= node.max;
    if (isFull && this.#waitingBytes > 0) {
      this.#release ??= this.#hold();
    } else {
      const release = this.#release;
      this.#release = undefined;
      release?.();
    }
  }
}

/**
 * Converts an error to a publish failure.
 * @param isUnknown whether subscribers may get the retained copy anyway. The client must then send the message
 * again.
 */
function failureOf({ code, message, details }: ClusterError, isUnknown: boolean): PublishFailure {
  return Object.assign(new ClusterError(code, message, { details }), { isUnknown });
}
