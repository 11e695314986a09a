// Decides whether a topic goes with a deleted queue. It does if a queue created it and no other queue uses it.
//
// A departing queue writes the topic's claim, looks for other queues, and then marks the claim as "deleting" if it is
// unchanged. A new queue stores itself first and then rewrites the claim (`joinTopic`). So one always sees the other.

import { decodeTopicClaim, encodeTopicClaim, exchangesTable, type TopicClaim, topicClaimsTable } from "@varve/api";
import type { TopicId } from "@varve/client";
import { featureLevels } from "@varve/model";
import type { Routes } from "../../bus/routes.ts";
import type { TopicRef } from "../../named-queues/contract.ts";
import type { GatewayOptions } from "../../options.ts";
import { topicClaimKey } from "../../topic-names.ts";

/** Resolves if the queue's entry is still as the caller has read it, and so has no successor. */
export type Confirm = () => Promise<void>;

/** A queue whose entry is marked as deleted, and stays until its storage is removed. */
export interface Departure extends TopicRef {
  /** The name of its registry's table. */
  readonly table: string;
  /** A group that is the queue's own, and so does not keep the topic. */
  readonly groupId: string | undefined;
  readonly isCreator: boolean;
  readonly confirm: Confirm;
}

export interface TopicClaimsOptions extends Pick<GatewayOptions, "ports" | "cluster" | "topicOf" | "catalog"> {
  readonly routes: Routes;
}

/** The registries whose entries create or adopt topics. Each has a `topicClaimKey` for such a topic. */
const registryTables = [exchangesTable.name, "sqs.queues", "sns.topics", "pubsub.topics"];
/** A deleted topic's claim stays this long, for nodes whose metadata still has the topic. */
const deletedClaimMs = 600_000;

/** The other registries that have an entry on the topic. It may have no group, as a Pub/Sub topic. */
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

export class TopicClaims {
  readonly #options: TopicClaimsOptions;

  constructor(options: TopicClaimsOptions) {
    this.#options = options;
  }

  /** Safe to repeat. @returns whether the caller must delete the topic, and then call `deleted`. */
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

  /** Lets the claim of a deleted topic expire. */
  async deleted(topicId: TopicId, signal: AbortSignal): Promise<void> {
    const expiresAtMs = Math.ceil(this.#options.ports.clock.wallMs()) + deletedClaimMs;
    await this.#store(topicId, { state: "deleting", left: [] }, undefined, signal, expiresAtMs);
  }

  async #groupsOn({ topicId, groupId }: Departure, signal: AbortSignal): Promise<string[]> {
    return (await this.#options.cluster.groupsOn(topicId, signal)).filter((other) => other !== groupId);
  }

  /** Stores nothing while older nodes would ignore it. @returns the version, or undefined after a conflict. */
  async #store(
    key: TopicId,
    claim: TopicClaim,
    ifVersion: number | undefined,
    signal: AbortSignal,
    expiresAtMs?: number,
  ): Promise<number | undefined> {
    const { cluster } = this.#options;
    if (cluster.featureLevel() < featureLevels.queueOwners) return 0;
    const change = { kind: "put", key, value: encodeTopicClaim(claim), ifVersion, expiresAtMs } as const;
    const result = await cluster.catalog.write(topicClaimsTable, [change], signal);
    return result.kind === "written" ? result.version : undefined;
  }

  /** Ends the claims of topics that an operator has deleted. */
  async #prune(signal: AbortSignal): Promise<void> {
    const { cluster, catalog, topicOf } = this.#options;
    for (let after: string | undefined, more = true; more; ) {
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
