// The columns that describe a node.

import type { ClusterNode, NodeRow } from "@varve/rest-api";
import { bytes, count, duration } from "../text/format.ts";
import { protocolTitle } from "../text/protocols.ts";
import { Badge } from "../ui/page.tsx";
import { column, numberColumn } from "../ui/table.tsx";

/** The used shares of a disk from which its bar changes colour. */
const diskShares = { warn: 0.85, bad: 0.95 };

export function NodeState({ node: { isUp, isStateUnknown, isDraining, demotedFor } }: { node: ClusterNode }) {
  if (isStateUnknown) return <Badge tone="warn">Unknown</Badge>;
  if (!isUp) return <Badge tone="bad">Down</Badge>;
  if (demotedFor) return <Badge tone="warn">Demoted ({demotedFor})</Badge>;
  return isDraining ? <Badge tone="warn">Draining</Badge> : <Badge tone="good">Up</Badge>;
}

export function rolesOf({ isBroker, isController, isActiveController }: ClusterNode): string {
  const controller = isActiveController ? "active controller" : isController && "controller";
  return [isBroker && "broker", controller].filter(Boolean).join(", ");
}

/** @param isStale whether the leaders are only the last known ones, which are not shown. */
export const nodeColumns = (isStale: boolean) => [
  column<NodeRow>("Node", (node) => (
    <>
      <span class="row nowrap">
        <strong>Node {node.nodeId}</strong>
        <NodeState node={node} />
      </span>
      <small>{rolesOf(node)}</small>
      <small>{[node.rack && `rack ${node.rack}`, node.host && `host ${node.host}`].filter(Boolean).join(", ")}</small>
    </>
  )),
  {
    title: "Leaders",
    isNumeric: true,
    cell: ({ isBroker, leaders, preferredLeaders }: NodeRow) => (
      <>
        {isBroker && isStale ? <span class="muted">unknown</span> : count(isBroker ? leaders : null)}
        {!isStale && leaders !== preferredLeaders && <small class="aside">{count(preferredLeaders)} preferred</small>}
      </>
    ),
  },
  numberColumn<NodeRow>("Replicas", ({ isBroker, replicas }) => (isBroker ? replicas : null)),
  column<NodeRow>("Disk", ({ isBroker, details }) => {
    if (details === null) return "–";
    const { diskFreeBytes, diskTotalBytes, logBytes } = details;
    const used = 1 - diskFreeBytes / Math.max(1, diskTotalBytes);
    const tone = used >= diskShares.bad ? "bad" : used >= diskShares.warn ? "warn" : "";
    return (
      <div class="disk">
        {bytes(diskFreeBytes)} free of {bytes(diskTotalBytes)}
        <progress class={tone} aria-label="Share of the disk in use" value={used} />
        {isBroker && <small>{bytes(logBytes)} in replicas</small>}
      </div>
    );
  }),
  column<NodeRow>("Version", ({ isUp, details }) =>
    details === null ? (
      <span class="muted" title={isUp ? "The node is slow to respond." : undefined}>
        {isUp ? "unknown" : "–"}
      </span>
    ) : (
      <>
        {details.version || "–"}
        <small class="aside">up {duration(details.uptimeMs)}</small>
      </>
    ),
  ),
  column<NodeRow>("Addresses", ({ listeners }) => (
    <dl class="addresses">
      {listeners.map(({ protocol, address }) => (
        <div key={`${protocol} ${address}`}>
          <dt>{protocol === "cluster" ? "Cluster" : protocolTitle(protocol)}</dt>
          <dd>
            <code>{address}</code>
          </dd>
        </div>
      ))}
    </dl>
  )),
];
