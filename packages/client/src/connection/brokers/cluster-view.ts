// The client's list of brokers, merged by broker epoch so that stale responses cannot roll it back.

import type { BrokerDescription, ClusterDescription } from "@varve/api";
import type { NodeId } from "@varve/model";

/** The most brokers that the client remembers. Beyond this, the oldest registrations are evicted. */
export const brokersMax = 1_000;

export class ClusterView {
  #clusterId: string | undefined;
  readonly #brokers = new Map<NodeId, BrokerDescription>();

  /** The cluster's id. Undefined before the first response. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Whether a description is of this client's cluster. Any cluster matches until the id is known. */
  isSameCluster({ clusterId }: ClusterDescription): boolean {
    return this.#clusterId === undefined || this.#clusterId === clusterId;
  }

  /**
   * Merges a description's brokers into the list. Brokers that it omits are kept, since the response may predate
   * their registration.
   */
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

  /** Forgets the cluster's id and brokers, when another cluster has replaced it. */
  reset(): void {
    this.#clusterId = undefined;
    this.#brokers.clear();
  }

  /** Returns a broker's `host:port`, or undefined if the broker is unknown. */
  addressOf(id: NodeId): string | undefined {
    return this.#brokers.get(id)?.address;
  }

  get addresses(): readonly string[] {
    return [...this.#brokers.values()].map(({ address }) => address);
  }
}
