// Follows every job from its send through its deliveries to its end.

import { describeViolation, type InvariantId } from "../invariants/table.ts";

export interface TrackedJob {
  readonly id: number;
  readonly key: string;
  /** In simulated time; 0 without a delay. */
  readonly dueMs: number;
  /** What its producer knows. "no" is final: its transaction aborted. */
  isStored: "yes" | "no" | "maybe";
  offset?: number | undefined;
  /** The delivery counts with which a worker has started it. */
  readonly starts: Set<number>;
  /** When a worker first asked to accept it. */
  acceptAskedMs?: number | undefined;
  /** The delivery whose accept was confirmed. */
  acceptedCount?: number | undefined;
  firstStartMs?: number | undefined;
  lastStartMs?: number | undefined;
}

export interface QueueCheckerOptions {
  readonly orderByKey: boolean;
  /** Otherwise a worker may start a job whose lock has expired, and a broker may deliver early. */
  readonly hasTrueClocks: boolean;
  readonly nowMs: () => number;
  readonly report: (violation: string) => void;
}

export class QueueChecker {
  readonly #options: QueueCheckerOptions;
  readonly #jobs: TrackedJob[] = [];

  constructor(options: QueueCheckerOptions) {
    this.#options = options;
  }

  get acceptedCount(): number {
    return this.#jobs.filter(({ acceptedCount }) => acceptedCount !== undefined).length;
  }

  send(key: string, delayMs: number): TrackedJob {
    const dueMs = delayMs === 0 ? 0 : this.#options.nowMs() + delayMs;
    const job: TrackedJob = { id: this.#jobs.length, key, dueMs, isStored: "maybe", starts: new Set() };
    this.#jobs.push(job);
    return job;
  }

  started(id: number, offset: number, deliveryCount: number): TrackedJob {
    const { hasTrueClocks } = this.#options;
    const nowMs = this.#options.nowMs();
    const job = this.#jobs[id]!;
    if (job.isStored === "no") this.#fail("T1", `job ${id} of an aborted transaction was delivered`);
    if (job.starts.has(deliveryCount)) this.#fail("Q5", `job ${id} had delivery ${deliveryCount} twice`);
    if (job.acceptedCount !== undefined && (hasTrueClocks || deliveryCount > job.acceptedCount)) {
      this.#fail("Q2", `job ${id} has delivery ${deliveryCount} after delivery ${job.acceptedCount} was accepted`);
    }
    // Wall clocks count whole milliseconds.
    if (hasTrueClocks && nowMs < job.dueMs - 2) this.#fail("Q3", `job ${id} was delivered ${Math.round(job.dueMs - nowMs)} ms early`);
    job.starts.add(deliveryCount);
    job.offset = offset;
    job.firstStartMs ??= nowMs;
    job.lastStartMs = nowMs;
    return job;
  }

  accepted(job: TrackedJob, deliveryCount: number): void {
    const latest = Math.max(job.acceptedCount ?? 0, ...job.starts);
    if (job.acceptedCount !== undefined || latest > deliveryCount) {
      this.#fail("Q2", `the accept of delivery ${deliveryCount} of job ${job.id} succeeded, although it had delivery ${latest}`);
    }
    job.acceptedCount = deliveryCount;
  }

  /** Call once the queue is empty. @param deadLetters the ids in the dead-letter topic. */
  audit(deadLetters: ReadonlySet<number>): void {
    for (const job of this.#jobs) {
      const { id, isStored, starts } = job;
      const isDead = deadLetters.has(id);
      if (isStored === "no" && (isDead || starts.size > 0)) this.#fail("T1", `job ${id} of an aborted transaction was delivered`);
      if (isDead && job.acceptedCount !== undefined) this.#fail("Q2", `job ${id} was both accepted and dead-lettered`);
      if ((isStored === "yes" || starts.size > 0) && !isDead && job.acceptAskedMs === undefined) {
        this.#fail("Q1", `job ${id} at offset ${job.offset} is gone after ${starts.size} deliveries`);
      }
    }
    if (this.#options.orderByKey && this.#options.hasTrueClocks) this.#checkKeyOrder(deadLetters);
  }

  /** A delayed job joins the order when it is due, so it may be overtaken, but it overtakes none. */
  #checkKeyOrder(deadLetters: ReadonlySet<number>): void {
    const started = this.#jobs.filter(({ starts }) => starts.size > 0);
    for (const jobs of Map.groupBy(started, ({ key }) => key).values()) {
      for (const first of jobs) {
        const endMs = deadLetters.has(first.id) ? first.lastStartMs! : Math.max(first.lastStartMs!, first.acceptAskedMs ?? 0);
        const next =
          first.dueMs > 0 ? undefined : jobs.find(({ offset, firstStartMs }) => offset! > first.offset! && firstStartMs! < endMs);
        if (next !== undefined) this.#fail("Q4", `job ${next.id} of key ${next.key} started before job ${first.id} was finished`);
      }
    }
  }

  #fail(id: InvariantId, what: string): void {
    this.#options.report(describeViolation(id, what));
  }
}
