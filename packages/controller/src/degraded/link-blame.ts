// Blames failing links on as few nodes as possible. A link has two ends, and neither can tell which
// of them is at fault, but a node whose links to several peers fail is the likely cause of them all.

import { type NodeId, nodeOfBroker, roundedDuration } from "@varve/model";
import { namedNodes } from "./evidence-text.ts";
import type { ObservedBroker } from "./observed-broker.ts";
import { isNotable } from "./slowness.ts";

/**
 * How much longer than its timeout a single failing network link between two nodes must fail before one of them is
 * blamed. A second failing link would show which end is at fault.
 */
const loneLinkMs = 2_000;

/** A link on which the probes of one node get no response from another. The brokers of a node share its network. */
interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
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
  for (let links = failingLinks(brokers); links.length > 0;) {
    const [node, own] = likeliestCause(links, brokers, demoted, controllerId);
    const evidence = evidenceOf(node, own);
    for (const { id } of brokers) if (nodeOfBroker(id) === node) blamed.set(id, evidence);
    links = links.filter(({ from, to }) => from !== node && to !== node);
  }
  return blamed;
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
 * demoted already, then to one that the commits of a third node wait for, then to the end that cannot be
 * dialled, which no follower could copy from, and then away from the active controller.
 */
function likeliestCause(
  links: readonly Link[],
  brokers: readonly ObservedBroker[],
  demoted: ReadonlySet<NodeId>,
  controllerId: NodeId,
): readonly [NodeId, readonly Link[]] {
  const outgoing = Map.groupBy(links, ({ from }) => from);
  const incoming = Map.groupBy(links, ({ to }) => to);
  const candidates = [...new Set([...outgoing.keys(), ...incoming.keys()])].map((node) => {
    const own = [...(outgoing.get(node) ?? []), ...(incoming.get(node) ?? [])];
    const delaysOthers = brokers.some(
      ({ id, observations }) =>
        !own.some(({ from, to }) => [from, to].includes(nodeOfBroker(id))) &&
        observations?.commitWaits.some((wait) => nodeOfBroker(wait.brokerId) === node && isNotable(wait)),
    );
    const rank = [
      peerCount(node, own),
      demoted.has(node),
      delaysOthers,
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

function peerCount(node: NodeId, links: readonly Link[]): number {
  return new Set(links.map(({ from, to }) => (from === node ? to : from))).size;
}
