// A simulated client node. It runs a loop of operations and restarts the loop when it is killed.

import type { ClientPorts } from "@varve/client";
import type { Death, Random, SimNode, SimPorts, World } from "@varve/sim";
import type { ClientNode } from "../faults/server-faults.ts";
import type { SharedState } from "./shared-state.ts";

/** The context of one incarnation of a client. */
export interface ClientContext {
  readonly shared: SharedState;
  readonly ports: ClientPorts & Pick<SimPorts, "tcp">;
  /** Identifies this incarnation in the history; unique across all clients. */
  readonly process: number;
  readonly random: Random;
}

/** Resolves when the workload ends. Never resolves if the process is killed first. */
export type ClientLoop = (context: ClientContext) => Promise<void>;

export class SimClient implements ClientNode {
  readonly name: string;
  readonly node: SimNode;
  readonly #world: World;
  readonly #shared: SharedState;
  readonly #loop: ClientLoop;
  #incarnation = 0;
  #isDone = false;

  constructor(name: string, world: World, shared: SharedState, loop: ClientLoop) {
    this.name = name;
    this.node = world.node(name);
    this.#world = world;
    this.#shared = shared;
    this.#loop = loop;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  start(): void {
    const incarnation = ++this.#incarnation;
    const ports = this.node.boot();
    const process = this.#shared.nextProcess();
    const random = this.#world.random.stream(`client/${this.name}/${incarnation}`);
    this.#loop({ shared: this.#shared, ports, process, random }).then(
      () => {
        if (incarnation === this.#incarnation) this.#isDone = true;
      },
      (error: unknown) =>
        this.#shared.report(
          `client ${this.name} failed: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
        ),
    );
  }

  replace(death: Death = "process"): void {
    if (this.#isDone) return;
    this.node.kill(death);
    this.start();
  }
}
