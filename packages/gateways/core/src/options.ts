// What a gateway needs from its node.

import type { ClientPorts, TopicId } from "@varve/client";
import type { NodeId, TopicConfig } from "@varve/model";
import type { LimitWatcher, Logger, MessageNetwork, Metrics, StateMemory } from "@varve/runtime";
import type { Permissions, Principal } from "@varve/security";
import type { ClusterView } from "./cluster-view.ts";
import type { NodeLinks } from "./node-links.ts";

export interface GatewayPorts extends Omit<ClientPorts, "network"> {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface KnownTopic {
  readonly topicId: TopicId;
  readonly partitionCount: number;
  readonly config: TopicConfig;
}

export interface GatewayOptions {
  readonly ports: GatewayPorts;
  readonly nodeId: NodeId;
  /** The address of this node's broker, to which the gateway's SDK clients connect first. */
  readonly bootstrap: string;
  /**
   * Returns a transport for an SDK client, on which every broker treats each connection as logged in as
   * `principal`.
   */
  readonly networkOf: (principal: Principal) => MessageNetwork;
  /** In-process calls to this node's broker. They check no permissions, so only the node's own client may use them. */
  readonly localCalls?: ClientPorts["localCalls"];
  readonly links: NodeLinks;
  readonly memory: StateMemory;
  readonly limits: LimitWatcher;
  readonly cluster: ClusterView;
  /**
   * The rules that send the subjects matching a filter to a topic other than their protocol's own, from the
   * setting `gateway.routes`.
   */
  readonly routes?: readonly string[] | undefined;
  /** Returns a principal's current permissions, for a caller that is no longer connected. Do not cache the result. */
  readonly permissionsOf: (principal: Principal) => Permissions;
  /** Looks up a topic in this node's metadata, without regard to ACLs. */
  readonly topicOf: (name: string) => KnownTopic | undefined;
  /** Returns the topics and ACLs of this node's metadata. Each member is replaced when its contents change. */
  readonly catalog: () => {
    readonly topicIds: { keys(): Iterable<string> };
    readonly acls: object;
    readonly featureLevel?: number;
  };
}
