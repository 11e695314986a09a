// Sends calls to the leader of a catalog shard, in process if that is this broker, and retries them.

import type { CatalogPeerApi, CatalogTable } from "@varve/api";
import { stateTopicOf, type TopicImage } from "@varve/metadata";
import { ClusterError, catalogTopicName, type ErrorCode, failureOf, getOrInsert, type PartitionId } from "@varve/model";
import { anySignal, Semaphore, sleep } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { callLeader } from "../coordinators/call-leader.ts";

/**
 * The timeout of one call to the leader of a partition of the catalog (the internal key-value store). It is longer
 * than a stalled follower takes to leave the ISR by default, so that a commit which waits for that still succeeds.
 */
const callTimeoutMs = 15_000;
/**
 * The most calls in flight for one table of the catalog (the internal key-value store), so that a busy table
 * cannot fill the peer connections.
 */
const callsMax = 64;
const waitingCallsMax = 65_536;
/** How long a call to the catalog (the internal key-value store) is retried. This covers a hung broker's failover. */
const retryMsMax = 20_000;
const [firstBackoffMs, backoffMsMax] = [5, 200];

const transientCodes: readonly ErrorCode[] = [
  "BROKER_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
  "NETWORK_EXCEPTION",
  "NOT_COORDINATOR",
  "REQUEST_TIMED_OUT",
  "THROTTLING_QUOTA_EXCEEDED",
];

/** Repeats an attempt until it succeeds or fails permanently. */
export type Retry = <T>(attempt: () => Promise<T>) => Promise<T>;

export class CatalogRouter {
  readonly #context: BrokerContext;
  readonly #local: CatalogPeerApi;
  readonly #readBarrier: () => Promise<void>;
  readonly #closeSignal: AbortSignal;
  /** The semaphores that limit the calls in flight to each catalog table, by table name. */
  readonly #limiters = new Map<string, Semaphore>();

  constructor(
    context: BrokerContext,
    local: CatalogPeerApi,
    readBarrier: () => Promise<void>,
    closeSignal: AbortSignal,
  ) {
    this.#context = context;
    this.#local = local;
    this.#readBarrier = readBarrier;
    this.#closeSignal = closeSignal;
  }

  /** The catalog's internal topic, as this broker's metadata has it. Undefined until the first write creates it. */
  get topic(): TopicImage | undefined {
    return stateTopicOf(this.#context.metadata.image, catalogTopicName);
  }

  /**
   * Returns the catalog's internal topic. Asks the controller before it returns undefined, since another broker
   * may just have created the topic.
   */
  async currentTopic(signal: AbortSignal): Promise<TopicImage | undefined> {
    if (this.topic === undefined) await attempt(this.#context.clock, callTimeoutMs, signal, this.#readBarrier);
    return this.topic;
  }

  /**
   * Resolves when the metadata has the catalog's topic. The wait needs no timer or call.
   * @throws the signal's reason.
   */
  async whenCreated(signal: AbortSignal): Promise<void> {
    const { metadata } = this.#context;
    while (this.topic === undefined) await metadata.waitImage(metadata.index + 1, signal);
  }

  /**
   * Returns a signal that aborts with `signal` or when the broker closes. Each call gets a new one, since Node 20
   * warns of more than 10 listeners.
   */
  signalFor(signal: AbortSignal): AbortSignal {
    return anySignal([signal, this.#closeSignal]);
  }

  /** Calls the leader of one partition of the catalog's topic once, with a timeout and without retries. */
  call<T>(
    { partition }: PartitionId,
    signal: AbortSignal,
    call: (peer: CatalogPeerApi, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { peers, nodeId } = this.#context;
    const leader = this.topic?.partitions.get(partition)?.leader;
    if (leader === undefined)
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${catalogTopicName}-${partition} has no leader`);
    const peer = leader === nodeId ? this.#local : peers.node(leader).catalog;
    return callLeader(this.#context, leader, callTimeoutMs, anySignal([signal]), (within) => call(peer, within));
  }

  /**
   * Runs `work` once the table has fewer than `callsMax` calls in flight. The wait counts against the time for
   * retries.
   */
  limited<T>(table: CatalogTable, signal: AbortSignal, work: (retry: Retry) => Promise<T>): Promise<T> {
    const limiter = getOrInsert(this.#limiters, table.name, () => new Semaphore(callsMax));
    const retry = this.retryFor(table, signal);
    if (limiter.waiting >= waitingCallsMax && !signal.aborted) {
      const message = `${table.name}: ${waitingCallsMax} calls are waiting`;
      return Promise.reject(new ClusterError("THROTTLING_QUOTA_EXCEEDED", message));
    }
    return limiter.run(() => work(retry), signal);
  }

  /**
   * Returns a function that retries transient failures. It throws COORDINATOR_NOT_AVAILABLE once `retryMsMax`,
   * counted from now, has passed.
   */
  retryFor({ name }: CatalogTable, signal: AbortSignal): Retry {
    const { clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + retryMsMax;
    return async (work) => {
      let cause = "earlier calls have not ended";
      for (let backoffMs = firstBackoffMs; clock.monotonicMs() < deadlineMs; backoffMs *= 2) {
        try {
          return await work();
        } catch (error) {
          signal.throwIfAborted();
          const { code, message } = failureOf(error);
          if (!transientCodes.includes(code)) throw error;
          cause = message;
        }
        await sleep(clock, Math.min(backoffMs, backoffMsMax), anySignal([signal]));
      }
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${name} are not available: ${cause}`);
    };
  }
}
