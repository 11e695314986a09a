// What a node tells its HTTP API about the other nodes.

import type { BrokerSample, NodeDetails, QuorumDescription } from "@varve/api";
import type { NodeId } from "@varve/model";

/** What the metadata says about a node. */
export interface NodeLayout {
  /** `protocol` is "grpc", "kafka" or "cluster". */
  readonly listeners: readonly { readonly protocol: string; readonly address: string }[];
  /** Counts of partitions. */
  readonly leaders: number;
  readonly preferredLeaders: number;
  readonly replicas: number;
}

/** Acts with the node's own authority, so a route must check its caller's permissions. Calls need a deadline. */
export interface Monitoring {
  /** Those that are not fenced. */
  liveBrokers(): readonly NodeId[];
  /** One per id, in order. */
  layouts(nodeIds: readonly NodeId[]): Promise<readonly NodeLayout[]>;
  quorum(signal: AbortSignal): Promise<QuorumDescription>;
  details(nodeId: NodeId, signal: AbortSignal): Promise<NodeDetails>;
  sample(nodeId: NodeId, signal: AbortSignal): Promise<BrokerSample>;
}
