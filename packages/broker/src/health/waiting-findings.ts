// Reports a fenced broker whose process runs, and an active controller that keeps it out by accepting no new
// connections. Every broker checks, since the broker on the controller's node cannot test that listener from
// outside. Both findings are warnings: the fenced broker is a problem already, and a dial can fail by chance.

import type { ConnectPeer, NodeDescription } from "@varve/api";
import type { BrokerImage, ControllerEndpoint } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { gather, type LocalFinding } from "../health-sources.ts";
import { canDemote } from "./node-findings.ts";

/** The most fenced brokers that one health check contacts. */
const askedMax = 5;
/**
 * The timeouts of the steps that diagnose a fenced broker: connecting to it, connecting to the controller, and
 * calling the controller on an open connection. Together they stay within `sourceMsMax`.
 */
const [brokerDialMsMax, controllerDialMsMax, openCallMsMax] = [150, 270, 50];
/** How many connections to the controller are tried in parallel, so that one lost packet does not count against it. */
const controllerDials = 3;

export interface WaitingFindingsOptions extends Pick<BrokerContext, "nodeId" | "clock" | "link" | "metadata" | "view"> {
  readonly connect: ConnectPeer;
  readonly controllers: readonly ControllerEndpoint[];
}

/**
 * Reports fenced brokers whose processes are running, and a controller that keeps them out by accepting no
 * connections. Opens no connection unless a broker is fenced.
 */
export async function waitingFindings(
  options: WaitingFindingsOptions,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  const { nodeId, clock, metadata, view } = options;
  if (view.staleness !== undefined) return [];
  const fenced = [...metadata.image.brokers.values()]
    .filter(({ id, isFenced, clusterAddress }) => isFenced && id !== nodeId && clusterAddress !== "")
    .slice(0, askedMax);
  const waiting = await gather(clock, brokerDialMsMax, signal, fenced, async (broker, within) => {
    const { phase } = await describeAfresh(options, { nodeId: broker.id, address: broker.clusterAddress }, within);
    // A broker that shuts down is fenced on purpose.
    return phase === "starting" || phase === "running" ? [{ broker, isStarting: phase === "starting" }] : [];
  });
  const findings = waiting.map(({ broker, isStarting }) => waitingFinding(broker, isStarting));
  if (!waiting.some(({ isStarting }) => isStarting)) return findings;
  // The starting broker's response shows that this node can open connections, and quickly.
  return [...(await controllerFindings(options, signal)), ...findings];
}

function waitingFinding({ id }: BrokerImage, isStarting: boolean): LocalFinding {
  const state = isStarting ? "has yet to register with the active controller" : "the active controller has fenced it";
  return {
    kind: "broker-waiting",
    severity: "warning",
    what: `broker ${id} is running, but ${state}`,
    next: "if this stays, read the last warning in its log, and check its DNS and its routes to the controllers",
    brokerId: id,
    resources: [],
  };
}

async function controllerFindings(
  options: WaitingFindingsOptions,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  const { nodeId, clock, connect, controllers, link, metadata } = options;
  const active = controllers.find((controller) => controller.nodeId === link.likelyId);
  if (active === undefined || active.nodeId === nodeOfBroker(nodeId)) return [];
  const { nodeId: id, address } = active;
  const respondsWhereConnected = async () => {
    const connection = connect(address, id);
    const indexes = await gather(clock, openCallMsMax, signal, [connection], async ({ controller }, within) => [
      await controller.committedIndex(within),
    ]).finally(() => void connection.close());
    return indexes.length > 0;
  };
  const dials = Array.from({ length: controllerDials }, () => active);
  const [wasResponding, responses] = await Promise.all([
    respondsWhereConnected(),
    gather(clock, controllerDialMsMax, signal, dials, async (to, within) => [
      await describeAfresh(options, to, within),
    ]),
  ]);
  // A controller that is busy, paused or far away is late on the open connection too.
  if (responses.length > 0 || !wasResponding || !(await respondsWhereConnected())) return [];
  const canHandOver = controllers.length > 1 && metadata.image.brokers.has(id) && canDemote(metadata.image, id);
  const check = `check the firewall, connection tracking and listen backlog of ${address}`;
  return [
    {
      kind: "node-link",
      severity: "warning",
      what: `the active controller ${id} responds to broker ${nodeId} on an open connection, but accepts no new one, so a broker that starts cannot register`,
      next: canHandOver ? `${check}; \`varve cluster demote ${id}\` makes another controller active` : check,
      brokerId: id,
      resources: [],
    },
  ];
}

async function describeAfresh(
  { connect }: WaitingFindingsOptions,
  { nodeId, address }: { readonly nodeId: NodeId; readonly address: string },
  signal: AbortSignal,
): Promise<NodeDescription> {
  const connection = connect(address, nodeId, { isFresh: true });
  try {
    return await connection.node.describeNode(signal);
  } finally {
    void connection.close();
  }
}
