// A topic's partitions with their leaders, ISRs and offsets.

import type { Partition, Topic } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { Badge, Card } from "../ui/page.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";

export function Partitions({ topic: { name, partitions } }: { topic: Topic }) {
  const columns = [
    column<Partition>("Partition", ({ partition }) => (
      <a href={url`#/topics/${name}?partition=${partition}`}>{partition}</a>
    )),
    column("State", stateOf),
    column<Partition>("Leader", ({ leader }) => (leader === null ? "–" : `Node ${leader}`)),
    column<Partition>("Replicas", ({ replicas }) => replicas.join(", ")),
    column<Partition>("ISR", ({ inSyncReplicas }) => inSyncReplicas.join(", ") || "–"),
    numberColumn<Partition>("Leader epoch", (one) => one.leaderEpoch),
    numberColumn<Partition>("Start offset", (one) => one.startOffset),
    numberColumn<Partition>("End offset", (one) => one.endOffset),
  ];
  return (
    <Card>
      <Table columns={columns} rows={partitions} />
    </Card>
  );
}

function stateOf({ leader, replicas, inSyncReplicas, targetReplicas }: Partition) {
  if (leader === null) return <Badge tone="bad">No leader</Badge>;
  if (targetReplicas.length > 0) return <Badge tone="info">Moving to {targetReplicas.join(", ")}</Badge>;
  return inSyncReplicas.length < replicas.length ? (
    <Badge tone="warn">Under-replicated</Badge>
  ) : (
    <Badge tone="good">In sync</Badge>
  );
}
