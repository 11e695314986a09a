// Decides whether a topic goes with a deleted queue. It does if a queue created it and no other queue uses it.
//
// A departing queue writes the topic's claim, looks for other queues, and then marks the claim as "deleting" if it is
// unchanged. A new queue stores itself first and then rewrites the claim (`joinTopic`). So one always sees the other.

import { decodeTopicClaim, encodeTopicClaim, exchangesTable, type TopicClaim, topicClaimsTable } from "@varve/api";
import type { TopicId } from "@varve/client";
import type { GatewayOptions } from "../../options.ts";
import type { Routes } from "../../subjects/routes.ts";
import { type TopicRef, topicClaimKey } from "../../topic-names.ts";

/**
 * A check that is run during the cleanup of a deleted queue. It rejects if the queue's stored
 * definition has changed, since a new queue may then have taken its name.
 */
export type Confirm = () => Promise<void>;

/**
 * A queue that is being deleted, and so stops using its topic. The queue's stored definition is
 * removed only after this cleanup.
 */
export interface Departure extends TopicRef {
  /** The name of the table, in the cluster's key-value store, in which the deleted queue is registered. */
  readonly table: string;
  /** The deleted queue's own share group, which does not count as a remaining user of the topic. */
  readonly groupId: string | undefined;
  readonly isCreator: boolean;
  readonly confirm: Confirm;
}

export interface TopicClaimsOptions extends Pick<GatewayOptions, "ports" | "cluster" | "topicOf" | "catalog"> {
  readonly routes: Routes;
}

/**
 * The tables in which the AMQP, SQS, SNS and Pub/Sub gateways record the topics that they use. They are
 * checked before a topic is deleted with its queue.
 */
const registryTables = [exchangesTable.name, "sqs.queues", "sns.topics", "pubsub.topics"];
/** How long a deleted topic stays marked as "deleting", so that nodes with stale metadata do not adopt it. */
const deletedClaimMs = 600_000;

/**
 * Finds the other gateways that still use a topic. Each gateway records its topics in a table of the
 * cluster's key-value store. Those are read because some users of a topic, such as a Pub/Sub topic,
 * have no share group by which they could be found.
 * @returns the names of the tables that list the topic, except the caller's own `table`.
 */
export async function otherRegistriesOn(
  { catalog }: GatewayOptions["cluster"],
  { topic, table }: Pick<Departure, "topic" | "table">,
  signal: AbortSignal,
): Promise<string[]> {
  const others = registryTables.filter((name) => name !== table);
  // A read ignores a table's limits.
  const read = (name: string) => catalog.get({ ...topicClaimsTable, name }, topicClaimKey(topic), signal);
  const rows = await Promise.all(others.map(read));
  return others.filter((_, at) => rows[at] !== undefined);
}

/**
 * Decides and stores what becomes of a topic after the queue that created it is deleted:
 * - "shared": other gateway queues may still use it;
 * - "kept": no gateway queue uses it, but another share group or a gateway's route does;
 * - "deleting": nothing uses it.
 *
 * The decision is a compare-and-set, so a queue that starts using the topic meanwhile does not lose
 * it.
 */
export class TopicClaims {
  readonly #options: TopicClaimsOptions;

  constructor(options: TopicClaimsOptions) {
    this.#options = options;
  }

  /**
   * Records that a deleted queue no longer uses its topic. Safe to repeat.
   * @returns whether the caller must delete the topic, and then call `deleted`.
   */
  async leave(departure: Departure, signal: AbortSignal): Promise<boolean> {
    const { ports, cluster } = this.#options;
    const { topic, topicId, table, isCreator, confirm } = departure;
    for (;;) {
      const entry = await cluster.catalog.get(topicClaimsTable, topicId, signal);
      if (entry === undefined && !isCreator) return false;
      const claim: TopicClaim = entry ? decodeTopicClaim(entry) : { state: "shared", left: [] };
      if (claim.state !== "shared") return claim.state === "deleting";
      await confirm();
      const left = [...new Set([...claim.left, table])];
      const version = await this.#store(topicId, { state: "shared", left }, entry?.version ?? 0, signal);
      if (version === undefined) continue;
      const [tables, groups] = await Promise.all([
        otherRegistriesOn(cluster, departure, signal),
        this.#groupsOn(departure, signal),
      ]);
      await confirm();
      const isUsed =
        groups.length > 0 || tables.some((name) => !left.includes(name)) || this.#options.routes.hasTopic(topic);
      const state = !isUsed ? "deleting" : tables.length === 0 ? "kept" : "shared";
      if (state !== "shared" && (await this.#store(topicId, { state, left }, version, signal)) === undefined) continue;
      if (!isUsed) return true;
      ports.logger.info("keeping a deleted queue's topic, which is in use", { topic, queues: groups.join(", ") });
      await this.#prune(signal);
      return false;
    }
  }

  /**
   * Records that a queue's topic has been deleted, so that nodes with stale metadata do not use it for
   * a new queue. The record expires after `deletedClaimMs`.
   */
  async deleted(topicId: TopicId, signal: AbortSignal): Promise<void> {
    const expiresAtMs = Math.ceil(this.#options.ports.clock.wallMs()) + deletedClaimMs;
    await this.#store(topicId, { state: "deleting", left: [] }, undefined, signal, expiresAtMs);
  }

  async #groupsOn({ topicId, groupId }: Departure, signal: AbortSignal): Promise<string[]> {
    return (await this.#options.cluster.groupsOn(topicId, signal)).filter((other) => other !== groupId);
  }

  /**
   * Stores, for all nodes to see, whether a deleted queue's topic is still in use or is being deleted.
   * @returns the stored value's new version, or undefined if `ifVersion` did not match.
   */
  async #store(
    key: TopicId,
    claim: TopicClaim,
    ifVersion: number | undefined,
    signal: AbortSignal,
    expiresAtMs?: number,
  ): Promise<number | undefined> {
    const { cluster } = this.#options;
    const change = { kind: "put", key, value: encodeTopicClaim(claim), ifVersion, expiresAtMs } as const;
    const result = await cluster.catalog.write(topicClaimsTable, [change], signal);
    return result.kind === "written" ? result.version : undefined;
  }

  /** Finds the topics that an operator has deleted, and lets the stored records of their use by queues expire. */
  async #prune(signal: AbortSignal): Promise<void> {
    const { cluster, catalog, topicOf } = this.#options;
    for (let after: string | undefined, more = true; more;) {
      const page = await cluster.catalog.list(topicClaimsTable, { after }, signal);
      await cluster.catchUp(signal);
      const live = new Set<string | undefined>([...catalog().topicIds.keys()].map((name) => topicOf(name)?.topicId));
      for (const { key, expiresAtMs } of page.entries)
        if (expiresAtMs === undefined && !live.has(key)) await this.deleted(key as TopicId, signal);
      after = page.entries.at(-1)?.key;
      more = page.more;
    }
  }
}
