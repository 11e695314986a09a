// The routes for a topic's statistics: its backlogs from the queues, and its clients from the partitions' leaders.

import { ClusterError } from "@varve/model";
import { type ConnectedClients, callLeaders, partitionsOf } from "../leader-calls.ts";
import type { Place } from "../topics.ts";
import { type Call, flag, type Routes, unsupported } from "./call.ts";
import { placeOf, topicPath, wholeTopic } from "./topic-changes.ts";

interface SubscriptionBacklog {
  readonly depth: number;
  readonly delayed: number;
}

interface PartitionStats extends ConnectedClients {
  /** The partition's log end offset. */
  readonly end: number;
  /** The partition's backlog for each subscription. */
  readonly backlogs: Map<string, SubscriptionBacklog>;
}

export const statsRoutes: Routes = {
  [`GET ${topicPath}/stats`]: async (call, ...parts) =>
    summaryOf(call, await measure(call, await placeOf(call, parts))),

  async [`GET ${topicPath}/partitioned-stats`](call, ...parts) {
    const place = wholeTopic(await placeOf(call, parts));
    const measured = await measure(call, place);
    const listed = flag(call, "perPartition", true) ? measured : [];
    const partitions = listed.map((one) => [`${place.fullName}-partition-${one.partition}`, summaryOf(call, [one])]);
    const metadata = { partitions: place.partitionCount };
    return { ...summaryOf(call, measured), metadata, partitions: Object.fromEntries(partitions) };
  },
};

async function measure(call: Call, place: Place): Promise<PartitionStats[]> {
  const { node, caller, signal } = call;
  if (flag(call, "getEarliestTimeInBacklog")) throw unsupported("getEarliestTimeInBacklog");
  const varve = await node.gateway.node.client();
  const partitions = partitionsOf(place);
  const offsetsAt = async (at: "earliest" | "latest") => {
    const found = await varve.admin.listOffsets(place.topic, at, { partitions, signal });
    return new Map(found.map(({ partition, offset }) => [partition, offset ?? 0]));
  };
  const [connected, starts, ends, subscriptions] = await Promise.all([
    callLeaders(node, place, { kind: "describe" }, signal),
    offsetsAt("earliest"),
    offsetsAt("latest"),
    node.subscriptions.list(caller, place, signal),
  ]);
  const measured = connected.map((one) => ({ ...one, end: ends.get(one.partition) ?? 0, backlogs: new Map() }));
  for (const [name, { groupId, attributes }] of subscriptions) {
    const described = (await varve.raw.jobs.describe(groupId!, signal)).partitions;
    const byPartition = new Map(described.map((one) => [one.topicId === place.topicId ? one.partition : -1, one]));
    for (const { partition, end, backlogs } of measured) {
      const { status, error } = byPartition.get(partition) ?? {};
      if (error !== undefined) throw new ClusterError(error.code, error.message);
      // A subscription reads an added partition from its start.
      const unread = { depth: end - (starts.get(partition) ?? 0), delayed: 0 };
      if (!attributes.unsubscribed.includes(partition)) backlogs.set(name, status ?? unread);
    }
  }
  return measured.sort((one, other) => one.partition - other.partition);
}

function summaryOf(call: Call, measured: readonly PartitionStats[]) {
  const total = (count: (one: PartitionStats) => number | undefined) =>
    measured.reduce((sum, one) => sum + (count(one) ?? 0), 0);
  const names = new Set(measured.flatMap(({ backlogs }) => [...backlogs.keys()]));
  const subscriptions = [...names].map((name) => {
    const consumers = measured.flatMap((one) => one.consumers.filter(({ subscription }) => subscription === name));
    const msgBacklog = total(({ backlogs }) => backlogs.get(name)?.depth);
    const msgDelayed = total(({ backlogs }) => backlogs.get(name)?.delayed);
    const stats = {
      msgBacklog,
      msgDelayed,
      msgBacklogNoDelayed: msgBacklog - msgDelayed,
      unackedMessages: consumers.reduce((sum, { unackedMessages }) => sum + unackedMessages, 0),
      type: consumers[0]?.type ?? "None",
      isDurable: true,
      consumers: flag(call, "excludeConsumers") ? [] : consumers.map(({ subscription, type, ...consumer }) => consumer),
    };
    return [name, stats] as const;
  });
  return {
    msgInCounter: total(({ end }) => end),
    publishers: flag(call, "excludePublishers") ? [] : measured.flatMap(({ publishers }) => publishers),
    subscriptions: Object.fromEntries(subscriptions),
  };
}
