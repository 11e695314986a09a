// Sends calls to the leader of a catalog shard, in process if that is this broker, and retries them.

import type { CatalogPeerApi, CatalogTable } from "@varve/api";
import { stateTopicOf, type TopicImage } from "@varve/metadata";
import { ClusterError, catalogTopicName, type ErrorCode, failureOf, type PartitionId } from "@varve/model";
import { anySignal, Semaphore, sleep } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { callLeader } from "../coordinators/call-leader.ts";

/** Longer than a stalled follower takes to leave the ISR by default, so such a commit still succeeds. */
const callTimeoutMs = 15_000;
/** In flight for one table, so that a busy table cannot fill the peer connections. */
const callsMax = 64;
const waitingCallsMax = 65_536;
/** No attempt starts later than this. It covers the failover of a broker that hangs. */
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

/** Runs an attempt until it succeeds or fails for good. */
export type Retry = <T>(attempt: () => Promise<T>) => Promise<T>;

export class CatalogRouter {
  readonly #context: BrokerContext;
  readonly #local: CatalogPeerApi;
  readonly #readBarrier: () => Promise<void>;
  readonly #closeSignal: AbortSignal;
  /** By table name. */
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

  /** As this broker knows it. Undefined until the first write. */
  get topic(): TopicImage | undefined {
    return stateTopicOf(this.#context.metadata.image, catalogTopicName);
  }

  /** Asks the controller before it reports no topic, since another broker may just have created it. */
  async currentTopic(signal: AbortSignal): Promise<TopicImage | undefined> {
    if (this.topic === undefined) await attempt(this.#context.clock, callTimeoutMs, signal, this.#readBarrier);
    return this.topic;
  }

  /** Waits without a timer or a call. @throws the signal's reason. */
  async whenCreated(signal: AbortSignal): Promise<void> {
    const { metadata } = this.#context;
    while (this.topic === undefined) await metadata.waitImage(metadata.index + 1, signal);
  }

  /** Also aborts when the broker closes. It is a new signal, since Node 20 warns of more than 10 listeners. */
  signalFor(signal: AbortSignal): AbortSignal {
    return anySignal([signal, this.#closeSignal]);
  }

  /** One attempt. */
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

  /** Runs `work` once the table has capacity for a call. The wait counts against the time for retries. */
  limited<T>(table: CatalogTable, signal: AbortSignal, work: (retry: Retry) => Promise<T>): Promise<T> {
    const limiter = this.#limiters.get(table.name) ?? new Semaphore(callsMax);
    this.#limiters.set(table.name, limiter);
    const retry = this.retryFor(table, signal);
    if (limiter.waiting >= waitingCallsMax && !signal.aborted) {
      const message = `${table.name}: ${waitingCallsMax} calls are waiting`;
      return Promise.reject(new ClusterError("THROTTLING_QUOTA_EXCEEDED", message));
    }
    return limiter.run(() => work(retry), signal);
  }

  /** The result throws COORDINATOR_NOT_AVAILABLE once the time for retries, counted from now, is over. */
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
