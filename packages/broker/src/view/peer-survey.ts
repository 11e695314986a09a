// Tells a broker whose heartbeats fail whether the rest of the cluster may have moved on without it.

import type { PeerAddress } from "@varve/api";
import type { ControllerEndpoint, MetadataImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import type { PeerTable } from "../observations/peer-table.ts";

const responseMsMax = 1_000;
/**
 * The most brokers, besides the controllers, that a broker asks whether its metadata is stale. Every broker asks
 * while the quorum is down, so none asks all others.
 */
const brokersMax = 4;

export interface SurveyOptions {
  readonly nodeId: NodeId;
  /** The configured controllers. The metadata lists none for a quorum of one. */
  readonly voters: readonly ControllerEndpoint[];
}

export interface Survey {
  /** The highest metadata index among the peers that are in touch with an active controller. */
  readonly committedIndex: number | undefined;
  /** The nodes that this broker cannot reach. Set only if the cluster can be working without this broker. */
  readonly separation: Separation | undefined;
}

/** The nodes that a broker cannot reach. They include most controllers, and some live broker. */
export interface Separation {
  /** The unreachable nodes that do not respond at all: they have lost power, or the network drops their packets. */
  readonly silent: readonly NodeId[];
  /** The unreachable nodes that reject connections: they are stopped, or a firewall is in the way. */
  readonly rejecting: readonly NodeId[];
  /**
   * Whether the controllers that do not respond at all, as opposed to rejecting connections, are a majority by
   * themselves.
   */
  readonly isQuorumSilent: boolean;
  /** Whether the unreachable controllers make a majority only together with a node that was already down. */
  readonly isQuorumDepleted: boolean;
  /** Whether the brokers that still reach each other are the majority of the live ones. */
  readonly hasMostBrokers: boolean;
}

type Response = "silent" | "rejecting" | { readonly metadataIndex?: number | undefined };

export async function surveyPeers(table: PeerTable, options: SurveyOptions, image: MetadataImage): Promise<Survey> {
  const isRemote = (id: NodeId) => nodeOfBroker(id) !== nodeOfBroker(options.nodeId);
  const brokers = [...image.brokers.values()].filter(({ id, isFenced }) => isRemote(id) && !isFenced);
  const controllers = image.controllers.length > 0 ? image.controllers : options.voters;
  const voters = controllers.filter(({ nodeId }) => isRemote(nodeId));
  const brokersByNode = Map.groupBy(brokers, ({ id }) => nodeOfBroker(id));
  const others = [...brokersByNode]
    .filter(([node]) => !voters.some(({ nodeId }) => nodeId === node))
    .map(([, [first]]) => ({ nodeId: first!.id, address: first!.clusterAddress }));
  const nodes = [...voters, ...others.slice(0, brokersMax)];
  const responses = await Promise.all(nodes.map((node) => ask(table, node)));
  const indexes = responses.flatMap((response) => (typeof response === "object" ? (response.metadataIndex ?? []) : []));
  if (indexes.length > 0) return { committedIndex: Math.max(...indexes), separation: undefined };

  const asked = nodes.map(({ nodeId }) => nodeOfBroker(nodeId));
  const silent = asked.filter((_, at) => responses[at] === "silent");
  const rejecting = asked.filter((_, at) => responses[at] === "rejecting");
  const unreached = [...silent, ...rejecting];
  const isQuorum = (ids: readonly NodeId[]) =>
    2 * voters.filter(({ nodeId }) => ids.includes(nodeId)).length > controllers.length;
  const countBrokers = (ids: readonly NodeId[]) => ids.filter((id) => brokersByNode.has(id)).length;
  if (!isQuorum(unreached) || countBrokers(unreached) === 0)
    return { committedIndex: undefined, separation: undefined };
  const isQuorumDepleted = !isQuorum(unreached.filter((id) => !image.brokers.get(id)?.isFenced));
  const hasMostBrokers = 2 * countBrokers(unreached) <= countBrokers(asked);
  return {
    committedIndex: undefined,
    separation: { silent, rejecting, isQuorumSilent: isQuorum(silent), isQuorumDepleted, hasMostBrokers },
  };
}

/**
 * Asks a node about its view of the cluster. It tries twice, because one failure proves nothing: a connection may
 * just have timed out.
 */
async function ask(table: PeerTable, peer: PeerAddress): Promise<Response> {
  const response = await table.call(peer, responseMsMax, (_, within) =>
    table.describe(peer, within).catch(() => table.describe(peer, within)),
  );
  if (response.kind === "ok") return response.value;
  return response.code === "REQUEST_TIMED_OUT" ? "silent" : "rejecting";
}
