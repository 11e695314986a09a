// Collects a produce request's per-partition results, until all are in or the request times out.

import type { ProduceRequest, ProduceResult } from "@varve/api";
import { appended, type Failure, isBlockingCause, type NodeId, type Offset } from "@varve/model";
import type { CommitWait, Leadership } from "@varve/partition";
import type { PendingRequest } from "../calls/request-deadlines.ts";
import type { BrokerContext } from "../context.ts";

const timedOut: Failure = {
  code: "REQUEST_TIMED_OUT",
  message: "the write did not complete within the request timeout; it may still be stored",
};

/** An appended batch that waits for its commit. */
interface PendingCommit {
  readonly entry: number;
  readonly leadership: Leadership;
  readonly end: Offset;
  readonly wait: CommitWait;
  /** Whether a retry of the batch is recognized, and not stored again. */
  readonly isIdempotent: boolean;
}

/**
 * For each term as a partition's leader, the end offset of a produced batch that was failed because it could not
 * commit, and the reason.
 */
const stuckCommits = new WeakMap<Leadership, { readonly end: Offset; readonly obstacle: string }>();

/**
 * The error for an `acks=all` batch without a producer id, while an earlier batch is known to be stuck.
 * Otherwise each retry of such a batch would append another copy.
 */
export function stuckCommitFailure(leadership: Leadership): Failure | undefined {
  const stuck = stuckCommits.get(leadership);
  if (stuck === undefined || leadership.highWatermark >= stuck.end) return undefined;
  return { code: "NOT_ENOUGH_REPLICAS", message: stuck.obstacle };
}

export class PendingProduce implements PendingRequest {
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly #context: BrokerContext;
  readonly #results: Array<ProduceResult | undefined>;
  readonly #resolve: (results: readonly ProduceResult[]) => void;
  /** The produce request's waits for space in a log's write buffer, which are cancelled on timeout. */
  #waits: { cancel(): void }[] = [];
  #commits: PendingCommit[] = [];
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

  /** Notes that every batch of the produce request has been submitted, which allows the response to complete. */
  markSubmitted(): void {
    this.#isSubmitted = true;
    if (this.#remaining === 0) this.#resolve(this.#results as ProduceResult[]);
    else this.#context.deadlines.add(this);
  }

  /**
   * Registers a batch's wait for space in its log's write buffer. If the produce request times out, the wait is
   * cancelled: the append never runs, and the batch's memory is released.
   */
  waitsFor(wait: { cancel(): void }): void {
    this.#waits = appended(this.#waits, wait);
  }

  /**
   * Registers an appended batch's wait for its commit. The wait is cancelled if the produce request times out, or
   * sooner if `onLate` finds that the batch cannot commit.
   */
  waitsForCommit(commit: PendingCommit): void {
    this.#commits = appended(this.#commits, commit);
  }

  /**
   * Fails the batches that cannot commit for now. One response covers all partitions of the request,
   * so they would hold up the healthy ones until the timeout.
   */
  onLate(): void {
    for (const commit of this.#commits) {
      const obstacle = this.isSettled(commit.entry) ? undefined : this.#obstacleTo(commit);
      if (obstacle === undefined) continue;
      commit.wait.cancel();
      stuckCommits.set(commit.leadership, { end: commit.end, obstacle });
      const message = `${obstacle}; the write may still be stored`;
      this.settle(commit.entry, { kind: "failed", failure: { code: "NOT_ENOUGH_REPLICAS_AFTER_APPEND", message } });
    }
  }

  expire(failure: Failure = timedOut): void {
    for (const wait of this.#waits) wait.cancel();
    for (const { wait } of this.#commits) wait.cancel();
    for (let entry = 0; entry < this.#results.length; entry += 1) this.settle(entry, { kind: "failed", failure });
  }

  #obstacleTo({ leadership, end, isIdempotent }: PendingCommit): string | undefined {
    // A replica that has stopped is usually back before the timeout, which is not worth a duplicate.
    if (isIdempotent && leadership.tooFewInSync !== undefined) return leadership.tooFewInSync.message;
    const { nodeId, metadata } = this.#context;
    const stopsWrites = (id: NodeId) => {
      const demotion = metadata.image.brokers.get(id)?.demotion;
      return demotion !== undefined && isBlockingCause(demotion.cause);
    };
    const degraded = [nodeId, ...leadership.awaitedFollowers(end)].find(stopsWrites);
    return degraded === undefined ? undefined : `the partition needs broker ${degraded}, which is degraded`;
  }
}
