// Creates, adopts, finds, changes and deletes the topics of the queues of all protocols. Each step is safe to repeat.

import { joinTopic } from "@varve/api";
import type { TopicId, TopicSpec } from "@varve/client";
import { ClusterError, type ProtocolName } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { gatewayNodePrincipal, type Principal } from "@varve/security";
import type { ClientLease } from "../../client-pool.ts";
import type { NodeClient } from "../../node-client.ts";
import type { KnownTopic } from "../../options.ts";
import type { BusTopics } from "../../publishing/bus-topics.ts";
import type { TopicRef } from "../../topic-names.ts";
import { type Departure, TopicClaims, type TopicClaimsOptions } from "./topic-claims.ts";

type TopicConfig = NonNullable<TopicSpec["config"]>;

export interface QueueTopicsOptions extends TopicClaimsOptions {
  readonly node: NodeClient;
  readonly busTopics: BusTopics;
  acquire(principal: Principal, signal: AbortSignal): Promise<ClientLease>;
}

export interface JoinedTopic {
  readonly topicId: TopicId;
  /** Whether this call has created the topic. */
  readonly isNew: boolean;
  /**
   * Whether the topic has outlived the queue that created it. A new queue then starts at the topic's end, or
   * the deleted queue's messages would return.
   */
  readonly isInherited: boolean;
}

/**
 * Whether a queue can use this existing topic. A compacted topic is unfit: it rejects messages without a key,
 * and drops a key's earlier messages.
 */
export function isAdoptable({ config }: KnownTopic): boolean {
  return !config["cleanup.policy"].includes("compact");
}

export class QueueTopics {
  readonly #options: QueueTopicsOptions;
  readonly #claims: TopicClaims;
  /** The internal principal that may change and delete topics, unlike the node's usual client. */
  readonly #principal: Principal;

  constructor(options: QueueTopicsOptions, protocol: ProtocolName) {
    this.#principal = gatewayNodePrincipal(protocol);
    this.#options = options;
    this.#claims = new TopicClaims(options);
  }

  /** Looks up the topic with this name and id in the node's metadata, which may not have a new topic yet. */
  known({ topic, topicId }: TopicRef): KnownTopic | undefined {
    const known = this.#options.topicOf(topic);
    return known?.topicId === topicId ? known : undefined;
  }

  /**
   * Looks up a topic, and catches up with the cluster's metadata after a miss. Undefined only if the topic was
   * deleted.
   */
  async find(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic | undefined> {
    if (this.known(ref) === undefined) await this.#options.cluster.catchUp(signal);
    return this.known(ref);
  }

  /**
   * Looks up a topic that must exist, and connects the node's internal client.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION if the topic was deleted.
   */
  async require(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic> {
    const { node } = this.#options;
    if (node.connected === undefined) await untilAborted(node.client(), signal);
    const known = this.known(ref) ?? (await this.find(ref, signal));
    if (known === undefined) throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${ref.topic} was deleted`);
    return known;
  }

  /**
   * Whether a new queue can store its messages under this topic name. An existing topic must not be
   * compacted, and a new name must not collide with a topic that differs only in `.` and `_`.
   */
  isUsable(topic: string): boolean {
    const known = this.#options.topicOf(topic);
    return known === undefined ? !this.#options.cluster.collides(topic) : isAdoptable(known);
  }

  /**
   * Creates a queue's topic, or uses the existing topic of that name. Before the call, store the key
   * that marks the topic as in use (`topicClaimKey`). Otherwise the deletion of another queue on the
   * same topic could take the topic for unused, and delete it.
   */
  async ensure(topic: string, config: TopicConfig, signal: AbortSignal, partitions = 1): Promise<JoinedTopic> {
    for (;;) {
      const ensured = this.#options.busTopics.ensureCurrent(topic, config, signal, partitions);
      const { topicId, isNew } = await untilAborted(ensured, signal);
      const joined = isNew ? { topicId, isNew, isInherited: false } : await this.adopt({ topic, topicId }, signal);
      if (joined !== undefined) return joined;
    }
  }

  /**
   * Registers a queue's use of an existing topic.
   * @returns undefined if the topic was deleted.
   */
  async adopt(ref: TopicRef, signal: AbortSignal): Promise<JoinedTopic | undefined> {
    const { topicId } = ref;
    const state = await joinTopic(this.#options.cluster.catalog, topicId, signal);
    if (state === "deleting") await this.#delete(topicId, signal);
    await this.#options.cluster.catchUp(signal);
    return this.known(ref) && { topicId, isNew: false, isInherited: state !== undefined };
  }

  /**
   * Returns the topic's id if the topic looks left over from an interrupted queue creation: it has these
   * settings, and has never had a record.
   */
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

  /**
   * Changes a topic's settings, unless the topic was deleted.
   * @param validateOnly throws what the change would, without making it.
   */
  async alter(ref: TopicRef, set: TopicConfig, signal: AbortSignal, validateOnly = false): Promise<void> {
    await this.#options.cluster.catchUp(signal);
    if (this.known(ref) === undefined) return;
    using lease = await this.#options.acquire(this.#principal, signal);
    await lease.varve.admin.alterConfigs(ref.topic, { set }, { validateOnly, signal });
  }

  /**
   * Deletes a deleted queue's topic, if a queue has created the topic and no other queue uses it.
   * @returns whether the topic was deleted.
   */
  async release(departure: Departure, signal: AbortSignal): Promise<boolean> {
    await this.#options.cluster.catchUp(signal);
    if (!(await this.#claims.leave(departure, signal))) return false;
    await this.#delete(departure.topicId, signal);
    return true;
  }

  /** Deletes a topic by id, so that a late request cannot delete a newer topic of the same name. */
  async #delete(topicId: TopicId, signal: AbortSignal): Promise<void> {
    using lease = await this.#options.acquire(this.#principal, signal);
    await lease.varve.raw.deleteTopic(topicId, signal);
    await this.#claims.deleted(topicId, signal);
  }
}
