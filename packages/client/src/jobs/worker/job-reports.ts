// Sends what a worker's handlers report of their jobs. Progress and log lines travel with a renewal of the
// lock, and a result with the accept.

import type { JobAction, JobReport } from "@varve/api";
import { decodeUtf8, logTimeOf, newestLines } from "@varve/model";
import type { Timer } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import type { EncodedProgress } from "../../log/job-records/job-values.ts";
import type { AckCallback, Lease } from "./lease.ts";

/** Sends a renewal of a job's lock that carries the job's progress and log lines. */
export type Renew = (lease: Lease, report: JobReport, done: AckCallback) => void;

/** The progress and log lines of one job that no broker has confirmed yet. */
interface Unconfirmed {
  progress: Uint8Array | undefined;
  log: string;
  /**
   * Whether the job's next progress or log update must wait, because the previous update is in flight
   * or ended less than `reportIntervalMs` ago.
   */
  isBusy: boolean;
  timer: Timer | undefined;
}

/** The shortest time between two progress or log reports of one job. */
const reportIntervalMs = 100;
const logLineLengthMax = 2_000;

/**
 * Sends the progress and log lines of a worker's running jobs to their partition leaders. Each job has
 * at most one update in flight, followed by a short pause, so that a chatty handler cannot flood the
 * broker. Whatever is unconfirmed when a job ends is sent with its ack, so the last lines are not
 * lost.
 */
export class JobReports {
  readonly #context: ClientContext;
  readonly #warn: (kind: string, message: string) => void;
  readonly #unconfirmed = new Map<Lease, Unconfirmed>();
  #lineCount = 0;

  /**
   * Creates the progress reporter of one worker.
   * @param warn must emit only the first warning of each kind.
   */
  constructor(context: ClientContext, warn: (kind: string, message: string) => void) {
    this.#context = context;
    this.#warn = warn;
  }

  progress(lease: Lease, latest: EncodedProgress, renew: Renew): void {
    if (typeof latest === "string")
      return this.#warn("invalid progress", `a progress report of the job at ${lease.name} is dropped; ${latest}`);
    const report = this.#reportOf(lease, renew);
    if (report !== undefined) report.progress = latest;
  }

  log(lease: Lease, message: string, renew: Renew): void {
    // The broker tells resent lines by their text, so each must be unique.
    const stamp = logTimeOf(this.#context.ports.clock.wallMs(), this.#lineCount++);
    const report = this.#reportOf(lease, renew);
    if (report !== undefined)
      report.log = newestLines(`${report.log}${stamp} ${message.slice(0, logLineLengthMax).toWellFormed()}\n`);
  }

  /**
   * Adds the job's unconfirmed progress and log lines to its final ack, and warns if its result cannot
   * be stored.
   */
  finish(lease: Lease, action: JobAction): JobAction {
    if (action.result?.format === "error") {
      const problem = decodeUtf8(action.result.bytes);
      this.#warn("result", `the job at ${lease.name} is accepted without its result, because ${problem}`);
    }
    const report = this.#unconfirmed.size === 0 ? undefined : this.#unconfirmed.get(lease);
    if (report === undefined) return action;
    report.timer?.cancel();
    this.#unconfirmed.delete(lease);
    return { ...action, ...contentOf(report) };
  }

  /**
   * Returns the buffer for a job's unsent progress and log lines, and schedules its sending. Undefined
   * if the job is not running or its lock is lost.
   */
  #reportOf(lease: Lease, renew: Renew): Unconfirmed | undefined {
    if (lease.state !== "running" || lease.isLost) return undefined;
    const report = this.#unconfirmed.get(lease) ?? { progress: undefined, log: "", isBusy: false, timer: undefined };
    this.#unconfirmed.set(lease, report);
    if (!report.isBusy) void this.#send(lease, report, renew);
    return report;
  }

  async #send(lease: Lease, report: Unconfirmed, renew: Renew): Promise<void> {
    const { clock } = this.#context.ports;
    report.isBusy = true;
    // Reports that a handler makes in one turn share an update, and its final ack takes them along.
    await Promise.resolve();
    if (this.#unconfirmed.get(lease) !== report) return;
    const { progress, log } = report;
    renew(lease, contentOf(report), (error) => {
      if (error === undefined && report.progress === progress) report.progress = undefined;
      if (error === undefined && report.log.startsWith(log)) report.log = report.log.slice(log.length);
      // The lock's own renewal finds out if it is lost.
      if (this.#unconfirmed.get(lease) !== report || (error !== undefined && !error.retriable)) return;
      report.timer = clock.setTimer(reportIntervalMs, () => {
        report.isBusy = false;
        if (report.progress !== undefined || report.log !== "") void this.#send(lease, report, renew);
      });
    });
  }
}

function contentOf({ progress, log }: Unconfirmed): JobReport {
  return { ...(progress && { progress }), ...(log !== "" && { log }) };
}
