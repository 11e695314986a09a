// The process warnings of one worker. Each is given once, or once per episode.

import type { QueueProblem } from "@varve/api";
import { toFailure } from "@varve/model";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { AckError, type Job } from "../../log/job-records/job.ts";
import type { Lease } from "./lease.ts";
import type { QueuePartition } from "./queue-partitions.ts";

/**
 * Builds and emits the warnings of one queue worker. It remembers which kinds it has emitted, so that a failure on
 * every job cannot flood the log.
 */
export class WorkerWarnings {
  /**
   * Whether the queue has neither a backoff nor a delivery limit, so that a failing job would repeat in
   * a busy loop.
   */
  retriesAtOnce = false;
  readonly #context: ClientContext;
  readonly #groupId: string;
  readonly #given = new Set<string>();
  #problemKinds: ReadonlySet<string> = new Set();

  constructor(context: ClientContext, groupId: string) {
    this.#context = context;
    this.#groupId = groupId;
  }

  /** Reports a failed handler or ack, for a worker without an `onError` option. */
  jobFailed({ name }: Lease, error: unknown, job: Job | undefined): void {
    if (job && this.#context.log.handlerFailed(job, this.#groupId, job.deliveryCount, error)) return;
    const advice = "Later failures are reported only to the onError option.";
    if (error instanceof AckError)
      this.once("ack", () => `an ack failed, so its job may run again: ${error.message}. ${advice}`);
    else
      this.once(
        "handler",
        () => `the handler failed on ${name}. ${advice}\n${describeFailure(error) ?? toFailure(error).message}`,
      );
  }

  handlerThrew(): void {
    if (!this.retriesAtOnce) return;
    const advice = "catch the error, and call job.release({ delayMs }) or job.reject()";
    this.once(
      "retries",
      () =>
        `the queue has no backoff and no delivery limit, so a job whose handler throws runs again at once, without end; ${advice}`,
    );
  }

  blocked({ name, grant }: Lease, blockedMs: number): void {
    const advice = "so another worker may get the job. Raise lockMs, or move the work to a worker thread";
    this.once(
      "blocked",
      () =>
        `the event loop was blocked for up to ${Math.round(blockedMs)} ms, and the lock on ${name} (lockMs ${grant.lockMs}) was not renewed, ${advice}`,
    );
  }

  returnedAfterTimeout({ name }: Lease): void {
    const advice = "to have it retried, call job.signal.throwIfAborted()";
    this.once(
      "timeout",
      () => `the handler returned after processingTimeoutMs had aborted ${name}, which accepts the job; ${advice}`,
    );
  }

  stuck({ name }: Lease): void {
    const advice = "pass job.signal to whatever it waits for, or raise the timeout";
    this.once(
      "stuck",
      () => `the handler of ${name} ignores its timeout, so its attempt has failed while it still runs; ${advice}`,
    );
  }

  holdEnded({ name }: Lease): void {
    const effect = "so it no longer counts against the limits of its queue and key";
    this.once("hold", () => `the handler of ${name} still runs five minutes after its timeout, ${effect}`);
  }

  abandoned(jobs: number): void {
    const effect = "they return to the queue when their locks expire";
    this.once(
      "abandoned",
      () => `the worker closed while ${jobs} of its jobs were still running and ignored job.signal; ${effect}`,
    );
  }

  isolating({ topic, partition }: QueuePartition): void {
    const cause = `jobs of ${topic}-${partition} have outlived their workers`;
    this.once(
      "isolating",
      () => `${cause}, so this worker runs fewer jobs at a time until they are done or one is found to blame`,
    );
  }

  /** Emits a warning, unless this worker has already emitted one of this kind. */
  report(kind: string, message: string): void {
    this.once(kind, () => message);
  }

  /** Warns of each kind of problem in a heartbeat response that the previous response did not have. */
  problems(problems: readonly QueueProblem[]): void {
    const byKind = new Map(problems.map((problem) => [problem.kind, problem]));
    for (const [kind, { what, next }] of byKind)
      if (!this.#problemKinds.has(kind)) this.#context.warn(`${what}; ${next}`, { group: this.#groupId });
    this.#problemKinds = new Set(byKind.keys());
  }

  once(kind: string, text: () => string): void {
    if (this.#given.has(kind)) return;
    this.#given.add(kind);
    this.#context.warn(`queue ${this.#groupId}: ${text()}`, { group: this.#groupId });
  }
}
