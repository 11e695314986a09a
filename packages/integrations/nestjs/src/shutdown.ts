// Ends the workers, and then the client. A worker's last commit or acks wait up to 30 s for a cluster that is down,
// which is longer than a container may take to stop. So the shutdown waits for them only while a broker responds.

import { Logger } from "@nestjs/common";
import { ClusterError, type Varve } from "@varve/client";

export type RunningWorker = Promise<void> & { close(): void };

/** How long a shutdown waits before each check of whether the cluster is down. A healthy shutdown is over by then. */
const checkIntervalMs = 250;
/** The cluster counts as down if no broker responds for this long. */
const silenceMs = 2_000;
const unreachableCodes = /^(NETWORK_EXCEPTION|REQUEST_TIMED_OUT|BROKER_NOT_AVAILABLE)$/;

export class Shutdown {
  readonly #varve: Varve;
  #runningCalls = 0;
  /** Whether workers are still waiting for the cluster, after `stopWorkers` has given up on them. */
  #hasLeftWorkers = false;

  constructor(varve: Varve) {
    this.#varve = varve;
  }

  /**
   * Runs one call of a job or record handler, and counts it as running, so that `stopWorkers` awaits it even while
   * the cluster is down.
   */
  async track(call: () => unknown): Promise<unknown> {
    this.#runningCalls += 1;
    try {
      return await call();
    } finally {
      this.#runningCalls -= 1;
    }
  }

  /**
   * Stops the workers and waits for them, unless no handler is running and no broker responds.
   * Logs the error of each worker that fails, also after the wait has ended.
   */
  async stopWorkers(runs: readonly RunningWorker[]): Promise<void> {
    for (const run of runs) run.close();
    const log = new Logger("Varve");
    const ended = Promise.all(runs.map((run) => run.catch((error: unknown) => log.error(error))));
    if (!(await this.#endsBeforeOutage(ended))) {
      this.#hasLeftWorkers = true;
      void ended.then(() => {
        this.#hasLeftWorkers = false;
      });
      log.warn("no broker responds; the last finished records and jobs may be delivered again");
    }
  }

  /**
   * Closes the client. That waits for its workers too, so if `stopWorkers` gave up on them and the cluster is
   * still down, the wait is aborted. Without such workers, accepted sends get their whole delivery timeout, since
   * nothing would deliver them again.
   * @throws if a record could not be flushed. Nest logs the error of a hook, and goes on.
   */
  async closeClient(): Promise<void> {
    const givenUp = new AbortController();
    const closed = this.#varve.close({ signal: givenUp.signal });
    if (this.#hasLeftWorkers && !(await this.#endsBeforeOutage(closed)) && this.#hasLeftWorkers)
      givenUp.abort(new Error("the application has stopped while no broker responded"));
    await closed;
  }

  /**
   * Waits for `work` while the cluster is up.
   * @returns true once it has settled, or false once no handler runs and no broker responds.
   */
  async #endsBeforeOutage(work: Promise<unknown>): Promise<boolean> {
    const ended = new AbortController();
    const settled = Promise.allSettled([work]).then(() => ended.abort());
    for (;;) {
      const interval = Promise.withResolvers<void>();
      const timer = setTimeout(interval.resolve, checkIntervalMs);
      await Promise.race([settled, interval.promise]);
      clearTimeout(timer);
      const isDown = !ended.signal.aborted && this.#runningCalls === 0 && (await this.#isDown(ended.signal));
      if (ended.signal.aborted || isDown) return ended.signal.aborted;
    }
  }

  async #isDown(ended: AbortSignal): Promise<boolean> {
    const silent = new AbortController();
    const timer = setTimeout(() => silent.abort(), silenceMs);
    try {
      await this.#varve.admin.describeCluster({ signal: AbortSignal.any([silent.signal, ended]) });
      return false;
    } catch (error) {
      return silent.signal.aborted || (error instanceof ClusterError && unreachableCodes.test(error.code));
    } finally {
      clearTimeout(timer);
    }
  }
}
