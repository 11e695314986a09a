// The settings of an entry's share group, and which existing groups an entry may take over.

import { ClusterError, hasCode } from "@varve/model";
import type { GroupSpec } from "../queues/storage/queue-groups.ts";
import { type NamedHost, ownerOf, pinOf } from "./host.ts";
import { namedLocksMax } from "./limits.ts";
import type { GroupSettings } from "./named-entity.ts";
import type { StoredEntry } from "./stored-entry.ts";

type Exists = () => Promise<boolean>;

const baseSettings: GroupSettings = {
  "share.delivery.count.limit": "-1",
  "share.lock.expiry": "count",
  "share.partition.max.record.locks": String(namedLocksMax),
  "share.retry.backoff.ms": "0",
  "errors.deadletterqueue.topic.name": "",
};
/** The share group settings that operators control, and that a client's change of its queue must not reset. */
const operatorKeys = ["share.paused", "share.paused.keys", "share.rate.limit.jobs", "share.rate.limit.interval.ms"];
const claimAttemptsMax = 5;

export function groupSettingsOf(host: NamedHost, entry: StoredEntry): ReadonlyMap<string, string> {
  return new Map(Object.entries({ ...baseSettings, ...entry.group!.settings, "share.owner": ownerOf(host, entry) }));
}

/**
 * Creates a named queue's share group, in place of any that an earlier queue has left.
 * @returns false if the queue has been deleted.
 */
export async function createGroup(
  host: NamedHost,
  entry: StoredEntry,
  exists: Exists,
  signal: AbortSignal,
): Promise<boolean> {
  const groups = host.gateway.queueGroups;
  const spec = specOf(host, entry, exists);
  for (let attempt = 1; ; attempt += 1) {
    const found = await groups.describe(spec.groupId, signal);
    if (found?.hasSettings && !found.owner.startsWith(`${host.protocol}:`)) throw foreignGroupError(spec.groupId);
    // A group with members cannot be deleted. It can be reset if it has no jobs that the new queue would inherit.
    const isUnread = entry.origin === "created" || found?.partitions.every(({ topicId }) => topicId !== entry.topicId);
    const takeover = found === undefined || (found.hasMembers && isUnread) ? "reset" : "replace";
    try {
      return (await groups.open(spec, found, takeover, signal)) !== undefined;
    } catch (error) {
      if (!hasCode(error, "GROUP_ID_NOT_FOUND") || attempt === claimAttemptsMax) throw error;
    }
  }
}

/**
 * Creates the group again if an operator has deleted it, or an SDK worker has since created it with other
 * settings. Its position is lost, so it starts at the topic's first record, and skips no message.
 * @returns false if the queue has been deleted.
 */
export async function restoreGroup(
  host: NamedHost,
  entry: StoredEntry,
  exists: Exists,
  signal: AbortSignal,
): Promise<boolean> {
  const groups = host.gateway.queueGroups;
  const spec = specOf(host, entry, exists);
  const found = await groups.find(spec.groupId, signal);
  if (found.owner === ownerOf(host, entry)) return true;
  if (spec.pin!.exists())
    return (await groups.open({ ...spec, from: "earliest" }, found, "reset", signal)) !== undefined;
  if (!(await exists())) return false;
  await groups.reset(spec.groupId, found.owner, spec.settings, signal);
  return true;
}

/**
 * Applies a named queue's settings to its share group, which is recreated if it was deleted.
 * @returns false if the queue has been deleted.
 */
export async function alterGroup(
  host: NamedHost,
  entry: StoredEntry,
  exists: Exists,
  signal: AbortSignal,
): Promise<boolean> {
  if (!(await restoreGroup(host, entry, exists, signal))) return false;
  const settings = groupSettingsOf(host, entry);
  await host.gateway.queueGroups.reset(entry.group!.id, ownerOf(host, entry), settings, signal, operatorKeys);
  return true;
}

export function foreignGroupError(groupId: string): ClusterError {
  return new ClusterError("POLICY_VIOLATION", `the Varve queue ${groupId} exists, and belongs to an application`);
}

function specOf(host: NamedHost, entry: StoredEntry, exists: Exists): GroupSpec {
  const { topic, topicId, group } = entry;
  const pin = pinOf(host, { topic, topicId: topicId! });
  return { groupId: group!.id, topic, pin, from: group!.from, settings: groupSettingsOf(host, entry), exists };
}
