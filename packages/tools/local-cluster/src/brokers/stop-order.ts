// Orders the shutdown of a node's brokers. All get the signal together, so that other nodes see the
// whole node stop. No broker closes before all gateways are drained, and the first one exits last.

import type { NodeId } from "@varve/model";

/**
 * Waits until each of a set of brokers has reached some step of its shutdown. Nothing waits until `expect` names
 * them.
 */
class Barrier {
  #missing = new Set<NodeId>();
  readonly #waiting: (() => void)[] = [];

  expect(brokerIds: readonly NodeId[]): void {
    this.#missing = new Set(brokerIds);
  }

  arrive(brokerId: NodeId): void {
    this.#missing.delete(brokerId);
    if (this.#missing.size === 0) for (const wake of this.#waiting.splice(0)) wake();
  }

  async wait(): Promise<void> {
    if (this.#missing.size > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}

/** Orders the shutdown of a node's brokers. Until `begin`, a broker that stops by itself waits for nothing. */
export class StopOrder {
  readonly #firstId: NodeId;
  readonly #gateways = new Barrier();
  readonly #extras = new Barrier();

  constructor(firstId: NodeId) {
    this.#firstId = firstId;
  }

  begin(serving: readonly NodeId[]): void {
    this.#gateways.expect(serving);
    this.#extras.expect(serving.filter((id) => id !== this.#firstId));
  }

  exited(brokerId: NodeId): void {
    this.#gateways.arrive(brokerId);
    this.#extras.arrive(brokerId);
  }

  whenGatewaysDrained(brokerId: NodeId): Promise<void> {
    this.#gateways.arrive(brokerId);
    return this.#gateways.wait();
  }

  async whenDependentsStopped(brokerId: NodeId): Promise<void> {
    if (brokerId === this.#firstId) await this.#extras.wait();
  }
}
