// Blames failing links on as few nodes as possible. A link has two ends, and neither can tell which
// of them is at fault, but a node whose links to several peers fail is the likely cause of them all.

import { countNodes, type NodeId, nodeOfBroker, roundedDuration } from "@varve/model";
import { namedNodes } from "./evidence-text.ts";
import { linkHistoryMs } from "./link-history.ts";
import type { ObservedBroker } from "./observed-broker.ts";

/**
 * How much longer than its timeout a single failing network link between two nodes must fail before one of them is
 * blamed. A second failing link would show which end is at fault.
 */
const loneLinkMs = 2_000;

/**
 * A node counts as having unsteady links if they have at least this many times the outages of all other links
 * together.
 */
const unsteadyFactor = 5;

/**
 * The two nodes of a network link, of which the first sends health checks to the second. The brokers of a node
 * share its network.
 */
interface Ends {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** A network link between two nodes on which health checks are going unanswered. */
interface Link extends Ends {
  readonly failingMs: number;
  /** How long the link has been failing beyond its timeout; negative before that. */
  readonly overdueMs: number;
}

/**
 * Finds the brokers to blame for failing network links: without them no link among `brokers` fails.
 * @returns each with a text that describes the failures, which is undefined while the links have not failed for
 * long enough.
 */
export function blameLinks(
  brokers: readonly ObservedBroker[],
  controllerId: NodeId,
): ReadonlyMap<NodeId, string | undefined> {
  const blamed = new Map<NodeId, string | undefined>();
  const demoted = new Set(brokers.filter(({ demotedFor }) => demotedFor).map(({ id }) => nodeOfBroker(id)));
  const outages = recentOutages(brokers);
  for (let links = failingLinks(brokers); links.length > 0;) {
    const [node, own] = likeliestCause(links, outages, demoted, controllerId);
    const evidence = evidenceOf(node, own);
    for (const { id } of brokers) if (nodeOfBroker(id) === node) blamed.set(id, evidence);
    links = links.filter(({ from, to }) => from !== node && to !== node);
  }
  return blamed;
}

/**
 * Finds the brokers whose network links to several peers keep failing briefly while other links hold, each with a
 * text that describes the failures.
 */
export function unsteadyLinkEvidence(brokers: readonly ObservedBroker[]): ReadonlyMap<NodeId, string> {
  const found = new Map<NodeId, string>();
  const outages = recentOutages(brokers);
  // One outage of a node fails each of its links once.
  const repeated = brokers.flatMap(({ id, linkOutages = [] }) =>
    [...Map.groupBy(linkOutages, ({ brokerId }) => brokerId)].flatMap(([peer, { length }]) =>
      length > 1 ? [nodeOfBroker(id), nodeOfBroker(peer)] : [],
    ),
  );
  for (const node of new Set(repeated)) {
    const own = outages.filter(touches(node));
    if (peerCount(node, own) < 2 || own.length < unsteadyFactor * (outages.length - own.length)) continue;
    const peers = namedNodes(own.map(({ from, to }) => (from === node ? to : from)));
    const evidence = `probes between it and ${peers} have stalled ${own.length} times within ${roundedDuration(linkHistoryMs)}`;
    for (const { id } of brokers) if (nodeOfBroker(id) === node) found.set(id, evidence);
  }
  return found;
}

/**
 * The recent outages of links, or none if only one node reports on its links, as when the others run an older
 * release. That node is an end of every outage, so they would all point to it.
 */
function recentOutages(brokers: readonly ObservedBroker[]): readonly Ends[] {
  if (countNodes(brokers.filter(({ observations }) => observations !== undefined).map(({ id }) => id)) < 2) return [];
  return brokers
    .flatMap(({ id, linkOutages = [] }) =>
      linkOutages.map(({ brokerId }) => ({ from: nodeOfBroker(id), to: nodeOfBroker(brokerId) })),
    )
    .filter(({ from, to }) => from !== to);
}

function touches(node: NodeId): (ends: Ends) => boolean {
  return ({ from, to }) => from === node || to === node;
}

function failingLinks(brokers: readonly ObservedBroker[]): readonly Link[] {
  const ids = new Set(brokers.map(({ id }) => id));
  return brokers.flatMap(({ id, observations }) =>
    (observations?.failingLinks ?? [])
      .filter(({ brokerId }) => ids.has(brokerId) && nodeOfBroker(brokerId) !== nodeOfBroker(id))
      .map(({ brokerId, failingMs, timeoutMs }) => ({
        from: nodeOfBroker(id),
        to: nodeOfBroker(brokerId),
        failingMs,
        overdueMs: failingMs - timeoutMs,
      })),
  );
}

/**
 * The node with failing links to the most peers, and those links. A tie goes to a node that is
 * demoted already, then to one with recent outages towards more peers, then to the end that cannot be
 * dialled, which no follower could copy from, and then away from the active controller.
 */
function likeliestCause(
  links: readonly Link[],
  outages: readonly Ends[],
  demoted: ReadonlySet<NodeId>,
  controllerId: NodeId,
): readonly [NodeId, readonly Link[]] {
  const outgoing = Map.groupBy(links, ({ from }) => from);
  const incoming = Map.groupBy(links, ({ to }) => to);
  const candidates = [...new Set([...outgoing.keys(), ...incoming.keys()])].map((node) => {
    const own = [...(outgoing.get(node) ?? []), ...(incoming.get(node) ?? [])];
    const recentPeers = peerCount(node, [...own, ...outages.filter(touches(node))]);
    const rank = [
      peerCount(node, own),
      demoted.has(node),
      recentPeers,
      incoming.has(node),
      node !== controllerId,
      node,
    ];
    return { node, own, rank: rank.map(Number) };
  });
  const [first] = candidates.sort((one, other) => other.rank.map((at, i) => at - one.rank[i]!).find(Boolean) ?? 0);
  return [first!.node, first!.own];
}

function evidenceOf(node: NodeId, links: readonly Link[]): string | undefined {
  const waitMs = peerCount(node, links) > 1 ? 0 : loneLinkMs;
  if (!links.some(({ overdueMs }) => overdueMs >= waitMs)) return undefined;
  const callers = links.filter(({ to }) => to === node).map(({ from }) => from);
  const callees = links.filter(({ from }) => from === node).map(({ to }) => to);
  const directions = [
    ...(callers.length > 0 ? [`from ${namedNodes(callers)} to it`] : []),
    ...(callees.length > 0 ? [`from it to ${namedNodes(callees)}`] : []),
  ];
  const failingMs = Math.max(...links.map((link) => link.failingMs));
  return `probes ${directions.join(" and ")} have failed for ${roundedDuration(failingMs)}`;
}

function peerCount(node: NodeId, links: readonly Ends[]): number {
  return new Set(links.map(({ from, to }) => (from === node ? to : from))).size;
}
