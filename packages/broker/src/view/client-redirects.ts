// Sends the clients of a broker with a stale view elsewhere. The broker may no longer lead anything, but cannot
// name its successors. So it fails the requests that wait, and later disconnects the clients that ask no other broker.
// A broker that only suspects a successor may be the last one alive, so it turns clients away only at times.

import { ClusterError, type Failure, renewedSet } from "@varve/model";
import type { RequestDeadlines } from "../calls/request-deadlines.ts";
import { type Staleness, viewTickMs } from "./view-monitor.ts";

const sweepIntervalMs = 1_000;
/**
 * How long the broker's metadata must be stale before it disconnects clients. A short network outage should not
 * cost every client its connection.
 */
const disconnectAfterMs = 2_500;
/**
 * How long a broker with stale metadata turns clients away. Clients that are still here by then have found no
 * other broker. This one may be the last, so it serves them.
 */
const redirectMsMax = 13_000;
/**
 * The interval at which a broker with stale metadata briefly turns clients away again. Clients also arrive later,
 * and subscribers would notice nothing.
 */
const repeatIntervalMs = 60_000;
const repeatMs = 2_000;
/**
 * If a protocol gateway's request takes this long while the node is unready, it is presumed to wait for an
 * unreachable node, and is failed.
 */
const gatewayWaitMsMax = 3_000;

/**
 * The two kinds of client that a stale broker turns away. Kafka clients can choose among brokers, while a
 * gateway's clients depend on its node for everything.
 */
export type ClientKind = "kafka" | "gateway";

interface GatewayRequest {
  readonly startedMs: number;
  readonly fail: (error: ClusterError) => void;
}

export class ClientRedirects {
  readonly #deadlines: Pick<RequestDeadlines, "failOverdue">;
  /** One function per waiting coordinator request, which fails that request. */
  readonly #held = new Set<(error: ClusterError) => void>();
  readonly #listeners: Record<ClientKind, ((reason: string) => void)[]> = { kafka: [], gateway: [] };
  readonly #rejections: Partial<Record<ClientKind, string | undefined>> = {};
  #gatewayRequests = new Set<GatewayRequest>();
  /**
   * The time in milliseconds since the start, counted in periodic checks, so that a stall of this process adds
   * none.
   */
  #nowMs = 0;
  #staleMs = 0;
  /** Whether a request has been failed since the broker's metadata last became stale. */
  #hasRedirected = false;
  #unreadiness: string | undefined;
  #failure: Failure | undefined;

  constructor(deadlines: Pick<RequestDeadlines, "failOverdue">) {
    this.#deadlines = deadlines;
  }

  /** Why a load balancer should avoid this node, if it should. */
  get unreadiness(): string | undefined {
    return this.#unreadiness;
  }

  /** Whether the broker sends readers elsewhere, because a successor may have records and group state that it lacks. */
  get isRedirecting(): boolean {
    return this.#failure !== undefined;
  }

  /**
   * The error that sends a reader which has found nothing new to another broker. Call it only while
   * `isRedirecting`.
   */
  redirectReader(): Failure {
    this.#hasRedirected = true;
    return this.#failure!;
  }

  /** Why the broker turns clients of this kind away at present, if it does. */
  rejectionOf(kind: ClientKind): string | undefined {
    return this.#rejections[kind];
  }

  /** Calls `disconnect` each time that the broker begins to turn clients of this kind away. */
  onRejection(kind: ClientKind, disconnect: (reason: string) => void): void {
    this.#listeners[kind].push(disconnect);
  }

  /**
   * Awaits a coordinator's response, unless this broker's metadata turns out to be stale.
   * @throws {ClusterError} also NOT_COORDINATOR, if the metadata is stale while the response is pending.
   */
  whileCoordinating<T>(response: T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#held.add(reject);
      void Promise.resolve(response)
        .then(resolve, reject)
        .then(() => this.#held.delete(reject));
    });
  }

  /**
   * Calls `fail` once with BROKER_NOT_AVAILABLE, if a gateway's request is overdue while this node is unready.
   * @returns the function to call when the request has ended.
   */
  watchRequest(fail: (error: ClusterError) => void): () => void {
    const request = { startedMs: this.#nowMs, fail };
    this.#gatewayRequests.add(request);
    return () => {
      this.#gatewayRequests.delete(request);
      this.#gatewayRequests = renewedSet(this.#gatewayRequests);
    };
  }

  /**
   * Updates which clients this broker turns away, because its metadata may be stale. Call every `viewTickMs`.
   * @param linkProblem another reason to turn the gateways' clients away.
   */
  tick(staleness: Staleness | undefined, linkProblem: string | undefined): void {
    this.#nowMs += viewTickMs;
    // While most brokers reach each other, they serve more without a quorum than the rest could with one.
    if (staleness !== undefined && staleness.kind !== "divided") return this.#tickWhileStale(staleness, linkProblem);
    this.#staleMs = 0;
    this.#hasRedirected = false;
    this.#failure = undefined;
    this.#unreadiness = linkProblem;
    this.#setRejection("kafka", undefined);
    this.#setRejection("gateway", linkProblem);
    if (linkProblem !== undefined) this.#failGatewayRequests(linkProblem);
  }

  #tickWhileStale({ kind, isLastNode, message }: Staleness, linkProblem: string | undefined): void {
    const isSweepDue = this.#staleMs % sweepIntervalMs === 0;
    this.#staleMs += viewTickMs;
    const isRecent = this.#staleMs < redirectMsMax;
    const isRepeating = !isLastNode && this.#staleMs >= repeatIntervalMs && this.#staleMs % repeatIntervalMs < repeatMs;
    const failure: Failure = { code: "NOT_LEADER_OR_FOLLOWER", message };
    this.#failure = isRecent || isRepeating || kind === "behind" ? failure : undefined;
    if (isSweepDue) this.#failBrokerRequests(failure);

    const reason = this.#staleMs >= disconnectAfterMs ? message : undefined;
    // A stopped majority is far more common than a firewall, so the node then stays in service as far as it can.
    const isProbablyLast = kind === "rejected";
    const outage = isProbablyLast && !isRepeating ? undefined : (reason ?? linkProblem);
    this.#unreadiness = isProbablyLast ? undefined : message;
    const rejectsKafka = (isRecent || isRepeating) && (!isProbablyLast || this.#hasRedirected);
    this.#setRejection("kafka", rejectsKafka ? reason : undefined);
    this.#setRejection("gateway", this.isRedirecting ? outage : undefined);
    if (outage !== undefined) this.#failGatewayRequests(outage);
  }

  #failBrokerRequests(failure: Failure): void {
    if (this.#deadlines.failOverdue(sweepIntervalMs, failure)) this.#hasRedirected = true;
    if (!this.isRedirecting || this.#held.size === 0) return;
    this.#hasRedirected = true;
    const error = new ClusterError("NOT_COORDINATOR", failure.message);
    for (const fail of this.#held) fail(error);
    this.#held.clear();
  }

  #failGatewayRequests(reason: string): void {
    for (const request of [...this.#gatewayRequests])
      if (this.#nowMs - request.startedMs >= gatewayWaitMsMax && this.#gatewayRequests.delete(request))
        request.fail(new ClusterError("BROKER_NOT_AVAILABLE", reason));
  }

  #setRejection(kind: ClientKind, reason: string | undefined): void {
    const wasRejected = this.#rejections[kind] !== undefined;
    this.#rejections[kind] = reason;
    if (reason !== undefined && !wasRejected) for (const disconnect of this.#listeners[kind]) disconnect(reason);
  }
}
