// Tells a broker whose heartbeats fail whether it is cut off, or the controller quorum is down for everyone.

import type { ConnectPeer } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { failureOf, type NodeId, nodeOfBroker } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { attempt } from "../attempt.ts";

const responseMsMax = 1_000;
/** Besides the controllers. Every broker surveys while the quorum is down, so none asks all others. */
const brokersMax = 4;

export interface SurveyOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly connect: ConnectPeer;
}

export interface Survey {
  /** The highest index among the peers that are in touch with an active controller. */
  readonly committedIndex: number | undefined;
  /** The silent nodes, if no node responds and the cluster can be working without this one. */
  readonly cutOffFrom: readonly NodeId[] | undefined;
}

type Response = "silent" | "down" | { readonly metadataIndex?: number | undefined };

export async function surveyPeers(options: SurveyOptions, image: MetadataImage, signal: AbortSignal): Promise<Survey> {
  const isRemote = (id: NodeId) => nodeOfBroker(id) !== nodeOfBroker(options.nodeId);
  const brokers = [...image.brokers.values()].filter(({ id, isFenced }) => isRemote(id) && !isFenced);
  const voters = image.controllers.filter(({ nodeId }) => isRemote(nodeId));
  const others = brokers.filter(({ id }) => !voters.some(({ nodeId }) => nodeId === nodeOfBroker(id)));
  const nodes = [
    ...voters,
    ...others.slice(0, brokersMax).map(({ id, clusterAddress }) => ({ nodeId: id, address: clusterAddress })),
  ];
  const responses = await Promise.all(nodes.map(({ nodeId, address }) => ask(options, nodeId, address, signal)));
  const responded = responses.filter((response) => typeof response === "object");
  const indexes = responded.flatMap(({ metadataIndex }) => metadataIndex ?? []);
  const silent = nodes.filter((_, at) => responses[at] === "silent").map(({ nodeId }) => nodeId);
  const mayHaveQuorum = 2 * voters.filter(({ nodeId }) => silent.includes(nodeId)).length > image.controllers.length;
  const isCutOff = responded.length === 0 && mayHaveQuorum && brokers.some(({ id }) => silent.includes(id));
  return {
    committedIndex: indexes.length === 0 ? undefined : Math.max(...indexes),
    cutOffFrom: isCutOff ? silent : undefined,
  };
}

/** A node whose host rejects connections is down. One failure proves nothing: a connection may just have timed out. */
async function ask(
  { clock, connect }: SurveyOptions,
  nodeId: NodeId,
  address: string,
  signal: AbortSignal,
): Promise<Response> {
  const connection = connect(address, nodeId);
  try {
    return await attempt(clock, responseMsMax, AbortSignal.any([signal]), (within) =>
      connection.node.describeNode(within).catch(() => connection.node.describeNode(within)),
    );
  } catch (error) {
    return failureOf(error).code === "REQUEST_TIMED_OUT" ? "silent" : "down";
  } finally {
    void connection.close();
  }
}
