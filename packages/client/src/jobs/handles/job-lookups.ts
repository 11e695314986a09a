// A client's lookups of single jobs. It runs a few at a time, and shares one watcher per queue.

import type { JobDescription, JobLookup } from "@varve/api";
import { ClusterError } from "@varve/model";
import { onAbort } from "../../base/retries/on-abort.ts";
import type { BrokerCall } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeQueue } from "../queue-state/describe.ts";
import { explainUnsupported, isUnfinished, type JobPosition } from "./job-status.ts";
import { JobWatcher } from "./job-watcher.ts";

/** Leaves most of a connection's streams to other calls. */
const lookupsMax = 32;

export class JobLookups {
  readonly context: ClientContext;
  readonly #watchers = new Map<string, JobWatcher>();
  readonly #waiting = new Set<() => void>();
  readonly #pauseChecks = new Map<string, Promise<boolean>>();
  #running = 0;

  constructor(context: ClientContext) {
    this.context = context;
  }

  watcherOf(groupId: string): JobWatcher {
    const watcher = this.#watchers.get(groupId) ?? new JobWatcher(this.context, groupId);
    this.#watchers.set(groupId, watcher);
    return watcher;
  }

  /** @throws as `Brokers.lookUp`. */
  async describe(lookup: JobLookup, signal: AbortSignal | undefined): Promise<JobDescription> {
    await this.#takeTurn(signal);
    let hasTurn = true;
    const endTurn = () => {
      if (!hasTurn) return;
      hasTurn = false;
      const [next] = this.#waiting;
      if (next === undefined) this.#running -= 1;
      else next();
    };
    const call: BrokerCall<JobDescription> = ({ jobs }, within) =>
      jobs.describeJob(lookup, within).catch((error: unknown) => {
        // The transaction that this lookup waits for may itself be waiting for a turn.
        if (error instanceof ClusterError && error.code === "UNSTABLE_OFFSET_COMMIT") endTurn();
        throw error;
      });
    const { brokers } = this.context;
    const attempt = async (within: AbortSignal) => {
      if (!hasTurn) await this.#takeTurn(within);
      hasTurn = true;
      return (await brokers.callAny(call, within)).value;
    };
    try {
      return await brokers.retry(`looking up a job of queue ${lookup.groupId}`, attempt, signal);
    } catch (error) {
      throw explainUnsupported(error);
    } finally {
      endTurn();
    }
  }

  /**
   * Waits until all these jobs of one topic have ended, and follows their redrives.
   * @param leaderEpoch an epoch in which the log held the jobs. Those that it has lost since are "unknown".
   * @returns undefined in place of each if the queue is deleted.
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
      const signal = positions.length > 8 ? AbortSignal.any([outer]) : outer;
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

  /** False if the queue cannot be described. Concurrent calls share a request. */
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

  async #takeTurn(signal: AbortSignal | undefined): Promise<void> {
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
