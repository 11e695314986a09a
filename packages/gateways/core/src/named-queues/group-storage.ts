// Creates, configures and deletes the share groups of entries. Each step is safe to repeat.
//
// A request of a stalled node may arrive after a successor has taken the group's id. So a group changes only
// if it still has the `share.owner` that was read, and an owner other than the entry's is read before `confirm`.

import type { RawJobs, TopicId } from "@varve/client";
import { ClusterError, hasOwnQueueSettings, queueConfigTable } from "@varve/model";
import { hasCode } from "../error-codes.ts";
import type { Confirm } from "../queues/storage/topic-claims.ts";
import type { GroupSettings, TopicRef } from "./contract.ts";
import { type NamedHost, ownerOf, pinOf } from "./host.ts";
import { namedLocksMax } from "./limits.ts";
import type { StoredEntry } from "./stored-entry.ts";

export interface GroupUse {
  readonly hasSettings: boolean;
  /** Those that it has read. */
  readonly topics: readonly TopicRef[];
}

const baseSettings: GroupSettings = {
  "share.delivery.count.limit": "-1",
  "share.lock.expiry": "count",
  "share.partition.max.record.locks": String(namedLocksMax),
  "share.retry.backoff.ms": "0",
  "errors.deadletterqueue.topic.name": "",
};
/** Set by operators, and kept through a change of the entry. */
const operatorKeys = ["share.paused", "share.rate.limit.jobs", "share.rate.limit.interval.ms"];
const allKeys = Object.keys(queueConfigTable);
const claimAttemptsMax = 5;

export class GroupStorage {
  readonly #host: NamedHost;

  constructor(host: NamedHost) {
    this.#host = host;
  }

  settingsOf(entry: StoredEntry): ReadonlyMap<string, string> {
    return new Map(
      Object.entries({ ...baseSettings, ...entry.group!.settings, "share.owner": ownerOf(this.#host, entry) }),
    );
  }

  /** Replaces whatever an earlier entry left, and fixes the start. */
  async create(entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<void> {
    const jobs = await this.#jobs();
    for (let attempt = 1; ; attempt += 1) {
      try {
        await this.#claim(jobs, entry, confirm, signal);
        return await this.#start(jobs, entry, signal);
      } catch (error) {
        // Another node has changed the owner meanwhile.
        if (!hasCode(error, "GROUP_ID_NOT_FOUND") || attempt === claimAttemptsMax) throw error;
      }
    }
  }

  /** Applies the entry's settings. A group that an operator has deleted comes back. */
  async alter(entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<void> {
    const jobs = await this.#jobs();
    await this.restore(entry, confirm, signal);
    const unset = allKeys.filter((key) => !operatorKeys.includes(key));
    await jobs.configureIfOwner(entry.group!.id, ownerOf(this.#host, entry), this.settingsOf(entry), signal, unset);
  }

  /** Creates the group again if an operator has deleted it, or an SDK worker has since created it with other settings. */
  async restore(entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<void> {
    const { id } = entry.group!;
    const { admin, raw } = await this.#host.gateway.node.client();
    const owner = (await admin.queues.config(id, { signal }))["share.owner"] ?? "";
    if (owner === ownerOf(this.#host, entry)) return;
    await confirm();
    await this.#takeOver(raw.jobs, entry, owner, signal);
    if (this.#host.gateway.topicOf(entry.topic)?.topicId === entry.topicId) await this.#start(raw.jobs, entry, signal);
  }

  /** @returns false if its workers keep the group from being deleted. */
  async delete(entry: StoredEntry, signal: AbortSignal): Promise<boolean> {
    const { id } = entry.group!;
    const owner = ownerOf(this.#host, entry);
    const jobs = await this.#jobs();
    try {
      await jobs.deleteIfOwner(id, owner, signal);
    } catch (error) {
      ignoreAbsentOrInUse(error);
      if (hasCode(error, "GROUP_ID_NOT_FOUND")) return true;
      // The name must not wait for the group's workers to leave, nor the topic's retention for its jobs.
      const released = new Map([["share.retention.strict", "true"]]);
      await jobs.configureIfOwner(id, owner, released, signal).catch(ignoreAbsentOrInUse);
      return false;
    }
    return true;
  }

  /** Deletes the group if it has no workers, and either the settings of the deleted entry or none. */
  async deleteLeftover(groupId: string, signal: AbortSignal, deleted: Pick<StoredEntry, "id">): Promise<void> {
    const { admin, raw } = await this.#host.gateway.node.client();
    const config = await admin.queues.config(groupId, { signal });
    const owner = config["share.owner"] ?? "";
    if (hasOwnQueueSettings(Object.keys(config)) && owner !== ownerOf(this.#host, deleted)) return;
    await raw.jobs.deleteIfOwner(groupId, owner, signal).catch(ignoreAbsentOrInUse);
  }

  /** Deletes the state that the entry's group has in another topic, unless the group has workers. */
  async dropTopic(entry: StoredEntry, topicId: TopicId, signal: AbortSignal): Promise<void> {
    const jobs = await this.#jobs();
    await jobs.deleteIfOwner(entry.group!.id, ownerOf(this.#host, entry), signal, [topicId]).catch(ignoreAbsentOrInUse);
  }

  async useOf(groupId: string, signal: AbortSignal): Promise<GroupUse> {
    const { config = {}, partitions = [] } = (await this.#describe(groupId, signal)) ?? {};
    const topics = [...new Map(partitions.map(({ topic, topicId }) => [topicId, { topic, topicId }])).values()];
    return { hasSettings: hasOwnQueueSettings(Object.keys(config)), topics };
  }

  async #describe(groupId: string, signal: AbortSignal) {
    return (await this.#jobs()).describe(groupId, signal).catch((error): undefined => {
      if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
    });
  }

  async #claim(jobs: RawJobs, entry: StoredEntry, confirm: Confirm, signal: AbortSignal): Promise<void> {
    const { id } = entry.group!;
    const found = await this.#describe(id, signal);
    const owner = found?.config["share.owner"] ?? "";
    if (owner === ownerOf(this.#host, entry)) return;
    if (found === undefined) return this.#takeOver(jobs, entry, "", signal);
    if (hasOwnQueueSettings(Object.keys(found.config)) && !owner.startsWith(`${this.#host.protocol}:`))
      throw foreignGroupError(id);
    await confirm();
    // Its workers keep it from being deleted, but it has no jobs that the new entry could inherit.
    const isUnread = entry.origin === "created" || found.partitions.every(({ topicId }) => topicId !== entry.topicId);
    if (found.members.length > 0 && isUnread) return this.#takeOver(jobs, entry, owner, signal);
    await jobs.deleteIfOwner(id, owner, signal);
    await this.#takeOver(jobs, entry, "", signal);
  }

  async #takeOver(jobs: RawJobs, entry: StoredEntry, owner: string, signal: AbortSignal): Promise<void> {
    const { id } = entry.group!;
    // A conditional change cannot create the group. An empty one can, and harms no successor.
    if (owner === "") await jobs.configureIfOwner(id, undefined, new Map(), signal);
    await jobs.configureIfOwner(id, owner, this.settingsOf(entry), signal, allKeys);
  }

  /** A start that is fixed stays as it is. */
  async #start(jobs: RawJobs, entry: StoredEntry, signal: AbortSignal): Promise<void> {
    const { topic, topicId, group } = entry;
    await jobs.awaitTopic(topic, pinOf(this.#host, { topic, topicId: topicId! }), signal);
    await jobs.start(group!.id, topic, { from: group!.from, ifOwner: ownerOf(this.#host, entry), signal });
  }

  async #jobs(): Promise<RawJobs> {
    return (await this.#host.gateway.node.client()).raw.jobs;
  }
}

export function foreignGroupError(groupId: string): ClusterError {
  return new ClusterError("POLICY_VIOLATION", `the Varve queue ${groupId} exists, and belongs to an application`);
}

function ignoreAbsentOrInUse(error: unknown): void {
  if (!hasCode(error, "GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP")) throw error;
}
