// Keeps one process per node running, and lets tests kill, pause and restart them. A process must
// print a line when it is ready, obey `requestShutdown`, and exit when its IPC channel closes.

import type { NodeId } from "@varve/model";
import type { Program } from "./node-process.ts";
import { type NodeEvent, type NodeState, SupervisedNode } from "./supervised-node.ts";

export interface NodeArguments {
  readonly nodeId: NodeId;
  readonly args: readonly string[];
}

/** A node is down and will not be restarted automatically. */
export class NodeDownError extends Error {
  override readonly name = "NodeDownError";
  readonly nodeId: NodeId;

  constructor(nodeId: NodeId, why: string) {
    super(`node ${nodeId} is down. ${why}`);
    this.nodeId = nodeId;
  }
}

export class Supervisor {
  readonly #nodes: ReadonlyMap<NodeId, SupervisedNode>;
  readonly #waiting: (() => void)[] = [];

  constructor(program: Program, nodes: readonly NodeArguments[], notify: (nodeId: NodeId, event: NodeEvent) => void) {
    const supervise = ({ nodeId, args }: NodeArguments) =>
      new SupervisedNode(program, args, (event) => {
        notify(nodeId, event);
        if (event.kind !== "line") for (const wake of this.#waiting.splice(0)) wake();
      });
    this.#nodes = new Map(nodes.map((node) => [node.nodeId, supervise(node)]));
  }

  get nodeIds(): readonly NodeId[] {
    return [...this.#nodes.keys()];
  }

  stateOf(nodeId: NodeId): NodeState {
    return this.#node(nodeId).state;
  }

  /** A node's current process id, which changes with each restart. */
  pidOf(nodeId: NodeId): number | undefined {
    return this.#node(nodeId).pid;
  }

  start(nodeIds: readonly NodeId[] = this.nodeIds): void {
    for (const nodeId of nodeIds) this.#node(nodeId).start();
  }

  /**
   * Resolves when all the nodes are serving.
   * @throws {NodeDownError} if one stays down.
   */
  async whenServing(signal: AbortSignal, nodeIds: readonly NodeId[] = this.nodeIds): Promise<void> {
    const isSettled = (states: readonly NodeState[]) =>
      states.some(({ kind }) => kind === "down") || states.every(({ kind }) => kind === "serving");
    await this.until(isSettled, signal, nodeIds);
    for (const nodeId of nodeIds) {
      const state = this.stateOf(nodeId);
      if (state.kind === "down") throw new NodeDownError(nodeId, state.why);
    }
  }

  /** Resolves when `predicate` holds for the nodes' states, listed in the order of `nodeIds`. Rejects on abort. */
  async until(
    predicate: (states: readonly NodeState[]) => boolean,
    signal: AbortSignal,
    nodeIds: readonly NodeId[] = this.nodeIds,
  ): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      if (predicate(nodeIds.map((nodeId) => this.stateOf(nodeId)))) return;
      await this.#nextChange(signal);
    }
  }

  /** Requests a shutdown, and sends SIGKILL after `graceMs`. Resolves when the processes have exited. */
  async stop(nodeIds: readonly NodeId[], graceMs: number): Promise<void> {
    for (const nodeId of nodeIds) this.#node(nodeId).stop("graceful");
    const killTimer = setTimeout(() => this.#killAll(nodeIds), graceMs);
    await this.#whenExited(nodeIds).finally(() => clearTimeout(killTimer));
  }

  /** Sends SIGKILL to a node and waits for its exit. The node stays down until `start`. */
  async kill(nodeId: NodeId): Promise<void> {
    this.#killAll([nodeId]);
    await this.#whenExited([nodeId]);
  }

  /** Sends SIGKILL to a node, which is then restarted as after any crash. */
  crash(nodeId: NodeId): void {
    this.#node(nodeId).signal("SIGKILL");
  }

  /** Suspends a node's process until `resume`. Its sockets and files stay open. Throws on Windows. */
  pause(nodeId: NodeId): void {
    this.#node(nodeId).signal("SIGSTOP");
  }

  resume(nodeId: NodeId): void {
    this.#node(nodeId).signal("SIGCONT");
  }

  /** Sends JSON to a node's process over its IPC channel. The message is lost if none is running. */
  send(nodeId: NodeId, message: object): void {
    this.#node(nodeId).send(message);
  }

  /** Sends SIGKILL to all nodes without waiting, for use in an exit handler. */
  killAll(): void {
    this.#killAll(this.nodeIds);
  }

  #killAll(nodeIds: readonly NodeId[]): void {
    for (const nodeId of nodeIds) this.#node(nodeId).stop("kill");
  }

  async #whenExited(nodeIds: readonly NodeId[]): Promise<void> {
    await this.until((states) => states.every(({ kind }) => kind === "down"), new AbortController().signal, nodeIds);
  }

  #nextChange(signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = () => resolve();
    this.#waiting.push(wake);
    signal.addEventListener("abort", wake, { once: true });
    return promise.finally(() => signal.removeEventListener("abort", wake));
  }

  #node(nodeId: NodeId): SupervisedNode {
    const node = this.#nodes.get(nodeId);
    if (node === undefined) throw new RangeError(`there is no node ${nodeId}; there are ${this.nodeIds.join(", ")}`);
    return node;
  }
}
