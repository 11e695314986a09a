// A topic's partitions with their leaders, ISRs, offsets and sizes.

import type { Partition, Topic } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { bytes } from "../text/format.ts";
import { DialogButton } from "../ui/dialog.tsx";
import { Badge, Card } from "../ui/page.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { AddPartitions } from "./add-partitions.tsx";
import { DeleteRecords } from "./delete-records.tsx";
import { useIsStale } from "./use-stale.ts";

export function Partitions({ topic }: { topic: Topic }) {
  const { name, partitions } = topic;
  const isStale = useIsStale();
  const isTiered = partitions.some(({ remoteBytes }) => remoteBytes !== null);
  const columns = [
    column<Partition>("Partition", ({ partition }) => (
      <a href={url`#/topics/${name}?partition=${partition}`}>{partition}</a>
    )),
    column<Partition>("State", isStale ? () => "Unknown" : stateOf),
    column<Partition>("Leader", ({ leader }) => (leader === null || isStale ? "–" : `Node ${leader}`)),
    column<Partition>("Replicas", ({ replicas }) => replicas.join(", ")),
    column<Partition>("ISR", ({ inSyncReplicas }) => inSyncReplicas.join(", ") || "–"),
    numberColumn<Partition>("Leader epoch", (one) => one.leaderEpoch),
    numberColumn<Partition>("Start offset", (one) => one.startOffset),
    numberColumn<Partition>("End offset", (one) => one.endOffset),
    numberColumn<Partition>(isTiered ? "Local size" : "Size", (one) => one.bytes, bytes),
    ...(isTiered ? [numberColumn<Partition>("Remote size", (one) => one.remoteBytes, bytes)] : []),
  ];
  return (
    <>
      <div class="row">
        <p class="grow muted toolbar-text">
          {topic.diskBytes !== null && `${bytes(topic.diskBytes)} on disk with replicas`}
          {topic.remoteBytes !== null && `, ${bytes(topic.remoteBytes)} in remote storage`}
        </p>
        {topic.pipeline === undefined && (
          <>
            <Permitted needs={[["delete", "topic", name]]}>
              <DialogButton label="Delete records">
                <DeleteRecords topic={topic} />
              </DialogButton>
            </Permitted>
            <Permitted needs={[["alter", "topic", name]]}>
              <DialogButton label="Add partitions">
                <AddPartitions topic={topic} />
              </DialogButton>
            </Permitted>
          </>
        )}
      </div>
      <Card>
        <Table columns={columns} rows={partitions} />
      </Card>
    </>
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
