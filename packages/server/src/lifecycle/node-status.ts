// Where a node is between its start and its exit, as its probes and its peers see it.

import type { NodePhase } from "@varve/api";
import type { Broker, PeerTable } from "@varve/broker";
import type { Controller, Quorum } from "@varve/controller";
import type { LogStore } from "@varve/log";
import { invariant, type NodeId } from "@varve/model";
import type { Ports } from "@varve/runtime";
import type { ReadinessCheck } from "../observed.ts";
import { readinessChecks } from "../readiness.ts";
import { IsrRejoin } from "./isr-rejoin.ts";
import { catchUpWithQuorum } from "./quorum-catch-up.ts";
import { StopGuard } from "./stop-guard.ts";

export interface NodeStatusOptions extends Pick<Ports, "clock" | "entropy" | "logger"> {
  readonly nodeId: NodeId;
  /** The setting `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  readonly loopDelayMs: (() => number) | undefined;
}

/** The components of a node that has joined its cluster. It has a broker, a controller or both. */
export interface JoinedNode {
  readonly logs: LogStore;
  readonly broker: Broker | undefined;
  readonly controller: Controller | undefined;
  readonly quorum: Quorum | undefined;
  /** Undefined in a single-node cluster. */
  readonly peerTable: PeerTable | undefined;
  /** Whether the broker gets its metadata from the controller in this process. */
  readonly hasLocalMetadata: boolean;
}

export class NodeStatus {
  readonly #options: NodeStatusOptions;
  readonly #lifetime = new AbortController();
  #awaited: () => string = () => "the data directory";
  #joined: { readonly node: JoinedNode; readonly guard: StopGuard; readonly rejoin?: IsrRejoin } | undefined;
  #isBehindQuorum = false;
  #isServing = false;
  #isStopping = false;

  constructor(options: NodeStatusOptions) {
    this.#options = options;
  }

  get phase(): NodePhase {
    return this.#joined?.guard.phase ?? (this.#joined === undefined || this.#isBehindQuorum ? "starting" : "running");
  }

  /** Records what the startup is waiting for from now on, which the health probes report. */
  waitsFor(what: string | (() => string)): void {
    this.#awaited = typeof what === "string" ? () => what : what;
  }

  /** Records that the node has joined the cluster, and begins to watch it catch up. */
  join(node: JoinedNode): void {
    const { broker, controller, quorum, peerTable, hasLocalMetadata } = node;
    const { clock, nodeId } = this.#options;
    const { signal } = this.#lifetime;
    const image = () => (broker ?? controller!).image;
    const guard = new StopGuard({ ...this.#options, peerTable, image });
    const rejoin = broker && peerTable && new IsrRejoin({ ...this.#options, peerTable, image });
    this.#joined = { node, guard, ...(rejoin && { rejoin }) };
    void rejoin?.watch(signal);
    if (controller === undefined || quorum === undefined || peerTable === undefined) return;
    // A broker that has seen its registration in the local controller proves that one caught up.
    if (broker !== undefined && (hasLocalMetadata || !image().controllers.some((voter) => voter.nodeId === nodeId)))
      return;
    this.#isBehindQuorum = true;
    void catchUpWithQuorum({ clock, peerTable, controller, quorum }, signal).then(() => {
      this.#isBehindQuorum = signal.aborted;
    });
  }

  /** Marks the node as serving. Call it once all listeners are open. */
  acceptRequests(): void {
    this.#isServing = true;
  }

  /** Runs the checks of the readiness probe, `/readyz`. */
  readiness(): readonly ReadinessCheck[] {
    if (this.#isStopping) return [{ name: "listener", problem: "shutting down" }];
    if (this.#joined === undefined) return [{ name: "listener", problem: this.#startupProblem }];
    const { node, rejoin } = this.#joined;
    const { logs, broker, controller, peerTable, hasLocalMetadata } = node;
    const loopDelayMs = this.#options.loopDelayMs?.();
    const checks = [...readinessChecks({ isServing: this.#isServing, logs, loopDelayMs })];
    if (broker !== undefined && !hasLocalMetadata) checks.push({ name: "metadata", problem: broker.orphaned?.message });
    if (broker !== undefined && peerTable !== undefined)
      checks.push({
        name: "view",
        problem: broker.redirects.unreadiness,
        isCatchUp: true,
      });
    if (rejoin !== undefined) checks.push({ name: "replication", problem: rejoin.problem, isCatchUp: true });
    if (controller !== undefined && peerTable !== undefined) {
      const problem = this.#isBehindQuorum ? "this controller has yet to catch up with an active one" : undefined;
      checks.push({ name: "quorum", problem, isCatchUp: true });
    }
    return checks;
  }

  /** Runs the checks of `/stopz`, which pass if the node is safe to stop. */
  async stopChecks(): Promise<readonly ReadinessCheck[]> {
    return this.#joined?.guard.checks() ?? [{ name: "listener", problem: this.#startupProblem }];
  }

  /**
   * Makes the readiness probe fail from now on.
   * @returns the guard that decides when the node may stop.
   */
  beginShutdown(): StopGuard {
    invariant(this.#joined !== undefined, "only a node that has joined shuts down");
    this.#isStopping = true;
    return this.#joined.guard;
  }

  close(): void {
    this.#lifetime.abort();
  }

  get #startupProblem(): string {
    return `starting; waiting for ${this.#awaited()}`;
  }
}
