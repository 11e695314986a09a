// Sends the clients of a broker with a stale view elsewhere. The broker may no longer lead anything, but cannot
// name its successors. So it fails the requests that wait, and later disconnects the clients that ask no other broker.

import { ClusterError, type Failure } from "@varve/model";
import type { RequestDeadlines } from "../request-deadlines.ts";
import { type Staleness, viewTickMs } from "./view-monitor.ts";

const sweepIntervalMs = 1_000;
/** A short outage of the network should not cost every client its connection. */
const disconnectAfterMs = 2_500;
/** Clients that are still here by then have found no other broker. This one may be the last, so it serves them. */
const redirectMsMax = 13_000;

/** Kafka clients can choose among brokers. A gateway's clients depend on its node for everything. */
export type ClientKind = "kafka" | "gateway";

export class ClientRedirects {
  readonly #deadlines: Pick<RequestDeadlines, "failOverdue">;
  /** Fails each coordinator request that is waiting. */
  readonly #held = new Set<(error: ClusterError) => void>();
  readonly #listeners: Record<ClientKind, ((reason: string) => void)[]> = { kafka: [], gateway: [] };
  readonly #rejections: Partial<Record<ClientKind, string | undefined>> = {};
  #staleMs = 0;
  #failure: Failure | undefined;

  constructor(deadlines: Pick<RequestDeadlines, "failOverdue">) {
    this.#deadlines = deadlines;
  }

  /** The error for a reader that has found nothing new, while a successor may have more. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Why such clients are turned away at present, if they are. */
  rejectionOf(kind: ClientKind): string | undefined {
    return this.#rejections[kind];
  }

  /** Calls `disconnect` each time that the broker begins to turn such clients away. */
  onRejection(kind: ClientKind, disconnect: (reason: string) => void): void {
    this.#listeners[kind].push(disconnect);
  }

  /** @throws {ClusterError} also NOT_COORDINATOR, if the view is stale while the response is pending. */
  whileCoordinating<T>(response: T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#held.add(reject);
      void Promise.resolve(response)
        .then(resolve, reject)
        .then(() => this.#held.delete(reject));
    });
  }

  /**
   * Call it on each tick of the `ViewMonitor`.
   * @param linkProblem another reason to turn the gateways' clients away.
   */
  tick(staleness: Staleness | undefined, linkProblem: string | undefined): void {
    const isSweepDue = this.#staleMs % sweepIntervalMs === 0;
    this.#staleMs = staleness === undefined ? 0 : this.#staleMs + viewTickMs;
    const isRecent = this.#staleMs < redirectMsMax;
    const failure: Failure | undefined = staleness && { code: "NOT_LEADER_OR_FOLLOWER", message: staleness.message };
    this.#failure = isRecent || staleness?.kind === "behind" ? failure : undefined;
    if (failure !== undefined && isSweepDue) this.#deadlines.failOverdue(sweepIntervalMs, failure);
    if (this.#failure !== undefined && isSweepDue) {
      const error = new ClusterError("NOT_COORDINATOR", this.#failure.message);
      for (const fail of this.#held) fail(error);
      this.#held.clear();
    }
    const reason = this.#staleMs >= disconnectAfterMs ? staleness?.message : undefined;
    this.#setRejection("kafka", isRecent ? reason : undefined);
    this.#setRejection("gateway", reason ?? linkProblem);
  }

  #setRejection(kind: ClientKind, reason: string | undefined): void {
    const wasRejected = this.#rejections[kind] !== undefined;
    this.#rejections[kind] = reason;
    if (reason !== undefined && !wasRejected) for (const disconnect of this.#listeners[kind]) disconnect(reason);
  }
}
