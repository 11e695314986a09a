// The first screen: health with its reasons, throughput, dead letters, nodes, and the groups that lag most.

import type { Cluster, ClusterNode, GroupRow, RateHistory } from "@varve/rest-api";
import { pollMs, slowPollMs, useResource } from "../api/use-resource.ts";
import { groupColumns } from "../groups/group-list.tsx";
import { NodeState, rolesOf } from "../nodes/node-columns.tsx";
import { count, plural } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, Card, Figures, PageHeader } from "../ui/page.tsx";
import { Prose } from "../ui/prose.tsx";
import { Empty, Loaded, Notice } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { QueueActivity } from "./queue-activity.tsx";
import { Throughput } from "./throughput.tsx";

const statusTones = { healthy: "good", degraded: "warn", unavailable: "bad" } as const;
/** As often as the node takes a sample. */
const historyPollMs = 10_000;
/** The most severe come first. */
const noticesShown = 3;

export function Overview() {
  const cluster = useResource<Cluster>("/cluster", pollMs);
  const { data: history } = useResource<RateHistory>("/cluster/history", historyPollMs);
  // A status that could not be refreshed says nothing about the present.
  const status = cluster.problem === undefined ? cluster.data?.status : undefined;
  return (
    <>
      <PageHeader title="Overview" badge={status && <Badge tone={statusTones[status]}>{status}</Badge>}>
        <CopyCli command={() => ({ path: "cluster health" })} />
      </PageHeader>
      <Loaded resource={cluster}>
        {(data) => (
          <>
            <Health cluster={data} />
            <Throughput history={history} />
            <QueueActivity history={history} />
            <Card title="Nodes" actions={<a href="#/nodes">Disks, leaders and balancing</a>}>
              <Table
                columns={data.nodes.some(({ rack }) => rack) ? [...nodeColumns, rackColumn] : nodeColumns}
                rows={data.nodes}
              />
              <footer class="pager">
                <span>
                  Cluster id <code>{data.clusterId}</code>
                </span>
              </footer>
            </Card>
          </>
        )}
      </Loaded>
      <WorstLag />
    </>
  );
}

function Health({
  cluster: { status, problems, warnings, nodes, partitionCount, underReplicated, leaderless },
}: {
  cluster: Cluster;
}) {
  const notices = [
    ...problems.map((problem) => ({
      ...problem,
      tone: status === "unavailable" ? ("bad" as const) : ("warn" as const),
    })),
    ...warnings.map((warning) => ({ ...warning, tone: "warn" as const })),
  ];
  const shown = notices.map(({ what, next, tone }) => (
    <Notice key={what} tone={tone}>
      <strong>
        <Prose text={what} />
      </strong>{" "}
      <Prose text={next} />
    </Notice>
  ));
  const more = shown.splice(noticesShown);
  return (
    <>
      {shown}
      {more.length > 0 && (
        <details class="folded">
          <summary>{plural(more.length, "more finding")}</summary>
          <div class="stack">{more}</div>
        </details>
      )}
      <Figures
        figures={{
          "Nodes up": `${nodes.filter(({ isUp }) => isUp).length} of ${nodes.length}`,
          Partitions: count(partitionCount),
          "Under-replicated": count(underReplicated.count),
          "Without a leader": count(leaderless.count),
        }}
      />
    </>
  );
}

const nodeColumns = [
  column<ClusterNode>("Node", ({ nodeId }) => <strong>Node {nodeId}</strong>),
  column<ClusterNode>("State", (node) => <NodeState node={node} />),
  column<ClusterNode>("Roles", rolesOf),
  column<ClusterNode>("Address", ({ address }) => <code>{address ?? "–"}</code>),
];
const rackColumn = column<ClusterNode>("Rack", ({ rack }) => rack || "–");

function WorstLag() {
  const lag = useResource<{ groups: readonly GroupRow[]; total: number; measured: number }>(
    "/cluster/lag?limit=5",
    slowPollMs,
  );
  const { measured = 0, total = 0 } = lag.data ?? {};
  const link = (
    <a href="#/groups">{measured < total ? `Measured ${count(measured)} of ${count(total)} groups` : "All groups"}</a>
  );
  return (
    <Card title="Worst lag" actions={link}>
      <Loaded resource={lag}>
        {({ groups }) => (
          <Table columns={groupColumns} rows={groups} empty={<Empty title="No consumer groups to show" />} />
        )}
      </Loaded>
    </Card>
  );
}
