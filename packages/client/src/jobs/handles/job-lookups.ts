// A client's lookups of single jobs. It runs a few at a time, and shares one watcher per queue.

import type { JobDescription, JobLookup } from "@varve/api";
import { ClusterError, getOrInsert } from "@varve/model";
import { anySignal, onAbort } from "@varve/runtime";
import type { BrokerCall } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { KeyCalls } from "../../log/keys/key-calls.ts";
import { describeQueue } from "../queue-state/describe.ts";
import { finalIfHeldBackBy } from "../queue-state/own-transaction.ts";
import { isUnfinished, type JobPosition } from "./job-status.ts";
import { JobWatcher } from "./job-watcher.ts";

/** How many job lookups a client runs at once. The limit leaves most of a connection's streams to other calls. */
const lookupsMax = 32;
/**
 * How often the client drops its idle `JobWatcher`s, which long-poll for the job results of one queue each.
 * Recreating one costs a lookup of the queue's coordinator.
 */
const watcherSweepMs = 600_000;

/**
 * Fetches job statuses for all `JobHandle`s of one client, with a limit on concurrent requests. A
 * lookup does not count against the limit while it waits for a transaction to end. That transaction
 * may need a lookup of its own, and the two could otherwise deadlock.
 */
export class JobLookups {
  readonly context: ClientContext;
  /** Reads and appends the steps of jobs. */
  readonly keys: KeyCalls;
  readonly #watchers = new Map<string, JobWatcher>();
  readonly #waiting = new Set<() => void>();
  readonly #pauseChecks = new Map<string, Promise<boolean>>();
  #running = 0;
  #sweptMs = 0;

  constructor(context: ClientContext) {
    this.context = context;
    this.keys = new KeyCalls(context);
  }

  watcherOf(groupId: string): JobWatcher {
    const nowMs = this.context.ports.clock.monotonicMs();
    if (nowMs - this.#sweptMs >= watcherSweepMs) {
      for (const [id, { isIdle }] of this.#watchers) if (isIdle) this.#watchers.delete(id);
      this.#sweptMs = nowMs;
    }
    return getOrInsert(this.#watchers, groupId, () => new JobWatcher(this.context, groupId));
  }

  /**
   * Asks any broker for one job's state, with retries for up to `requestTimeoutMs`.
   */
  async describe(lookup: JobLookup, signal: AbortSignal | undefined): Promise<JobDescription> {
    const tx = this.context.ports.transactionScope?.getStore()?.();
    await this.#acquireSlot(signal);
    let hasSlot = true;
    const releaseSlot = () => {
      if (!hasSlot) return;
      hasSlot = false;
      const [next] = this.#waiting;
      if (next === undefined) this.#running -= 1;
      else next();
    };
    const call: BrokerCall<JobDescription> = ({ jobs }, within) =>
      jobs.describeJob(lookup, within).catch((error: unknown) => {
        // The transaction that this lookup waits for may itself be waiting for a slot.
        if (error instanceof ClusterError && error.code === "UNSTABLE_OFFSET_COMMIT") releaseSlot();
        throw error;
      });
    const { brokers } = this.context;
    const attempt = async (within: AbortSignal) => {
      if (!hasSlot) await this.#acquireSlot(within);
      hasSlot = true;
      try {
        return (await brokers.callAny(call, within)).value;
      } catch (error) {
        throw finalIfHeldBackBy(tx, error);
      }
    };
    try {
      return await brokers.retry(`looking up a job of queue ${lookup.groupId}`, attempt, signal);
    } finally {
      releaseSlot();
    }
  }

  /**
   * Waits until all these jobs of one topic have ended. For a job that was requeued from the
   * dead-letter topic, it waits for the new copy.
   * @param leaderEpoch an epoch in which the log held the jobs. Jobs truncated since then are
   *   "unknown".
   * @returns each job's final state, or undefined for each if the queue is deleted.
   */
  async endingsOf(
    groupId: string,
    positions: readonly JobPosition[],
    leaderEpoch: number | undefined,
    outer: AbortSignal,
  ): Promise<(JobDescription | undefined)[]> {
    const { topicId } = await this.context.metadata.resolve(positions[0]!.topic, outer);
    const watcher = this.watcherOf(groupId);
    const endingOf = async (
      position: JobDescription["position"],
      epoch?: number,
    ): Promise<JobDescription | undefined> => {
      // Node warns of more than ten listeners on one signal.
      const signal = positions.length > 8 ? anySignal([outer]) : outer;
      const job = await watcher.next(
        { position: position!, leaderEpoch: epoch, jobId: "", seenProgressMs: undefined },
        true,
        signal,
      );
      return job !== undefined && isUnfinished(job) ? endingOf(job.position) : job;
    };
    return Promise.all(
      positions.map(({ topic, partition, offset }) =>
        endingOf({ id: { topicId, partition }, offset, topicName: topic }, leaderEpoch),
      ),
    );
  }

  /** Whether the queue is paused; false if it cannot be described. Concurrent calls share one request. */
  isPaused(groupId: string): Promise<boolean> {
    const check =
      this.#pauseChecks.get(groupId) ??
      describeQueue(this.context, groupId, undefined)
        .then(
          ({ config }) => config["share.paused"] === "true",
          () => false,
        )
        .finally(() => this.#pauseChecks.delete(groupId));
    this.#pauseChecks.set(groupId, check);
    return check;
  }

  async #acquireSlot(signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    if (this.#running < lookupsMax) {
      this.#running += 1;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const abort = () => {
        this.#waiting.delete(start);
        reject(signal?.reason);
      };
      const start = () => {
        this.#waiting.delete(start);
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, abort);
      this.#waiting.add(start);
    });
  }
}
