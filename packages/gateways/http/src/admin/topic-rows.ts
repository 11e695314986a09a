// Adds each topic's size, policy and health to a list of topics, and sorts by them.

import type { PartitionDescription } from "@varve/client";
import type { TopicOrder, TopicRow } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { measureEach } from "./listing.ts";

const healthRanks = { offline: 0, "under-replicated": 1, healthy: 2 };

export async function withSizes(caller: Caller, topics: readonly TopicRow[]): Promise<readonly TopicRow[]> {
  const { admin } = await caller.client();
  const names = topics.map(({ name }) => name);
  const sized = new Map((await admin.describeSizes(names, { signal: caller.signal })).map((one) => [one.name, one]));
  return topics.map((topic) => {
    const {
      records = null,
      bytes = null,
      diskBytes = null,
      remoteBytes = null,
      partitions,
    } = sized.get(topic.name) ?? {};
    return {
      ...topic,
      records,
      bytes,
      diskBytes,
      remoteBytes,
      health: partitions === undefined ? null : healthOf(partitions),
    };
  });
}

export async function withPolicies(caller: Caller, topics: readonly TopicRow[]): Promise<readonly TopicRow[]> {
  const { admin } = await caller.client();
  // Asking for the others would fill the audit log on each poll.
  const allowed = topics.filter(({ name }) => caller.permissions.allows("describe-configs", { type: "topic", name }));
  const policies = await measureEach(allowed, caller.signal, async ({ name }, signal) => {
    const settings = await admin.describeConfigs(name, { signal });
    const setting = (wanted: string) => settings.find(({ key }) => key === wanted)!.value;
    return { cleanupPolicy: setting("cleanup.policy"), retentionMs: Number(setting("retention.ms")) };
  });
  return topics.map((topic) => ({ ...topic, cleanupPolicy: null, retentionMs: null, ...policies.get(topic) }));
}

function healthOf(partitions: readonly PartitionDescription[]): keyof typeof healthRanks {
  if (partitions.some(({ leader }) => leader === undefined)) return "offline";
  const isBehind = ({ replicas, inSyncReplicas }: PartitionDescription) => inSyncReplicas.length < replicas.length;
  return partitions.some(isBehind) ? "under-replicated" : "healthy";
}

const sortKeys: Readonly<Record<TopicOrder, (topic: TopicRow) => string | number | null | undefined>> = {
  name: ({ name }) => name,
  partitions: ({ partitionCount }) => partitionCount,
  replicas: ({ replicationFactor }) => replicationFactor,
  records: ({ records }) => records,
  bytes: ({ bytes, remoteBytes }) => (bytes == null ? bytes : Math.max(bytes, remoteBytes ?? 0)),
  health: ({ health }) => health && healthRanks[health],
  // By how long a record stays: a retention, then none, then compaction alone.
  policy: ({ cleanupPolicy, retentionMs }) =>
    cleanupPolicy === "compact" ? Number.POSITIVE_INFINITY : retentionMs === -1 ? Number.MAX_VALUE : retentionMs,
};

/** Sorts a list of topics. Ties keep their order, and topics with unknown figures come last. */
export function sortTopics(topics: readonly TopicRow[], order: TopicOrder, isDescending: boolean): readonly TopicRow[] {
  return topics.toSorted((left, right) => {
    const [a, b] = [sortKeys[order](left), sortKeys[order](right)];
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    return a === b ? 0 : a < b === isDescending ? 1 : -1;
  });
}
