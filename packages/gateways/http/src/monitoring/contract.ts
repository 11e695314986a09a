// What a node tells its HTTP API about the other nodes.

import type { BrokerSample, NodeDetails, QuorumDescription } from "@varve/api";
import type { NodeId } from "@varve/model";

/** What the metadata says about a node. */
export interface NodeLayout {
  /** The node's listeners. `protocol` is "grpc", "kafka" or "cluster". */
  readonly listeners: readonly { readonly protocol: string; readonly address: string }[];
  /** The number of partitions that the node leads. */
  readonly leaders: number;
  readonly preferredLeaders: number;
  readonly replicas: number;
}

/**
 * The source of the monitoring routes' data. It acts with the node's own authority, so a route must check its
 * caller's permissions. Calls need a deadline.
 */
export interface Monitoring {
  /** The brokers that are not fenced. */
  liveBrokers(): readonly NodeId[];
  /** Describes the given nodes from the metadata, in the order of their ids in the argument. */
  layouts(nodeIds: readonly NodeId[]): Promise<readonly NodeLayout[]>;
  quorum(signal: AbortSignal): Promise<QuorumDescription>;
  details(nodeId: NodeId, signal: AbortSignal): Promise<NodeDetails>;
  sample(nodeId: NodeId, signal: AbortSignal): Promise<BrokerSample>;
}
