// A worker's subscription at one broker. It opens on demand, and ends if the broker stays silent or is replaced.

import type { JobSubscription, Outcome } from "@varve/api";
import { ClusterError, type NodeId, toFailure } from "@varve/model";
import { Alarm } from "../../base/retries/alarm.ts";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";

export interface LeaderRequest<Value> {
  readonly partitions: readonly (TopicPartition & { readonly leaderEpoch: number })[];
  readonly outcomeCount: number;
  /** How much longer than usual the broker may hold this request to enforce a quota. */
  readonly throttleMs: number;
  /** Whether the broker holds this request until jobs arrive or the worker interrupts it. */
  readonly isWaiting: boolean;
  readonly send: (subscription: JobSubscription) => Promise<readonly Outcome<Value>[]>;
}

interface Pending {
  readonly request: LeaderRequest<unknown>;
  readonly leaderEpochs: readonly number[];
  readonly sentMs: number;
  /**
   * Since when the request's response has been due, on the monotonic clock. Infinity while the request
   * waits for jobs.
   */
  dueMs: number;
}

/**
 * How long a worker's long poll for jobs may wait before the worker replaces it. The worker estimates
 * when a job's lock began as its own send time plus the wait that the broker reports. The two clocks
 * drift apart, so a longer wait would make that estimate less accurate.
 */
const waitMsMax = 60_000;
const overdueCheckMs = 100;
/**
 * The waiting time that an idle worker reports to `metadata.refresh` when it checks for a new
 * partition leader. That method refreshes less often the longer its caller has waited, so this large
 * value selects its slowest rate.
 */
const idleWaitedMs = 60_000;

/**
 * A worker's stream to one leader, which carries its acquires and acks.
 *
 * The stream is closed or open, and any request opens it. A hung leader would block its partitions
 * forever, so a request that times out, or is overdue after a leader change, closes the stream and fails
 * all requests on it.
 */
export class LeaderSubscription {
  readonly #context: ClientContext;
  readonly #leader: NodeId;
  readonly #ended: AbortSignal;
  readonly #pending = new Set<Pending>();
  readonly #alarm: Alarm;
  #open: { readonly subscription: JobSubscription; readonly address: string; cause?: ClusterError } | undefined;

  /**
   * Prepares a subscription at one leader, without opening it.
   * @param ended once this signal has aborted, new requests fail with its reason.
   */
  constructor(context: ClientContext, leader: NodeId, ended: AbortSignal) {
    this.#ended = ended;
    this.#context = context;
    this.#leader = leader;
    this.#alarm = new Alarm(context.ports.clock, () => this.#check());
  }

  /**
   * Sends a request to the leader, and opens the stream if needed. Never rejects: if the whole request
   * fails, each outcome carries that failure.
   */
  async call<Value>(request: LeaderRequest<Value>): Promise<readonly Outcome<Value>[]> {
    const { brokers, ports } = this.#context;
    const nowMs = ports.clock.monotonicMs();
    const leaderEpochs = request.partitions.map(({ leaderEpoch }) => leaderEpoch);
    const pending: Pending = { request, leaderEpochs, sentMs: nowMs, dueMs: request.isWaiting ? Infinity : nowMs };
    let open = this.#open;
    this.#pending.add(pending);
    try {
      this.#ended.throwIfAborted();
      this.#alarm.at(nowMs + silentMsMax);
      open ??= this.#subscribe();
      const outcomes = await request.send(open.subscription);
      brokers.onResponse(open.subscription, open.address);
      return outcomes;
    } catch (error) {
      return new Array(request.outcomeCount).fill({ kind: "failed", failure: toFailure(open?.cause ?? error) });
    } finally {
      this.#pending.delete(pending);
    }
  }

  /** Makes the leader respond now to an acquire request that is waiting for jobs. */
  interrupt(): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    for (const pending of this.#pending) {
      if (pending.dueMs < Number.POSITIVE_INFINITY) continue;
      pending.dueMs = nowMs;
      this.#open?.subscription.interrupt();
    }
  }

  /** Closes the stream and fails its requests with `cause`. The next request opens a new stream. */
  close(cause: ClusterError): void {
    const open = this.#open;
    this.#open = undefined;
    this.#alarm.cancel();
    if (open === undefined) return;
    open.cause = cause;
    open.subscription.close();
  }

  #subscribe() {
    const { brokers } = this.#context;
    const address = brokers.addressOf(this.#leader);
    if (address === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `the address of broker ${this.#leader} is unknown`);
    const subscription = brokers.subscribe(address, () => {
      if (this.#open?.subscription === subscription) this.#open = undefined;
    });
    this.#open = { subscription, address };
    return this.#open;
  }

  /**
   * Times out overdue requests, and watches for a new leader. A hung leader looks just like one without
   * jobs, so only refreshed metadata shows that it was replaced.
   */
  #check(): void {
    const { brokers, metadata, ports } = this.#context;
    const nowMs = ports.clock.monotonicMs();
    for (const { request, leaderEpochs, sentMs, dueMs } of this.#pending) {
      const silentMs = nowMs - dueMs;
      const timeoutMs = brokers.attemptMsMax + request.throttleMs;
      if (silentMs >= 0 && silentMs < Math.min(silentMsMax, timeoutMs)) {
        this.#alarm.at(dueMs + Math.min(silentMsMax, timeoutMs));
        continue;
      }
      const moved = request.partitions.find(({ leaderEpoch }, at) => leaderEpoch !== leaderEpochs[at]);
      if (silentMs >= timeoutMs) {
        const message = `calling broker ${this.#leader}: timed out after ${Math.round(timeoutMs)} ms`;
        return this.close(new ClusterError("REQUEST_TIMED_OUT", message));
      }
      if (silentMs > 0 && moved !== undefined)
        return this.close(
          new ClusterError("NOT_LEADER_OR_FOLLOWER", `${moved.topic}-${moved.partition} has a new leader`),
        );
      if (moved !== undefined || nowMs - sentMs >= waitMsMax) this.interrupt();
      for (const { topic } of request.partitions) void metadata.refresh(topic, silentMs > 0 ? silentMs : idleWaitedMs);
      this.#alarm.at(nowMs + (silentMs > 0 ? overdueCheckMs : silentMsMax));
    }
  }
}
