// Creates, finds, changes and deletes the topics of entries. Each step is safe to repeat.

import type { TopicId } from "@varve/client";
import { ClusterError } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { gatewayNodePrincipal } from "@varve/security";
import type { KnownTopic } from "../options.ts";
import { unifiedTopicName } from "../topic-names.ts";
import type { NewTopic, TopicRef } from "./contract.ts";
import { type NamedHost, pinOf } from "./host.ts";
import type { StoredEntry } from "./stored-entry.ts";

/** Resolves if the entry is still as its reconciler has read it, and so has no successor. */
export type Confirm = () => Promise<void>;

export class TopicStorage {
  readonly #host: NamedHost;

  constructor(host: NamedHost) {
    this.#host = host;
  }

  /** From this node's metadata, which may not have a new topic yet. */
  known({ topic, topicId }: TopicRef): KnownTopic | undefined {
    const known = this.#host.gateway.topicOf(topic);
    return known?.topicId === topicId ? known : undefined;
  }

  /** Undefined only if the topic was deleted. */
  async find(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic | undefined> {
    if (this.known(ref) === undefined) await this.#host.cluster.catchUp(signal);
    return this.known(ref);
  }

  /** The node's client is then connected. @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION */
  async require(ref: TopicRef, signal: AbortSignal): Promise<KnownTopic> {
    const { node } = this.#host.gateway;
    if (node.connected === undefined) await untilAborted(node.client(), signal);
    const known = this.known(ref) ?? (await this.find(ref, signal));
    if (known === undefined) throw deletedTopicError(ref);
    return known;
  }

  /** Whether the name differs from an existing topic's only in `.` and `_`. */
  collides(name: string): boolean {
    if (!/[._]/.test(name) || this.#host.gateway.topicOf(name) !== undefined) return false;
    const unified = unifiedTopicName(name);
    for (const other of this.#host.topicNames())
      if (other.length === name.length && unifiedTopicName(other) === unified) return true;
    return false;
  }

  /** @returns the entry with its topic's id, and with the origin that turned out to be true. */
  async create<Attributes>(entry: StoredEntry<Attributes>, signal: AbortSignal): Promise<StoredEntry<Attributes>> {
    const { topic, topicId, newTopic } = entry;
    if (topicId !== undefined) {
      await this.require({ topic, topicId }, signal);
      return entry;
    }
    const { busTopics } = this.#host.gateway;
    const ensured = await untilAborted(
      busTopics.ensureCurrent(topic, configOf(newTopic!), signal, newTopic!.partitions),
      signal,
    );
    const isOwn = ensured.isNew === true || (await this.#isLeftover(entry, ensured, signal));
    return { ...entry, topicId: ensured.topicId, origin: isOwn ? "created" : "adopted" };
  }

  /** @param validateOnly throws what the change would, without making it. */
  async alter(
    { topic, topicId, pendingConfig }: StoredEntry,
    signal: AbortSignal,
    validateOnly = false,
  ): Promise<void> {
    if (pendingConfig === undefined) return;
    await this.#host.cluster.catchUp(signal);
    if (this.known({ topic, topicId: topicId! }) === undefined) return;
    using lease = await this.#acquire(signal);
    await lease.varve.admin.alterConfigs(topic, { set: pendingConfig }, { validateOnly, signal });
  }

  /** By id, so that a request that arrives late cannot hit a successor. */
  async delete(entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<void> {
    if (entry.origin !== "created") return;
    const topicId = entry.topicId ?? (await this.#leftoverId(entry, confirm, signal));
    if (topicId === undefined) return;
    using lease = await this.#acquire(signal);
    await lease.varve.raw.deleteTopic(topicId, signal);
  }

  async #leftoverId(entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<TopicId | undefined> {
    await this.#host.cluster.catchUp(signal);
    const known = this.#host.gateway.topicOf(entry.topic);
    if (known === undefined || !(await this.#isLeftover(entry, known, signal))) return undefined;
    await confirm();
    return known.topicId;
  }

  /** Whether an unfinished creation has made the topic: it was missing, has our settings and never had a record. */
  async #isLeftover({ topic, origin, newTopic }: StoredEntry, known: KnownTopic, signal: AbortSignal) {
    const settings = new Map(Object.entries(known.config));
    const differs = ([key, value]: [string, unknown]) => String(settings.get(key)) !== String(value);
    if (origin !== "created" || Object.entries(configOf(newTopic!)).some(differs)) return false;
    const { admin, raw } = await this.#host.gateway.node.client();
    await raw.jobs.awaitTopic(topic, pinOf(this.#host, { topic, topicId: known.topicId }), signal);
    const ends = await admin.listOffsets(topic, "latest", { isolation: "read-uncommitted", signal });
    return ends.every(({ offset }) => offset === 0);
  }

  /** The node's usual client may neither change nor delete a topic. */
  #acquire(signal: AbortSignal) {
    return this.#host.gateway.acquire(gatewayNodePrincipal(this.#host.protocol), signal);
  }
}

function deletedTopicError({ topic }: Pick<TopicRef, "topic">): ClusterError {
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} was deleted`);
}

/** Whatever the cluster's defaults are, it takes records without a key. */
function configOf({ config }: Pick<NewTopic, "config">): NewTopic["config"] {
  return { "cleanup.policy": "delete", ...config };
}
