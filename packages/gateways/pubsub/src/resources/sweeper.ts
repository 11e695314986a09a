// Drops expired messages and snapshots, and finishes the deletion of topics. Every node does, since a
// repeat is harmless.

import type { Named, NamedRegistry } from "@varve/gateway";
import { failureOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import { gatewayNodePrincipal } from "@varve/security";
import { StatusError } from "../errors.ts";
import { type Registries, type Subscription, unchecked } from "./registries.ts";
import type { Snapshots } from "./snapshots.ts";
import type { Topics } from "./topics.ts";

const sweepMs = 60_000;
/**
 * How many times per retention period a subscription is checked for expired messages. It is checked at most once
 * per round of the periodic cleanup.
 */
const checksPerRetention = 100;
const purgeRetryMs = 3_600_000;

export class Sweeper {
  readonly #registries: Registries;
  readonly #topics: Topics;
  readonly #snapshots: Snapshots;
  readonly #signal: AbortSignal;
  /** The monotonic time of each resource's next check. A change replaces the resource's object, and so makes it due. */
  readonly #nextCheckMs = new WeakMap<Named<unknown>, number>();

  constructor(registries: Registries, topics: Topics, snapshots: Snapshots, signal: AbortSignal) {
    this.#registries = registries;
    this.#topics = topics;
    this.#snapshots = snapshots;
    this.#signal = signal;
  }

  /** Periodically cleans up expired messages and resources. Resolves once the signal aborts. */
  async run(): Promise<void> {
    const { clock } = this.#registries.gateway.ports;
    using topics = copyOf(this.#registries.topics);
    using subscriptions = copyOf(this.#registries.subscriptions);
    using snapshots = copyOf(this.#registries.snapshots);
    while (!this.#signal.aborted) {
      await sleep(clock, sweepMs, this.#signal).catch(() => {});
      for (const snapshot of snapshots.values()) {
        if (snapshot.attributes.expiresAtMs <= clock.wallMs())
          await this.#check(snapshot, 0, () => this.#expireSnapshot(snapshot.name));
      }
      for (const subscription of subscriptions.values()) {
        const { topicName, retentionMs } = subscription.attributes;
        const keptMs = Math.max(retentionMs, topics.get(topicName)?.attributes.retentionMs ?? 0);
        if (mayExpire(subscription, clock.wallMs()))
          await this.#check(subscription, keptMs / checksPerRetention, () => this.#expireMessages(subscription.name));
      }
      // The node that deleted the last reader may have died before it deleted the log.
      for (const topic of topics.values()) {
        if (topic.attributes.deletedBy !== undefined)
          await this.#check(topic, purgeRetryMs, () => this.#topics.purge(topic.name, this.#signal));
      }
    }
  }

  /**
   * Runs a cleanup `task` for a resource, at most once in `intervalMs`. After a failure, the next round of the
   * cleanup runs it again.
   */
  async #check(entry: Named<unknown>, intervalMs: number, task: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#registries.gateway.ports;
    const nowMs = clock.monotonicMs();
    if (this.#signal.aborted || nowMs < (this.#nextCheckMs.get(entry) ?? nowMs)) return;
    try {
      await task();
      this.#nextCheckMs.set(entry, nowMs + intervalMs);
    } catch (error) {
      if (this.#signal.aborted || error instanceof StatusError) return;
      logger.warn("Pub/Sub expiry failed; retrying", { name: entry.name, cause: failureOf(error).message });
    }
  }

  async #expireSnapshot(name: string): Promise<void> {
    const { gateway, snapshots } = this.#registries;
    const signal = this.#signal;
    const attributes = (await snapshots.get(name, signal))?.attributes;
    if (attributes !== undefined && attributes.expiresAtMs <= gateway.ports.clock.wallMs())
      await this.#snapshots.delete({ caller: unchecked(attributes.owner), signal }, name);
  }

  /**
   * Drops a subscription's expired messages. As at Google, those are older than both the subscription's and the
   * topic's retention.
   */
  async #expireMessages(name: string): Promise<void> {
    const { gateway, topics, subscriptions } = this.#registries;
    const signal = this.#signal;
    const subscription = await subscriptions.get(name, signal);
    if (subscription === undefined || !subscriptions.hasTopic(subscription)) return;
    const { topic, topicId, groupId, attributes } = subscription;
    // A producer's own timestamps say nothing about how long a record has waited.
    if (gateway.topicOf(topic)?.config["message.timestamp.type"] !== "LogAppendTime") return;
    const topicRetentionMs = (await topics.get(attributes.topicName, signal))?.attributes.retentionMs ?? 0;
    const nowMs = gateway.ports.clock.wallMs();
    const timestamp = Math.max(0, Math.floor(nowMs - Math.max(attributes.retentionMs, topicRetentionMs)));
    const { admin, raw } = await gateway.node.client();
    // Read first: if no record is young enough, only those below this end are known to be old.
    const ends = await admin.listOffsets(topic, "latest", { signal });
    const firstKept = await admin.listOffsets(topic, { timestamp }, { signal });
    const starts = await subscriptions.startOffsets(unchecked(gatewayNodePrincipal("pubsub")), subscription, signal);
    for (const [partition, end] of ends.entries()) {
      const before = firstKept[partition]?.offset ?? end.offset;
      if (before === undefined || before <= (starts[partition] ?? 0)) continue;
      const current = await subscriptions.get(name, signal);
      const isUnchanged = current?.id === subscription.id && current.updatedAtMs === subscription.updatedAtMs;
      if (!isUnchanged || !mayExpire(current, nowMs)) return;
      await raw.jobs.purgeBefore(groupId!, { topic, topicId, partition }, before, signal);
      gateway.ports.logger.warn("unacked Pub/Sub messages expired", { subscription: name, partition, before });
    }
  }
}

/**
 * Whether any of a subscription's messages can have expired. A seek gives those that it brings back a full period,
 * whatever their age.
 */
function mayExpire({ createdAtMs, attributes }: Subscription, nowMs: number): boolean {
  return nowMs - (attributes.soughtAtMs ?? createdAtMs) >= attributes.retentionMs;
}

/**
 * Returns a map of the registry's topics, subscriptions or snapshots by name, which is kept current until it is
 * disposed.
 */
function copyOf<Attributes>(registry: NamedRegistry<Attributes>): ReadonlyMap<string, Named<Attributes>> & Disposable {
  const entries = new Map<string, Named<Attributes>>();
  const watch = registry.watch((name, entry) => void (entry ? entries.set(name, entry) : entries.delete(name)));
  return Object.assign(entries, { [Symbol.dispose]: () => watch[Symbol.dispose]() });
}
