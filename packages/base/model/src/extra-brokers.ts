// The ids of a node's brokers. The first has the node's id. The others derive theirs from it, so they
// are stable and unique, and any process can tell which brokers belong together without stored state.

import type { NodeId } from "./ids.ts";

export const brokersPerNodeMax = 64;
/** The largest `node.id` of a node that runs several brokers. A node with a larger id runs only one. */
export const multiBrokerNodeIdMax = 9_999;

/**
 * The subdirectory of `data.dir` that holds the data directories of a node's second and later brokers, named by
 * position.
 */
export const extraBrokersDirectory = "extra-brokers";

/**
 * The base of the ids of a node's second and later brokers. It is arbitrary, and far from the round numbers that
 * operators choose for `node.id`.
 */
const extraIdBase = 47_000_000;

/**
 * Returns the id of a node's broker at `position`, from 1. The first has the node's id; the second of node 3 is
 * 47000302.
 */
export function brokerIdOf(nodeId: NodeId, position: number): NodeId {
  return position === 1 ? nodeId : extraIdBase + 100 * nodeId + position;
}

/** The id of the node that runs this broker. */
export function nodeOfBroker(brokerId: NodeId): NodeId {
  const nodeId = Math.floor((brokerId - extraIdBase) / 100);
  const position = brokerId % 100;
  const isExtra = nodeId >= 0 && nodeId <= multiBrokerNodeIdMax && position >= 2 && position <= brokersPerNodeMax;
  return isExtra ? nodeId : brokerId;
}

/** The number of nodes that run these brokers, which is the most replicas that they can hold of a partition. */
export function countNodes(brokerIds: Iterable<NodeId>): number {
  return new Set(Array.from(brokerIds, nodeOfBroker)).size;
}

/** Returns an error message if two of these brokers run on the same node, and so cannot both replicate a partition. */
export function sharedNodeProblem(brokerIds: readonly NodeId[]): string | undefined {
  const brokerOfNode = new Map<NodeId, NodeId>();
  for (const id of brokerIds) {
    const nodeId = nodeOfBroker(id);
    const other = brokerOfNode.get(nodeId);
    if (other !== undefined)
      return `names brokers ${other} and ${id}, which both run on node ${nodeId}; a node holds one replica of a partition`;
    brokerOfNode.set(nodeId, id);
  }
  return undefined;
}
