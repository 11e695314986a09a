// Leaves a job to other workers, if this worker's schemas reject its data or a child's result, as in a deploy.
// There is no deadline: a worker cannot tell whether a newer one is missing, or only paused or busy.

import type { ClientContext } from "../../connection/client-context.ts";
import { type OwnWaits, placeOf, postponedLapseMs } from "../../connection/waits/wait-reporter.ts";
import { Job } from "../../log/job-records/job.ts";

const warningIntervalMs = 300_000;
const delayMsMin = 500;
const delayMsMax = 30_000;

/**
 * Postpones the jobs whose data or child results this worker's schemas reject, so that a worker of
 * another version can run them. The delay grows while mismatches continue, or such jobs would circle
 * rapidly. Five minutes without a mismatch reset it.
 */
export class SchemaMismatches {
  readonly #context: ClientContext;
  /**
   * Since when this worker has kept receiving jobs that fail its schemas, on the monotonic clock. The
   * longer that lasts, the longer it postpones such jobs.
   */
  #firstSeenMs = 0;
  #lastSeenMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #waits: OwnWaits | undefined;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Requeues a job with a delay because this worker's schema rejects it, so that a worker of another
   * version can run it. Warns at most every five minutes. Pass `isUnstarted` if the handler was never
   * called; the delivery then does not count against a rate limit.
   */
  leave(job: Job, error: Error, { isUnstarted }: { readonly isUnstarted: boolean }): Promise<void> {
    const { clock, entropy } = this.#context.ports;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastSeenMs > warningIntervalMs) this.#firstSeenMs = nowMs;
    this.#lastSeenMs = nowMs;
    if (nowMs - this.#warnedMs >= warningIntervalMs) {
      this.#warnedMs = nowMs;
      const problem = `this worker's schema rejects a value, so the job at ${job.topic}-${job.partition} offset ${job.offset} waits for another worker`;
      const advice =
        "start a worker with the sender's schema, or cancel such jobs with queue.job({ topic, partition, offset }).cancel()";
      this.#context.warn(`queue ${job.topic}: ${problem} (${error.message}); ${advice}`, { group: job.topic });
    }
    const ageMs = Math.min(nowMs - this.#firstSeenMs, clock.wallMs() - job.timestamp);
    // The jitter keeps the job from meeting the same worker each time.
    const delayMs = Math.min(delayMsMax, Math.max(delayMsMin, Math.ceil(ageMs / 8))) + entropy.bytes(1)[0]!;
    const reason = { message: "the job waits for a newer worker, since this one's schema rejects it", cause: error };
    const wait = { error: reason, ...placeOf(job), sinceMs: clock.wallMs() - ageMs };
    this.#waits ??= this.#context.waitReports.open({ kind: "queue", name: job.topic, topics: [job.topic] });
    this.#waits.set("schema", wait, delayMs + postponedLapseMs);
    return Job.lockOf(job).acknowledge({ kind: "postpone", delayMs, isUnstarted });
  }
}
