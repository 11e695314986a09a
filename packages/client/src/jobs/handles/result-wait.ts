// Waits for the end of one job, through outages, replacements and redrives.

import type { AwaitedJob, JobDescription, JobLookup } from "@varve/api";
import { ClusterError } from "@varve/model";
import { anySignal, sleep, type Timer } from "@varve/runtime";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { decodeProgress } from "../../log/job-records/job-values.ts";
import type { JobLookups } from "./job-lookups.ts";
import { isForgotten, isTopicGone, isUnfinished, toStatus } from "./job-status.ts";

const lookupBackoffMs = 500;
/** How long before its timeout `result` checks whether the queue is paused, so that the timeout error can say so. */
const pauseCheckMs = 1_000;

/** The job that a `ResultWait` is for, as its handle knows it. */
interface AwaitedHandle {
  readonly lookups: JobLookups;
  readonly group: string;
  lookup(signal: AbortSignal): Promise<JobLookup>;
  /** Whether a lookup shows that the job's record was lost. */
  isLost(job: JobDescription): boolean;
}

export class ResultWait {
  readonly #lookups: JobLookups;
  readonly #group: string;
  readonly #lookup: AwaitedHandle["lookup"];
  readonly #isLost: AwaitedHandle["isLost"];

  constructor({ lookups, group, lookup, isLost }: AwaitedHandle) {
    this.#lookups = lookups;
    this.#group = group;
    this.#lookup = lookup;
    this.#isLost = isLost;
  }

  /** Starts the timers that abort `timeout` after `timeoutMs`. @param name names the job in the error. */
  abortAfter(name: string, timeoutMs: number, timeout: AbortController): Timer[] {
    const { clock } = this.#lookups.context.ports;
    let reason = "";
    const checkPause = async () => {
      if (await this.#lookups.isPaused(this.#group)) reason = "; the queue is paused";
    };
    const expire = () =>
      timeout.abort(
        new ClusterError("REQUEST_TIMED_OUT", `no result of ${name} has arrived within ${timeoutMs} ms${reason}`),
      );
    return [
      clock.setTimer(Math.max(timeoutMs / 2, timeoutMs - pauseCheckMs), () => void checkPause()),
      clock.setTimer(timeoutMs, expire),
    ];
  }

  /**
   * Waits until the job has ended. If it was replaced by a duplicate or requeued from the dead-letter
   * topic, this waits for that successor instead.
   * @returns undefined if the queue has been deleted.
   */
  async awaitEnd(
    onProgress: ((progress: unknown) => void) | undefined,
    signal: AbortSignal,
  ): Promise<JobDescription | undefined> {
    const lookup = await this.retryThroughOutages(() => this.#lookup(signal), signal);
    const isOwn = (position: JobLookup["position"]) => isSame(position, lookup.position);
    const describe = (position: JobLookup["position"]) =>
      this.#lookups.describe({ ...lookup, position, checksTimestamp: isOwn(position) }, signal);
    let job =
      lookup.position === undefined ? await this.retryThroughOutages(() => describe(undefined), signal) : undefined;
    let position = lookup.position ?? job?.position;
    let seenMs = 0;
    let foundInEpoch = lookup.leaderEpoch;
    for (;;) {
      if (job !== undefined && job.progressTimeMs > seenMs) {
        seenMs = job.progressTimeMs;
        onProgress?.(decodeProgress(job.progress));
      }
      if (job !== undefined && !isUnfinished(job) && job.original === undefined) return job;
      position = job?.original ?? job?.position ?? position!;
      // The timestamp of a replacement or a redrive is not known, so the job's own record must still lead there.
      const hasMoved = lookup.jobId === "" && lookup.timestamp !== undefined && !isOwn(position);
      const sent = isOwn(position)
        ? { timestamp: lookup.timestamp, leaderEpoch: lookup.leaderEpoch }
        : hasMoved && { leaderEpoch: foundInEpoch };
      const awaited: AwaitedJob = { position, ...sent, jobId: lookup.jobId, seenProgressMs: onProgress && seenMs };
      job = await this.#lookups.watcherOf(this.#group).next(awaited, job !== undefined, signal);
      if (job === undefined || (this.#isLost(job) && !hasMoved)) return job;
      if (hasMoved) {
        const own = await this.retryThroughOutages(() => describe(lookup.position).catch(ignoreMissingGroup), signal);
        if (own !== undefined && this.#isLost(own)) return own;
        if (own !== undefined && this.#isLost(job)) {
          // A failover to a mirror lies between the two records. An epoch that has just failed would fail again at
          // once.
          foundInEpoch = own.leaderEpoch === foundInEpoch ? undefined : own.leaderEpoch;
          job = own;
          continue;
        }
        const isKnown = own !== undefined && own.state !== "deduplicated" && !isForgotten(toStatus(own));
        if (isKnown && !isSame(own.position, position)) {
          job = own;
          continue;
        }
      }
      // Only a lookup finds a redrive that is still unread, or the original of a forgotten duplicate.
      if (job.state === "deadLettered" || (lookup.jobId !== "" && job.state === "unknown")) {
        const latest = await this.retryThroughOutages(() => describe(position).catch(ignoreMissingGroup), signal);
        if (latest !== undefined && (job.state === "deadLettered" || !isSame(latest.position, position))) job = latest;
      }
    }
  }

  /**
   * Repeats `attempt` through outages and until the queue exists. Only a lasting error or the signal
   * ends the retries.
   */
  async retryThroughOutages<T>(attempt: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { brokers, ports, waits } = this.#lookups.context;
    const wait = waits.track(`the client is waiting for the result of a job of queue ${this.#group}`);
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof ClusterError) || isTopicGone(error)) throw error;
        const { code, message } = error;
        if (code !== "GROUP_ID_NOT_FOUND" && !isTransient(error)) throw error;
        wait.retrying({ code, message });
      }
      await sleep(ports.clock, lookupBackoffMs, anySignal([signal, brokers.signal]));
    }
  }
}

function isSame(one: JobLookup["position"], other: JobLookup["position"]): boolean {
  return (
    one?.offset === other?.offset && one?.id.partition === other?.id.partition && one?.id.topicId === other?.id.topicId
  );
}
