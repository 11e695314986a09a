// Routes a message, and builds the records that store it.

import { type Destination, type DirectRecord, fieldOfSubject, type Gateway, type KnownTopic } from "@varve/gateway";
import { ClusterError, jobDelayMsMax, listedItemsMax, subjectOfText, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { closesLoop } from "../dead-letters/deaths.ts";
import { ExchangeError } from "../errors.ts";
import { differsOnlyInBody, type Message, withBody } from "../message/message.ts";
import { copyOf, type StoredRules } from "../message/record.ts";
import { exclusiveTargetsHeader, exclusiveTopic } from "../stores/exclusive-store.ts";
import {
  commonTopicConfig,
  queueTopicConfig,
  readsLists,
  sharedQueueHeader,
  sharedTopic,
} from "../stores/group/layout.ts";
import { PerQueue } from "../stores/group/per-queue.ts";
import type { GroupStore } from "../stores/group-store.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import { LengthLimit, type LengthLimitHost } from "./length-limit.ts";

export interface Target {
  readonly destination: Destination;
  /** Resolves once the topic exists. */
  readonly ensure: () => Promise<KnownTopic>;
  /**
   * The queue that owns this topic. Undefined for a topic that several queues share, and for the topic through
   * which other protocols' subscribers get the message.
   */
  readonly queue?: Queue | undefined;
  readonly limit?: LengthLimit | undefined;
}

/** One record to write for a routed message, without its value, which is the message's body. */
export interface Copy extends Omit<DirectRecord, "value"> {
  readonly target: Target;
  /** The ids of the queues that this record serves, if its target has no single queue. */
  readonly queueIds?: readonly string[] | undefined;
}

export function recordOfCopy({ key, headers, partition }: Copy, value: Uint8Array): DirectRecord {
  return { key, value, headers, partition };
}

export interface Routed {
  readonly copies: readonly Copy[];
  /** The queues that the message has matched. */
  readonly queues: readonly Queue[];
}

export interface CopierOptions {
  readonly gateway: Gateway;
  readonly topology: Topology;
  readonly consumers: { reserve(queue: Queue, nowMs: number, untilMs: number): boolean };
  readonly store: Pick<GroupStore, "measure" | "trim">;
  /** Called when this node first writes to a queue with a dead-letter exchange. */
  expectLetters(): void;
}

/**
 * The lifetime that stands in for a TTL of 0. That TTL means "only if a consumer is waiting", but delivery takes a
 * write and a read here.
 */
const zeroTtlMs = 100;
/**
 * The lifetime that stands in for a TTL of 0 if a consumer on this node is ready to receive the message, so that a
 * slow write does not expire it.
 */
const reservedTtlMs = 10_000;
/** How long a declared queue's topic may be missing from this node's metadata. */
const unknownTopicMs = 30_000;
const pollMs = 20;
/**
 * The largest body whose routed records are cached for the next message, since their headers may keep the message
 * in memory.
 */
const reusedBodyBytesMax = 65_536;
const noBody = new Uint8Array(0);

/** A group of temporary queues that would store a message identically, and so can share one record. */
interface SharedRecord {
  readonly rules: StoredRules;
  readonly ids: string[];
}

/** A cached routing result. It holds for each message that differs only in its body, until the declarations change. */
interface Reusable extends Routed {
  readonly virtualHost: string;
  readonly message: Message;
  readonly topologyChanges: number;
}

export class Copier implements LengthLimitHost {
  readonly clock: Gateway["ports"]["clock"];
  sequence = 0;
  readonly #options: CopierOptions;
  readonly #queues: PerQueue<Target>;
  /** The write targets of the topics that many queues share, by topic name. */
  readonly #common = new Map<string, Target>();
  #last: Reusable | undefined;

  constructor(options: CopierOptions) {
    this.clock = options.gateway.ports.clock;
    this.#options = options;
    this.#queues = new PerQueue(options.topology, (queue) => this.#newTarget(queue));
  }

  /**
   * Routes a message, and builds the records to write. This node's copy of the exchanges, queues and bindings must
   * be current. A dead letter is not passed to other protocols' subscribers, and skips the queues in which it
   * would loop.
   * @param skipped the ids of queues that get no copy.
   */
  route(
    virtualHost: string,
    message: Message,
    isDeadLetter: boolean,
    skipped?: ReadonlySet<string>,
  ): Routed | ExchangeError {
    const last = isDeadLetter ? undefined : this.#last;
    const isCurrent = last?.topologyChanges === this.#options.topology.changes && last.virtualHost === virtualHost;
    if (isCurrent && differsOnlyInBody(last.message, message)) return last;
    return this.#route(virtualHost, message, isDeadLetter, skipped);
  }

  #route(
    virtualHost: string,
    message: Message,
    isDeadLetter: boolean,
    skipped: ReadonlySet<string> | undefined,
  ): Routed | ExchangeError {
    const { topology, gateway } = this.#options;
    const route = topology.route(virtualHost, message);
    if (route === undefined)
      return new ExchangeError("not-found", `no exchange '${message.exchange}' in vhost '${virtualHost}'`);
    if (route instanceof ExchangeError) return route;
    const nowMs = this.clock.wallMs();
    const dueMs = Math.max(nowMs + route.delayMs, message.properties.deliverAtMs ?? 0);
    if (dueMs - nowMs > jobDelayMsMax)
      return new ExchangeError("precondition", `the delay of ${dueMs - nowMs} ms exceeds ${jobDelayMsMax} ms`);
    const deliverAtMs = dueMs > nowMs ? dueMs : undefined;
    const plain = topology.recordOf(message);
    const { ttlMs, userId } = message.properties;
    let dependsOnTime = route.delayMs > 0 || (message.properties.deliverAtMs ?? ttlMs) !== undefined;
    const copies: Copy[] = [];
    let exclusiveIds: string[] | undefined;
    let shared: Map<string, SharedRecord> | undefined;
    for (const queue of route.queues) {
      if (isDeadLetter && (closesLoop(message, queue) || skipped?.has(queue.id))) continue;
      if (queue.storage.kind === "exclusive") {
        exclusiveIds ??= [];
        exclusiveIds.push(queue.id);
        continue;
      }
      const { maxPriority, defaultPriority = 0 } = queue.rules;
      // The usual priority becomes a job's 0, for which a leader need not read ahead.
      const priority = Math.min(message.properties.priority ?? defaultPriority, maxPriority) - defaultPriority;
      const expiresAtMs = expiryOf(message, dueMs, this.#ttlMsOf(message, queue, deliverAtMs !== undefined));
      const rules = { expiresAtMs, priority, deliverAtMs };
      const target = this.#targetOf(queue);
      dependsOnTime ||= expiresAtMs !== undefined;
      if (route.queues.length > 1 && readsLists(queue) && target.limit === undefined) {
        const kind = `${expiresAtMs} ${priority}`;
        shared ??= new Map();
        if (shared.has(kind)) shared.get(kind)!.ids.push(queue.id);
        else shared.set(kind, { rules, ids: [queue.id] });
        continue;
      }
      const header = queue.storage.kind === "shared" ? ([sharedQueueHeader, queue.id] as const) : undefined;
      const { key, headers } = copyOf(plain, rules, header);
      copies.push({ target, key, headers });
    }
    for (const { rules, ids } of shared?.values() ?? []) {
      for (let at = 0; at < ids.length; at += listedItemsMax) {
        const queueIds = ids.slice(at, at + listedItemsMax);
        const { key, headers } = copyOf(plain, rules, [sharedQueueHeader, queueIds.join()]);
        copies.push({ target: this.#commonTarget(sharedTopic, commonTopicConfig), key, headers, queueIds });
      }
    }
    if (exclusiveIds !== undefined) {
      const { key, headers } = copyOf(plain, { deliverAtMs }, exclusiveTargetsHeader(exclusiveIds));
      const target = this.#commonTarget(exclusiveTopic, commonTopicConfig);
      copies.push({ target, key, headers, partition: 0, queueIds: exclusiveIds });
    }
    if (message.exchange === "amq.topic" && virtualHost === "/" && !isDeadLetter) {
      const { topic, key } = gateway.routes.route("amqp", subjectOfText(message.routingKey));
      const { headers } = copyOf(plain, { expiresAtMs: expiryOf(message, nowMs, (ttlMs ?? Infinity) || zeroTtlMs) });
      const target = this.#commonTarget(topic, topic === "amqp" ? queueTopicConfig : undefined);
      copies.push({ target, key: fieldOfSubject(key), headers });
    }
    const { queues } = route;
    if (route.isRandom) return { copies, queues };
    // The proof of a user id signs the body.
    if (isDeadLetter || dependsOnTime || userId !== undefined || message.body.length > reusedBodyBytesMax)
      return { copies, queues };
    this.#last = { copies, queues, virtualHost, message: withBody(message, noBody), topologyChanges: topology.changes };
    return this.#last;
  }

  #ttlMsOf({ properties }: Message, queue: Queue, isDelayed: boolean): number {
    const ttlMs = Math.min(properties.ttlMs ?? Infinity, queue.rules.messageTtlMs ?? Infinity);
    if (ttlMs !== 0) return ttlMs;
    const nowMs = this.clock.monotonicMs();
    return !isDelayed && this.#options.consumers.reserve(queue, nowMs, nowMs + reservedTtlMs)
      ? reservedTtlMs
      : zeroTtlMs;
  }

  #commonTarget(topic: string, config: typeof commonTopicConfig | undefined): Target {
    let target = this.#common.get(topic);
    if (target === undefined) {
      const { publisher, busTopics } = this.#options.gateway;
      const ensure = () => busTopics.ensure(topic, config);
      target = { destination: publisher.destination(topic, ensure), ensure };
      this.#common.set(topic, target);
    }
    return target;
  }

  #targetOf(queue: Queue): Target {
    const known = this.#queues.of(queue);
    if (known.queue?.rules === queue.rules) return known;
    // A policy has changed its rules. The same destination keeps the order of its messages.
    return this.#queues.set(queue, { ...this.#newTarget(queue), destination: known.destination });
  }

  #newTarget(queue: Queue): Target {
    const { gateway, store } = this.#options;
    const { storage, rules } = queue;
    if (rules.deadLetterExchange !== undefined) this.#options.expectLetters();
    const measure = () =>
      (rules.overflow === "drop-head"
        ? store.trim(queue, gateway.node.signal)
        : store.measure(queue, gateway.node.signal)
      )
        // The store has retried, so the queue is gone or cannot be read. Its messages are not held up.
        .catch((error) => {
          if (error instanceof ExchangeError || gateway.node.signal.aborted) return { count: 0, bytes: 0 };
          throw error;
        });
    const limit =
      (rules.maxLength ?? rules.maxLengthBytes) === undefined ? undefined : new LengthLimit(this, rules, measure);
    if (storage.kind !== "topic") return { ...this.#commonTarget(sharedTopic, commonTopicConfig), queue, limit };
    const topicId = queue.topicId as TopicId | undefined;
    const ensure = () => this.#awaitTopic(queue, storage.topic);
    return { destination: gateway.publisher.destination(storage.topic, ensure, topicId), ensure, queue, limit };
  }

  /**
   * Waits for a queue's topic to appear in the metadata. Only a declaration creates it, so that a late message
   * cannot bring a deleted topic back.
   */
  async #awaitTopic(queue: Queue, name: string): Promise<KnownTopic> {
    const { gateway, topology } = this.#options;
    await gateway.node.client();
    for (let waitedMs = 0; waitedMs < unknownTopicMs && topology.queueById(queue.id); waitedMs += pollMs) {
      const topic = gateway.topicOf(name);
      if (topic !== undefined && topic.topicId === (queue.topicId ?? topic.topicId)) return topic;
      await sleep(this.clock, pollMs, gateway.node.signal);
    }
    throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `the topic ${name} of queue '${queue.name}' does not exist`);
  }
}

/**
 * Computes when a message expires in a queue.
 * @param arrivalMs when the message is due in the queue.
 */
function expiryOf({ properties }: Message, arrivalMs: number, ttlMs: number): number | undefined {
  const expiresAtMs = Math.min(arrivalMs + ttlMs, properties.expiresAtMs ?? Infinity);
  return expiresAtMs === Infinity ? undefined : expiresAtMs;
}
