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
  /** How long the broker may hold it for a quota. */
  readonly throttleMs: number;
  /** It waits for jobs until it is interrupted. */
  readonly isWaiting: boolean;
  readonly send: (subscription: JobSubscription) => Promise<readonly Outcome<Value>[]>;
}

interface Pending {
  readonly request: LeaderRequest<unknown>;
  readonly leaderEpochs: readonly number[];
  readonly sentMs: number;
  /** Since when a response is due (monotonic); Infinity while it waits for jobs. */
  dueMs: number;
}

/** A lock's start is measured from the request, so the two clocks must not have time to drift apart. */
const waitMsMax = 60_000;
const overdueCheckMs = 100;
/** As a waiting time, it selects the slowest rate of metadata lookups. */
const idleWaitedMs = 60_000;

export class LeaderSubscription {
  readonly #context: ClientContext;
  readonly #leader: NodeId;
  readonly #ended: AbortSignal;
  readonly #pending = new Set<Pending>();
  readonly #alarm: Alarm;
  #open: { readonly subscription: JobSubscription; readonly address: string; cause?: ClusterError } | undefined;

  /** @param ended later requests fail with its reason. */
  constructor(context: ClientContext, leader: NodeId, ended: AbortSignal) {
    this.#ended = ended;
    this.#context = context;
    this.#leader = leader;
    this.#alarm = new Alarm(context.ports.clock, () => this.#check());
  }

  /** If it fails as a whole, every outcome has that failure. */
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

  /** Ends the wait for jobs. */
  interrupt(): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    for (const pending of this.#pending) {
      if (pending.dueMs < Number.POSITIVE_INFINITY) continue;
      pending.dueMs = nowMs;
      this.#open?.subscription.interrupt();
    }
  }

  /** Fails the requests in flight. The next one subscribes again. */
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

  /** A stalled leader looks like an idle one, so only the metadata tells that it was replaced. */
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
      if (silentMs > 0 && this.#open !== undefined) brokers.onOverdue(this.#open.subscription, dueMs);
      if (moved !== undefined || nowMs - sentMs >= waitMsMax) this.interrupt();
      for (const { topic } of request.partitions) void metadata.refresh(topic, silentMs > 0 ? silentMs : idleWaitedMs);
      this.#alarm.at(nowMs + (silentMs > 0 ? overdueCheckMs : silentMsMax));
    }
  }
}
