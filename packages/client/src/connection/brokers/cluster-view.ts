// The client's list of brokers, merged by broker epoch so that stale responses cannot roll it back.

import type { BrokerDescription, ClusterDescription } from "@varve/api";
import type { NodeId } from "@varve/model";

/** Beyond this, the oldest registrations are evicted. */
export const brokersMax = 1_000;

export class ClusterView {
  #clusterId: string | undefined;
  readonly #brokers = new Map<NodeId, BrokerDescription>();

  /** Undefined before the first response. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Any cluster matches until the cluster id is known. */
  isSameCluster({ clusterId }: ClusterDescription): boolean {
    return this.#clusterId === undefined || this.#clusterId === clusterId;
  }

  /** Keeps brokers that `cluster` omits, since the response may predate their registration. */
  merge(cluster: ClusterDescription): void {
    this.#clusterId = cluster.clusterId;
    for (const broker of cluster.brokers) {
      const known = this.#brokers.get(broker.id);
      // Broker epochs increase with every registration in the cluster.
      if (known === undefined || known.epoch < broker.epoch) this.#brokers.set(broker.id, broker);
    }
    if (this.#brokers.size <= brokersMax) return;
    const oldestFirst = [...this.#brokers.values()].sort((one, other) => one.epoch - other.epoch);
    for (const { id } of oldestFirst.slice(0, this.#brokers.size - brokersMax)) this.#brokers.delete(id);
  }

  /** Called when another cluster has replaced this one. */
  reset(): void {
    this.#clusterId = undefined;
    this.#brokers.clear();
  }

  /** `host:port`; undefined when the broker is not known. */
  addressOf(id: NodeId): string | undefined {
    return this.#brokers.get(id)?.address;
  }

  get addresses(): readonly string[] {
    return [...this.#brokers.values()].map(({ address }) => address);
  }
}
