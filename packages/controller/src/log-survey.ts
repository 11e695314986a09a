// Collects the log positions that decide/unclean-recovery.ts compares. The partitions have no
// running leader, so their logs do not change meanwhile.

import type { BrokerRegistration, ConnectPeer, LogPosition, LogPositionQuery } from "@varve/api";
import { ClusterError, failureOf, hostOf, type NodeId, partitionKey } from "@varve/model";
import { type Clock, type Logger, retry, untilAborted } from "@varve/runtime";
import { type Contest, mostComplete } from "./decide/unclean-recovery.ts";

/**
 * The most partitions in one query for a broker's log positions, which the controller compares to choose leaders
 * after a crash.
 */
export const queriedPartitionsMax = 1_000;
/**
 * The timeout of a query for a broker's log positions, per `queriedPartitionsMax` partitions that are being
 * compared in all. A broker with many partitions is also slow to apply the metadata changes of a crash.
 */
const queryTimeoutMs = 800;
const queryTimeoutMsMax = 6_000;
const retryBackoffMs = 50;
/** How long the collected log positions are kept for the broker's next attempt to register. */
const keptMs = 15_000;

export interface SurveyPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connect: ConnectPeer | undefined;
}

/** By partition key, the replicas that should lead instead of the registering broker. */
export type Successors = ReadonlyMap<string, NodeId>;

export interface SurveyRequest {
  readonly contests: readonly Contest[];
  /**
   * A summary of the partitions whose leader is in question (`contests`). It changes whenever the log positions
   * collected for them may be stale.
   */
  readonly fingerprint: string;
}

interface KeptSurvey {
  readonly key: string;
  readonly successors: Promise<Successors>;
  readonly lifetime: AbortController;
  expiresMs: number;
}

/**
 * Asks replicas for their log positions, to decide which of them leads after a broker's crash. At most one such
 * comparison (a survey) runs per broker. It outlives the request that started it, because a broker waits only 2 s
 * for each attempt to register.
 */
export class LogSurveys {
  readonly #ports: SurveyPorts;
  readonly #surveys = new Map<NodeId, KeptSurvey>();
  #isClosed = false;

  constructor(ports: SurveyPorts) {
    this.#ports = ports;
  }

  /**
   * Finds the replicas that have longer logs than a broker returning from a crash, and should lead instead. It
   * starts comparing the logs, or joins the comparison that an earlier attempt to register started for the same
   * partitions.
   * @throws {ClusterError} NOT_CONTROLLER if the comparison is cancelled; the signal's reason.
   */
  async successors(
    registration: BrokerRegistration,
    { contests, fingerprint }: SurveyRequest,
    signal: AbortSignal,
  ): Promise<Successors> {
    signal.throwIfAborted();
    if (this.#isClosed) throw cancelled();
    const key = `${registration.incarnation} ${fingerprint}`;
    const kept = this.#surveys.get(registration.brokerId);
    const isCurrent = kept?.key === key && this.#ports.clock.monotonicMs() < kept.expiresMs;
    return untilAborted((isCurrent ? kept : this.#start(registration, contests, key)).successors, signal);
  }

  /** Discards the log positions collected for a broker's registration. Call once that registration is decided. */
  forget(brokerId: NodeId): void {
    this.#surveys.get(brokerId)?.lifetime.abort(cancelled());
    this.#surveys.delete(brokerId);
  }

  close(): void {
    this.#isClosed = true;
    for (const brokerId of this.#surveys.keys()) this.forget(brokerId);
  }

  #start(registration: BrokerRegistration, contests: readonly Contest[], key: string): KeptSurvey {
    this.forget(registration.brokerId);
    const lifetime = new AbortController();
    const survey = new Survey(this.#ports, registration, contests, lifetime.signal);
    const successors = survey.run().finally(() => {
      // A broker that did not respond may do so by the next attempt.
      kept.expiresMs = this.#ports.clock.monotonicMs() + (survey.isComplete ? keptMs : 0);
    });
    const kept: KeptSurvey = { key, successors, lifetime, expiresMs: Number.POSITIVE_INFINITY };
    this.#surveys.set(registration.brokerId, kept);
    return kept;
  }
}

function cancelled(): ClusterError {
  return new ClusterError("NOT_CONTROLLER", "the controller stopped comparing the logs of this broker's partitions");
}

type Endpoint = Pick<BrokerRegistration, "clusterAddress" | "incarnation">;

class Survey {
  readonly #ports: SurveyPorts;
  readonly #registration: BrokerRegistration;
  readonly #contests: readonly Contest[];
  readonly #signal: AbortSignal;
  readonly #timeoutMs: number;
  /** The brokers that have failed a query for their log positions, and get no further ones. */
  readonly #failed = new Set<NodeId>();

  constructor(ports: SurveyPorts, registration: BrokerRegistration, contests: readonly Contest[], signal: AbortSignal) {
    this.#ports = ports;
    this.#registration = registration;
    this.#contests = contests;
    this.#signal = signal;
    this.#timeoutMs = Math.min(queryTimeoutMsMax, queryTimeoutMs * Math.ceil(contests.length / queriedPartitionsMax));
  }

  get isComplete(): boolean {
    return this.#failed.size === 0;
  }

  async run(): Promise<Successors> {
    const successors = new Map<string, NodeId>();
    for (let at = 0; at < this.#contests.length; at += queriedPartitionsMax) {
      if (this.#failed.has(this.#registration.brokerId)) break;
      await this.#compare(this.#contests.slice(at, at + queriedPartitionsMax), successors);
    }
    return successors;
  }

  async #compare(contests: readonly Contest[], successors: Map<string, NodeId>): Promise<void> {
    const ownQueries = contests.map(({ id }) => ({ id, epoch: -1 }));
    const own = await this.#positions(this.#registration.brokerId, this.#registration, ownQueries);
    const asked = [...new Set(contests.flatMap(({ rivals }) => rivals))].map(async (broker) => {
      const shared = contests.filter(({ rivals }) => rivals.includes(broker));
      const queries = shared.map(({ id }) => ({ id, epoch: own.get(partitionKey(id))?.lastEpoch ?? -1 }));
      return [broker.id, await this.#positions(broker.id, broker, queries)] as const;
    });
    const responses = await Promise.all(asked);
    for (const [key, position] of own) {
      const rivals = responses
        .filter(([, found]) => found.has(key))
        .map(([node, found]) => [node, found.get(key)!] as const);
      const successor = mostComplete(position, new Map(rivals));
      if (successor !== undefined) successors.set(key, successor);
    }
  }

  /**
   * Asks a broker for its log positions. A broker fsyncs logs only for a short time per query, so this asks again
   * for the unsynced ones while their number falls.
   * @returns positions by partition key.
   */
  async #positions(
    nodeId: NodeId,
    endpoint: Endpoint,
    queries: readonly LogPositionQuery[],
  ): Promise<ReadonlyMap<string, LogPosition>> {
    const found = new Map<string, LogPosition>();
    const isUnsynced = ({ id }: LogPositionQuery) => {
      const position = found.get(partitionKey(id));
      return position !== undefined && position.durableEnd < position.logEnd;
    };
    for (let asked = queries; asked.length > 0 && !this.#failed.has(nodeId);) {
      for (const position of await this.#query(nodeId, endpoint, asked)) found.set(partitionKey(position.id), position);
      const unsynced = asked.filter(isUnsynced);
      asked = unsynced.length < asked.length ? unsynced : [];
    }
    return found;
  }

  /**
   * Sends one query for log positions, and retries network errors until the timeout. After a power loss, the
   * shared connection still belongs to the broker's previous incarnation, and the first call on it is reset.
   * @returns no positions if that incarnation does not respond in time.
   */
  async #query(
    nodeId: NodeId,
    { clusterAddress, incarnation }: Endpoint,
    queries: readonly LogPositionQuery[],
  ): Promise<readonly LogPosition[]> {
    const { clock, logger, connect } = this.#ports;
    const signal = this.#signal;
    signal.throwIfAborted();
    if (connect === undefined || hostOf(clusterAddress) === undefined) return [];
    const connection = connect(clusterAddress, nodeId);
    const lastRetryMs = clock.monotonicMs() + this.#timeoutMs - retryBackoffMs;
    const timer = clock.setTimer(this.#timeoutMs, () => void connection.close());
    try {
      const positions = await retry(() => connection.node.logPositions(queries, signal), {
        clock,
        signal,
        backoff: retryBackoffMs,
        shouldRetry: (error) => failureOf(error).code === "NETWORK_EXCEPTION" && clock.monotonicMs() < lastRetryMs,
      });
      return positions.filter((position) => position.incarnation === incarnation);
    } catch (error) {
      signal.throwIfAborted();
      this.#failed.add(nodeId);
      logger.warn("electing leaders without this broker's log positions", {
        broker: nodeId,
        reason: failureOf(error).message,
      });
      return [];
    } finally {
      timer.cancel();
      void connection.close();
    }
  }
}
