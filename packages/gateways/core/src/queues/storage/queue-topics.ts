// Creates, adopts, finds, changes and deletes the topics of the queues of all protocols. Each step is safe to repeat.

import { joinTopic } from "@varve/api";
import type { TopicId, TopicSpec } from "@varve/client";
import { ClusterError, type ProtocolName } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { gatewayNodePrincipal, type Principal } from "@varve/security";
import type { ClientLease } from "../../client-pool.ts";
import type { TopicRef } from "../../named-queues/contract.ts";
import type { NodeClient } from "../../node-client.ts";
import type { KnownTopic } from "../../options.ts";
import type { BusTopics } from "../../publishing/bus-topics.ts";
import { type Departure, TopicClaims, type TopicClaimsOptions } from "./topic-claims.ts";

type TopicConfig = NonNullable<TopicSpec["config"]>;

export interface QueueTopicsOptions extends TopicClaimsOptions {
  readonly node: NodeClient;
  readonly busTopics: BusTopics;
  acquire(principal: Principal, signal: AbortSignal): Promise<ClientLease>;
}

export interface JoinedTopic {
  readonly topicId: TopicId;
  /** This call has created it. */
  readonly isNew: boolean;
  /** It has outlived the queue that created it. A new queue starts at its end, or deleted messages would return. */
  readonly isInherited: boolean;
}

/** A compacted topic rejects messages without a key, and drops the earlier ones of a key. */
export function isAdoptable({ config }: KnownTopic): boolean {
  return !config["cleanup.policy"].includes("compact");
}

export class QueueTopics {
  readonly #options: QueueTopicsOptions;
  readonly #claims: TopicClaims;
  /** May change and delete topics, unlike the node's usual client. */
  readonly #principal: Principal;

  constructor(options: QueueTopicsOptions, protocol: ProtocolName) {
    this.#principal = gatewayNodePrincipal(protocol);
    this.#options = options;
    this.#claims = new TopicClaims(options);
  }

  /** From this node's metadata, which may not have a new topic yet. */
  known({ topic, topicId }: TopicRef): KnownTopic | undefined {
    const known = this.#options.topicOf(topic);
    return known?.topicId === topicId ? known : undefined;
  }

  /** Undefined only if the topic was deleted. */
  async find(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic | undefined> {
    if (this.known(ref) === undefined) await this.#options.cluster.catchUp(signal);
    return this.known(ref);
  }

  /** The node's client is then connected. @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION */
  async require(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic> {
    const { node } = this.#options;
    if (node.connected === undefined) await untilAborted(node.client(), signal);
    const known = this.known(ref) ?? (await this.find(ref, signal));
    if (known === undefined) throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${ref.topic} was deleted`);
    return known;
  }

  /** Whether a queue can adopt the topic, or create it. Two topics cannot differ in `.` and `_` only. */
  isUsable(topic: string): boolean {
    const known = this.#options.topicOf(topic);
    return known === undefined ? !this.#options.cluster.collides(topic) : isAdoptable(known);
  }

  /** Creates the topic or adopts it. The queue's registry must already have its `topicClaimKey`. */
  async ensure(topic: string, config: TopicConfig, signal: AbortSignal, partitions = 1): Promise<JoinedTopic> {
    for (;;) {
      const ensured = this.#options.busTopics.ensureCurrent(topic, config, signal, partitions);
      const { topicId, isNew } = await untilAborted(ensured, signal);
      const joined = isNew ? { topicId, isNew, isInherited: false } : await this.adopt({ topic, topicId }, signal);
      if (joined !== undefined) return joined;
    }
  }

  /** As `ensure`, but never creates a topic. @returns undefined if it was deleted. */
  async adopt(ref: TopicRef, signal: AbortSignal): Promise<JoinedTopic | undefined> {
    const { topicId } = ref;
    const state = await joinTopic(this.#options.cluster.catalog, topicId, signal);
    if (state === "deleting") await this.#delete(topicId, signal);
    await this.#options.cluster.catchUp(signal);
    return this.known(ref) && { topicId, isNew: false, isInherited: state !== undefined };
  }

  /** The topic's id if an unfinished creation has made it: it has these settings, and has never had a record. */
  async leftoverOf(topic: string, config: TopicConfig, signal: AbortSignal): Promise<TopicId | undefined> {
    await this.#options.cluster.catchUp(signal);
    const known = this.#options.topicOf(topic);
    const settings = new Map(Object.entries(known?.config ?? {}));
    const differs = ([key, value]: [string, unknown]) => String(settings.get(key)) !== String(value);
    if (known === undefined || Object.entries(config).some(differs)) return undefined;
    const { topicId } = known;
    const { admin, raw } = await this.#options.node.client();
    await raw.jobs.awaitTopic(topic, { topicId, exists: () => this.known({ topic, topicId }) !== undefined }, signal);
    const ends = await admin.listOffsets(topic, "latest", { isolation: "read-uncommitted", signal });
    return ends.every(({ offset }) => offset === 0) ? topicId : undefined;
  }

  /** @param validateOnly throws what the change would, without making it. */
  async alter(ref: TopicRef, set: TopicConfig, signal: AbortSignal, validateOnly = false): Promise<void> {
    await this.#options.cluster.catchUp(signal);
    if (this.known(ref) === undefined) return;
    using lease = await this.#options.acquire(this.#principal, signal);
    await lease.varve.admin.alterConfigs(ref.topic, { set }, { validateOnly, signal });
  }

  /** Deletes a deleted queue's topic, if a queue has created it and no other uses it. @returns whether it did. */
  async release(departure: Departure, signal: AbortSignal): Promise<boolean> {
    await this.#options.cluster.catchUp(signal);
    if (!(await this.#claims.leave(departure, signal))) return false;
    await this.#delete(departure.topicId, signal);
    return true;
  }

  /** By id, so that a request that arrives late cannot hit a successor. */
  async #delete(topicId: TopicId, signal: AbortSignal): Promise<void> {
    using lease = await this.#options.acquire(this.#principal, signal);
    await lease.varve.raw.deleteTopic(topicId, signal);
    await this.#claims.deleted(topicId, signal);
  }
}
