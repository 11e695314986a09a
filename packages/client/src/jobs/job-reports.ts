// Sends what a worker's handlers report of their jobs. Progress travels with a renewal of the lock,
// and a result with the accept.

import type { JobAction } from "@varve/api";
import { ClusterError, featureLevels } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { ClientContext } from "../client-context.ts";
import type { AckCallback, Lease } from "../queue/lease.ts";
import type { EncodedProgress } from "./job-values.ts";

/** Renews the job's lock with this progress. */
type Renew = (progress: Uint8Array, done: AckCallback) => void;

interface Progress {
  readonly renew: Renew;
  latest: Uint8Array;
  /** Whether a broker has confirmed `latest`. */
  isStored: boolean;
  /** A report is in flight, or its interval has not passed. */
  isBusy: boolean;
  timer: Timer | undefined;
}

/** Between two reports of one job. */
const progressIntervalMs = 100;

export class JobReports {
  readonly #context: ClientContext;
  readonly #groupId: string;
  readonly #warn: (kind: string, message: string) => void;
  readonly #progress = new Map<Lease, Progress>();
  #isSupported: Promise<boolean> | undefined;

  /** @param warn gives one warning per kind. */
  constructor(context: ClientContext, groupId: string, warn: (kind: string, message: string) => void) {
    this.#context = context;
    this.#groupId = groupId;
    this.#warn = warn;
  }

  progress(lease: Lease, latest: EncodedProgress, renew: Renew): void {
    if (typeof latest === "string")
      return this.#warn("invalid progress", `a progress report of the job at ${lease.name} is dropped; ${latest}`);
    if (lease.state !== "running" || lease.isLost) return;
    const progress = this.#progress.get(lease) ?? { renew, latest, isStored: false, isBusy: false, timer: undefined };
    this.#progress.set(lease, Object.assign(progress, { latest, isStored: false }));
    if (!progress.isBusy) void this.#send(lease, progress);
  }

  /** Adds the progress that is not stored yet to the action that ends a delivery. */
  finish(lease: Lease, action: JobAction): JobAction {
    if (action.result?.format === "error") {
      const problem = new TextDecoder().decode(action.result.bytes);
      this.#warn("result", `the job at ${lease.name} is accepted without its result, because ${problem}`);
    }
    const progress = this.#progress.size === 0 ? undefined : this.#progress.get(lease);
    if (progress === undefined) return action;
    progress.timer?.cancel();
    this.#progress.delete(lease);
    return progress.isStored ? action : { ...action, progress: progress.latest };
  }

  async #send(lease: Lease, progress: Progress): Promise<void> {
    const { clock } = this.#context.ports;
    progress.isBusy = true;
    this.#isSupported ??= this.#checkSupport();
    if (!(await this.#isSupported) || this.#progress.get(lease) !== progress) return;
    const { latest } = progress;
    progress.renew(latest, (error) => {
      progress.isStored = error === undefined && progress.latest === latest;
      // The lock's own renewal finds out if it is lost.
      if (this.#progress.get(lease) !== progress || (error !== undefined && !error.retriable)) return;
      progress.timer = clock.setTimer(progressIntervalMs, () => {
        progress.isBusy = false;
        if (!progress.isStored) void this.#send(lease, progress);
      });
    });
  }

  /** An older broker would ignore the progress. While the cluster is too old, each job asks again. */
  async #checkSupport(): Promise<boolean> {
    const { brokers } = this.#context;
    try {
      const request = { groupId: this.#groupId, jobs: [], maxWaitMs: 0 };
      await brokers.lookUp("checking for job progress", ({ jobs }, signal) => jobs.awaitJobs(request, signal));
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "UNSUPPORTED_VERSION") return true;
      this.#warn("progress", `job.progress has no effect until the cluster is at feature level ${featureLevels.jobs}`);
      this.#isSupported = undefined;
      return false;
    }
    return true;
  }
}
