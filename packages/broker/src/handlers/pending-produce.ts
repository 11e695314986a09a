// Collects a produce request's per-partition results, until all are in or the request times out.

import type { ProduceRequest, ProduceResult } from "@varve/api";
import { appended, type Failure, isBlockingCause, type NodeId, type Offset } from "@varve/model";
import type { CommitWait, Leadership } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import type { PendingRequest } from "../request-deadlines.ts";

const timedOut: Failure = {
  code: "REQUEST_TIMED_OUT",
  message: "the write did not complete within the request timeout; it may still be stored",
};

/** An appended batch of an idempotent producer, which can send it again without storing it twice. */
interface RetriableCommit {
  readonly entry: number;
  readonly leadership: Leadership;
  readonly end: Offset;
  readonly wait: CommitWait;
}

export class PendingProduce implements PendingRequest {
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly #context: BrokerContext;
  readonly #results: Array<ProduceResult | undefined>;
  readonly #resolve: (results: readonly ProduceResult[]) => void;
  /** Pending waits for log capacity or for a commit. */
  #waits: { cancel(): void }[] = [];
  #retriable: RetriableCommit[] = [];
  #remaining: number;
  #isSubmitted = false;

  constructor(context: BrokerContext, request: ProduceRequest, resolve: (results: readonly ProduceResult[]) => void) {
    this.#context = context;
    this.startedMs = context.clock.monotonicMs();
    this.deadlineMs = this.startedMs + request.timeoutMs;
    this.#remaining = request.entries.length;
    this.#results = new Array(request.entries.length).fill(undefined);
    this.#resolve = resolve;
  }

  isSettled(entry: number): boolean {
    return this.#results[entry] !== undefined;
  }

  settle(entry: number, result: ProduceResult): void {
    if (this.isSettled(entry)) return;
    this.#results[entry] = result;
    this.#remaining -= 1;
    if (this.#remaining === 0 && this.#isSubmitted) {
      this.#context.deadlines.remove(this);
      this.#resolve(this.#results as ProduceResult[]);
    }
  }

  fail(entry: number, failure: Failure): void {
    this.#context.metrics.rejectedBatches.add(1, { code: failure.code });
    this.settle(entry, { kind: "failed", failure });
  }

  /** Marks all entries as submitted, which allows the response to complete. */
  markSubmitted(): void {
    this.#isSubmitted = true;
    if (this.#remaining === 0) this.#resolve(this.#results as ProduceResult[]);
    else this.#context.deadlines.add(this);
  }

  /** Registers a wait to cancel on timeout. A cancelled append never runs and releases its batch. */
  waitsFor(wait: { cancel(): void }): void {
    this.#waits = appended(this.#waits, wait);
  }

  /** As `waitsFor`, but `onLate` may end the wait. */
  waitsForRetriable(commit: RetriableCommit): void {
    this.#retriable = appended(this.#retriable, commit);
  }

  /**
   * Fails the batches that cannot commit for now. One response covers all partitions of the request,
   * so they would hold up the healthy ones until the timeout.
   */
  onLate(): void {
    for (const commit of this.#retriable) {
      const obstacle = this.isSettled(commit.entry) ? undefined : this.#obstacleTo(commit);
      if (obstacle === undefined) continue;
      commit.wait.cancel();
      const message = `${obstacle}; the write may still be stored`;
      this.settle(commit.entry, { kind: "failed", failure: { code: "NOT_ENOUGH_REPLICAS_AFTER_APPEND", message } });
    }
  }

  expire(failure: Failure = timedOut): void {
    for (const wait of this.#waits) wait.cancel();
    for (const { wait } of this.#retriable) wait.cancel();
    for (let entry = 0; entry < this.#results.length; entry += 1) this.settle(entry, { kind: "failed", failure });
  }

  #obstacleTo({ leadership, end }: RetriableCommit): string | undefined {
    if (leadership.tooFewInSync !== undefined) return leadership.tooFewInSync.message;
    const { nodeId, metadata } = this.#context;
    const stopsWrites = (id: NodeId) => {
      const demotion = metadata.image.brokers.get(id)?.demotion;
      return demotion !== undefined && isBlockingCause(demotion.cause);
    };
    const degraded = [nodeId, ...leadership.awaitedFollowers(end)].find(stopsWrites);
    return degraded === undefined ? undefined : `the partition needs broker ${degraded}, which is degraded`;
  }
}
