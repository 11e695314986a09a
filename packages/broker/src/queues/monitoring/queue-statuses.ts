// Asks the partition leaders for a group's status in each partition of its topics.

import type { QueueDescription } from "@varve/api";
import type { StoredQueue } from "@varve/coordinators";
import { failureOf, type NodeId } from "@varve/model";
import type { QueueContext } from "../queue-context.ts";
import { failed } from "../routing/outcomes.ts";

type Row = QueueDescription["partitions"][number];

const callPartitionsMax = 1_000;

export async function queueStatuses(
  { broker, router }: QueueContext,
  { groupId, topicIds }: StoredQueue,
  signal?: AbortSignal,
): Promise<Row[]> {
  const topics = topicIds.flatMap((topicId) => broker.metadata.image.topics.get(topicId) ?? []);
  const rows: { -readonly [Field in keyof Row]: Row[Field] }[] = [];
  const byLeader = new Map<NodeId, typeof rows>();
  for (const { topicId, name, partitions } of topics.sort((one, other) => (one.name < other.name ? -1 : 1))) {
    for (const [partition, { leader }] of partitions) {
      const status = failed({ code: "LEADER_NOT_AVAILABLE", message: `${name}-${partition} has no leader` });
      const row = { id: { topicId, partition }, topicName: name, status };
      rows.push(row);
      if (leader !== undefined && byLeader.get(leader)?.push(row) === undefined) byLeader.set(leader, [row]);
    }
  }
  const ask = async ([leader, led]: [NodeId, typeof rows]) => {
    while (led.length > 0) {
      const asked = led.splice(0, callPartitionsMax);
      const ids = asked.map(({ id }) => id);
      const outcomes = await router
        .toNode(leader, signal, (peer, within) => peer.queueStatus(groupId, ids, within))
        .catch((error) => ids.map(() => failed(failureOf(error))));
      for (const [at, row] of asked.entries()) row.status = outcomes[at] ?? row.status;
    }
  };
  await Promise.all([...byLeader].map(ask));
  return rows;
}
