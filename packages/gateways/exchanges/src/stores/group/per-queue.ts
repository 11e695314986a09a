// A node's state for each queue that it uses. The state of deleted queues is dropped as the map grows.

import type { Queue, Topology } from "../../topology/contract.ts";

const sweepSizeMin = 64;

export class PerQueue<State> {
  readonly #topology: Topology;
  readonly #create: (queue: Queue) => State;
  readonly #states = new Map<string, State>();
  #sweepSize = sweepSizeMin;

  constructor(topology: Topology, create: (queue: Queue) => State) {
    this.#topology = topology;
    this.#create = create;
  }

  find({ id }: Queue): State | undefined {
    return this.#states.get(id);
  }

  of(queue: Queue): State {
    return this.#states.get(queue.id) ?? this.#add(queue);
  }

  set({ id }: Queue, state: State): State {
    this.#states.set(id, state);
    return state;
  }

  #add(queue: Queue): State {
    if (this.#states.size >= this.#sweepSize) {
      for (const id of this.#states.keys()) if (this.#topology.queueById(id) === undefined) this.#states.delete(id);
      this.#sweepSize = Math.max(sweepSizeMin, 2 * this.#states.size);
    }
    const state = this.#create(queue);
    this.#states.set(queue.id, state);
    return state;
  }
}
