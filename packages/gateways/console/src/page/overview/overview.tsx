// The first screen: health with its reasons, mirrors, throughput, dead letters, nodes, and the groups that lag most.

import type { Cluster, ClusterNode, GroupLetters, GroupRow, RateHistory } from "@varve/rest-api";
import { pollMs, type Resource, slowPollMs, useResource } from "../api/use-resource.ts";
import { groupColumns } from "../groups/group-list.tsx";
import { NodeState, rolesOf } from "../nodes/node-columns.tsx";
import { count } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Card, PageHeader } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { GroupsWithLetters } from "./group-letters.tsx";
import { Health, HealthBadge } from "./health.tsx";
import { Mirrors } from "./mirrors.tsx";
import { QueueActivity } from "./queue-activity.tsx";
import { Throughput } from "./throughput.tsx";

/** How often the overview reloads its history, which is as often as the node takes a sample. */
const historyPollMs = 10_000;

interface WorstGroups {
  readonly groups: readonly GroupRow[];
  readonly total: number;
  readonly measured: number;
  readonly deadLetters?: readonly GroupLetters[];
}

export function Overview() {
  const worst = useResource<WorstGroups>("/cluster/lag?limit=5&lastKnown=true&deadLetters=true", slowPollMs);
  const cluster = useResource<Cluster>("/cluster", pollMs);
  const { data: history } = useResource<RateHistory>("/cluster/history", historyPollMs);
  // A status that could not be refreshed says nothing about the present.
  const current = cluster.problem === undefined ? cluster.data : undefined;
  return (
    <>
      <PageHeader title="Overview" badge={current && <HealthBadge cluster={current} />}>
        <CopyCli command={() => ({ path: "cluster health" })} />
      </PageHeader>
      <Loaded resource={cluster}>
        {(data) => (
          <>
            <Health cluster={data} />
            <Mirrors />
            <Throughput history={history} />
            <QueueActivity history={history} />
            <GroupsWithLetters groups={worst.data?.deadLetters} />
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
      <WorstLag lag={worst} />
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

function WorstLag({ lag }: { lag: Resource<WorstGroups> }) {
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
