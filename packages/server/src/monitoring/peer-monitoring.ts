// Gives the HTTP API the figures of every node, over the cluster listeners.

import type { BrokerSample, ConnectPeer, NodeDetails, QuorumDescription } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { Monitoring, NodeLayout } from "@varve/gateway-http";
import type { NodeId, ServerConfig } from "@varve/model";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { NodeConnections } from "../peers/node-connections.ts";
import type { FiguresApi } from "./node-figures.ts";

interface Sources {
  readonly broker: Broker;
  /** Reads this node's own version, disk usage and counters. */
  readonly figures: FiguresApi;
  readonly connect: ConnectPeer | undefined;
}

export class PeerMonitoring implements Monitoring {
  readonly #config: ServerConfig;
  readonly #clock: Clock;
  readonly #sources: Sources;
  readonly #connections: NodeConnections;

  constructor(config: ServerConfig, clock: Clock, sources: Sources) {
    this.#config = config;
    this.#clock = clock;
    this.#sources = sources;
    this.#connections = new NodeConnections(config, sources);
  }

  liveBrokers(): readonly NodeId[] {
    return this.#connections.liveBrokers();
  }

  async layouts(nodeIds: readonly NodeId[]): Promise<readonly NodeLayout[]> {
    const { brokers, topics } = this.#sources.broker.image;
    const counts = new Map(nodeIds.map((nodeId) => [nodeId, { leaders: 0, preferredLeaders: 0, replicas: 0 }]));
    const count = (nodeId: NodeId | undefined, what: "leaders" | "preferredLeaders" | "replicas") => {
      const ofNode = nodeId === undefined ? undefined : counts.get(nodeId);
      if (ofNode !== undefined) ofNode[what] += 1;
    };
    const slicer = new TimeSlicer(this.#clock);
    for (const { partitions } of topics.values()) {
      for (const { leader, replicas } of partitions.values()) {
        count(leader, "leaders");
        count(replicas[0], "preferredLeaders");
        for (const replica of replicas) count(replica, "replicas");
      }
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return nodeIds.map((nodeId) => {
      const { addresses = [], listeners = [] } = brokers.get(nodeId) ?? {};
      const all = [
        ...addresses.map((address) => ({ protocol: "grpc", address })),
        ...listeners.map(({ protocol, address }) => ({ protocol, address })),
        { protocol: "cluster", address: this.#connections.addressOf(nodeId) },
      ];
      return { ...counts.get(nodeId)!, listeners: all.filter(({ address }) => address !== "") };
    });
  }

  quorum(signal: AbortSignal): Promise<QuorumDescription> {
    return this.#sources.broker.api(0).describeQuorum(signal);
  }

  async details(nodeId: NodeId, signal: AbortSignal): Promise<NodeDetails> {
    return this.#node(nodeId).nodeDetails(signal);
  }

  async sample(nodeId: NodeId, signal: AbortSignal): Promise<BrokerSample> {
    return this.#node(nodeId).brokerSample(signal);
  }

  #node(nodeId: NodeId): FiguresApi {
    const { figures } = this.#sources;
    if (nodeId === this.#config["node.id"]) return figures;
    return this.#connections.apiOf(nodeId);
  }
}
