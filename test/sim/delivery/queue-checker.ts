// Follows every job of one queue from its send through its deliveries to its end.

import { getOrInsert } from "../../support/get-or-insert.ts";
import { describeViolation, type InvariantId } from "../invariants/table.ts";
import type { DeliveryPath } from "./paths.ts";

/** A record as its producer knows it. The queues of one topic share it. */
export interface SentJob {
  readonly id: number;
  readonly key: string;
  /** In simulated time, like all times here. */
  readonly sentMs: number;
  /** 0 without a delay. */
  readonly dueMs: number;
  readonly isPoison: boolean;
  /** It carries the headers of a redriven job from another topic. */
  readonly hasForwardedMark: boolean;
  /** "no" is final: its transaction aborted. */
  isStored: "yes" | "no" | "maybe";
}

/** A job's record in its topic. */
export interface StoredJob {
  readonly id: number;
  readonly partition: number;
  readonly offset: number;
  /** A redrive wrote it. */
  readonly isCopy: boolean;
}

export interface DeadLetter extends Omit<StoredJob, "isCopy"> {
  readonly deliveryCount: number;
  readonly cause: string;
}

/** One start of a handler. */
export interface Delivery {
  readonly job: TrackedJob;
  readonly count: number;
  /** The deliveries whose handlers are running in the same worker. Also identifies that worker. */
  readonly worker: Set<Delivery>;
  readonly startMs: number;
  /** Its worker began to shut down while it ran. */
  isLeaving?: true;
  outcome?: "failed" | "rejected" | "interrupted" | "accepting";
}

/** A sent job, or one copy of it. */
interface TrackedJob {
  readonly sent: SentJob;
  readonly isCopy: boolean;
  readonly name: string;
  readonly deliveries: Delivery[];
  place?: { readonly partition: number; readonly offset: number };
  /** When a worker first asked to accept it. */
  acceptAskedMs?: number;
  /** The first confirmed accept. */
  accepted?: { readonly delivery: Delivery; readonly atMs: number };
  isDead?: true;
  isInTopic?: true;
}

export interface QueueCheckerOptions {
  readonly group: string;
  /** By id. It grows during the run. */
  readonly sent: readonly SentJob[];
  readonly orderByKey: boolean;
  /** At most 5, so that a job's first expiry while alone is its last. */
  readonly attempts: number;
  readonly lockMs: number;
  /** Otherwise a worker may start a job whose lock has expired, and a broker may deliver early. */
  readonly hasTrueClocks: boolean;
  readonly isRedriven: boolean;
  /** The topic has `retention.strict` or `retention.bytes`. */
  readonly mayRemove: boolean;
  /**
   * Whether the topic has lost committed records as its durability permits, so that markers may be
   * gone and offsets reused.
   */
  readonly mayHaveLost: () => boolean;
  readonly nowMs: () => number;
  readonly count: (path: DeliveryPath) => void;
  readonly report: (violation: string) => void;
}

export const rejectCause = "on purpose";
/** An SDK worker runs a job alone after four expiries, whatever its attempts. */
const aloneDelivery = 5;
const expiryCause = "the job's lock expired";
/** A worker waits 30 s for other jobs before it starts a suspect; this allows for a fast clock. */
const drainMs = 10_000;

export class QueueChecker {
  readonly #options: QueueCheckerOptions;
  /** By name. */
  readonly #jobs = new Map<string, TrackedJob>();

  constructor(options: QueueCheckerOptions) {
    this.#options = options;
  }

  get acceptedCount(): number {
    return [...this.#jobs.values()].filter(({ accepted }) => accepted !== undefined).length;
  }

  started(record: StoredJob, count: number, worker: Set<Delivery>): Delivery {
    const { hasTrueClocks, isRedriven, nowMs } = this.#options;
    const job = this.#track(record);
    const { name, sent, isCopy } = job;
    const delivery: Delivery = { job, count, worker, startMs: nowMs() };
    if (isCopy && !isRedriven) this.#fail("Q7", `${name} was redriven for another queue, but delivered`);
    if (sent.isStored === "no") this.#failUnlessLost("T1", `${name} of an aborted transaction was delivered`);
    const earlier = job.deliveries.filter((other) => other.count === count);
    if (earlier.some(({ outcome, isLeaving }) => outcome !== "interrupted" && !isLeaving))
      this.#failUnlessLost("Q5", `${name} had delivery ${count} twice`);
    else if (earlier.length > 0) this.#options.count("delivery count reused after an interruption");
    if (!this.#mayStart(delivery)) this.#failUnlessLost("Q2", `${name} has delivery ${count} after it was accepted`);
    // Wall clocks count whole milliseconds.
    const earlyMs = isCopy ? 0 : sent.dueMs - delivery.startMs;
    if (hasTrueClocks && earlyMs > 2) this.#fail("Q3", `${name} was delivered ${Math.round(earlyMs)} ms early`);
    job.deliveries.push(delivery);
    this.#checkIsolation(delivery);
    return delivery;
  }

  /** The worker has trusted its lock ever since the start. */
  heldLock({ job, worker }: Delivery): void {
    if (this.#options.hasTrueClocks && job.accepted !== undefined && job.accepted.delivery.worker !== worker)
      this.#failUnlessLost("Q2", `an accept of ${job.name} succeeded while another worker had it`);
  }

  accepting(delivery: Delivery): void {
    delivery.outcome = "accepting";
    delivery.job.acceptAskedMs ??= this.#options.nowMs();
  }

  accepted(delivery: Delivery): void {
    delivery.job.accepted ??= { delivery, atMs: this.#options.nowMs() };
  }

  /**
   * Call once the queue is empty.
   * @param records what its topic still holds.
   * @param removed the queue's own count.
   * @param redriven the copies that redrives have confirmed.
   */
  audit(records: readonly StoredJob[], letters: readonly DeadLetter[], removed: number, redriven: number): void {
    const { sent, isRedriven, mayRemove, mayHaveLost, orderByKey, hasTrueClocks, count } = this.#options;
    for (const record of records) if (isRedriven || !record.isCopy) this.#track(record).isInTopic = true;
    // A copy exists only after a dead letter, so a job's first letter is the original's.
    for (const [id, [first, ...others]] of Map.groupBy(letters, ({ id }) => id)) {
      const isCopy = ({ offset }: DeadLetter) => offset !== first!.offset;
      for (const letter of [first!, ...others])
        this.#checkDeadLetter(this.#track({ ...letter, id, isCopy: isCopy(letter) }), letter);
    }
    for (const [place, same] of Map.groupBy(letters, ({ id, partition, offset }) => `${id} at ${partition}:${offset}`))
      if (same.length > 1) this.#failUnlessLost("Q8", `job ${place} has ${same.length} dead letters`);
    for (const { id } of sent) this.#job(id, false, `job ${id}`);
    const jobs = [...this.#jobs.values()];
    let gone = 0;
    for (const { name, sent, isCopy, deliveries, isDead, isInTopic, acceptAskedMs, place } of jobs) {
      const wasSeen = isDead || isInTopic || deliveries.length > 0;
      if (sent.isStored === "no" && wasSeen)
        this.#failUnlessLost("T1", `${name} of an aborted transaction was delivered`);
      if (!(wasSeen || sent.isStored === "yes") || isDead || acceptAskedMs !== undefined) continue;
      if (!isInTopic && mayHaveLost()) count("job lost with a replicated topic's tail");
      else if (!isInTopic && mayRemove) gone += 1;
      else
        this.#fail(
          sent.hasForwardedMark && !isCopy ? "Q7" : "Q1",
          `${name} at offset ${place?.offset} is gone after ${deliveries.length} deliveries`,
        );
    }
    if (gone > 0) count("job removed by a retention rule");
    if (gone > removed) this.#fail("Q1", `${gone} jobs were removed, but the queue counts ${removed}`);
    if (removed > 0 && !mayRemove) this.#failUnlessLost("Q1", `${removed} jobs were removed without a rule`);
    const copies = jobs.filter(({ isCopy }) => isCopy).length;
    if (copies + removed - gone < redriven)
      this.#failUnlessLost("Q7", `${redriven} jobs were redriven, but ${copies} arrived`);
    if (orderByKey && hasTrueClocks) this.#checkKeyOrder(jobs);
  }

  /** After a confirmed accept, only a slow clock lets a worker start a delivery that it was given before. */
  #mayStart({ job: { accepted, sent }, count }: Delivery): boolean {
    const { hasTrueClocks, lockMs } = this.#options;
    if (accepted === undefined) return true;
    const mayBeLate = accepted.atMs - sent.sentMs > lockMs / 2;
    return !hasTrueClocks && (count <= accepted.delivery.count || mayBeLate);
  }

  /** A job that one more expiry would dead-letter has its worker to itself. */
  #checkIsolation(delivery: Delivery): void {
    const { worker, startMs } = delivery;
    const isLast = ({ job, count }: Delivery) => count - failuresOf(job) >= aloneDelivery;
    if (isLast(delivery)) this.#options.count("suspect delivered alone");
    for (const other of worker) {
      if (other.job === delivery.job || !(isLast(other) || (isLast(delivery) && startMs - other.startMs < drainMs)))
        continue;
      const pair = [delivery, other].map(({ job, count }) => `delivery ${count} of ${job.name}`);
      this.#failUnlessLost("Q6", `${pair.join(" runs beside ")}, although a crash would dead-letter one of them`);
    }
    worker.add(delivery);
  }

  #checkDeadLetter(job: TrackedJob, { cause, deliveryCount }: DeadLetter): void {
    const { attempts, count } = this.#options;
    job.isDead = true;
    if (job.accepted !== undefined) this.#failUnlessLost("Q2", `${job.name} was both accepted and dead-lettered`);
    if (cause === expiryCause)
      count(job.sent.isPoison && !job.isCopy ? "poison job dead-lettered" : "job dead-lettered by a fault while alone");
    const isJustified =
      cause === expiryCause
        ? deliveryCount >= aloneDelivery
        : cause === rejectCause
          ? job.deliveries.some(({ outcome }) => outcome === "rejected")
          : failuresOf(job) >= attempts;
    if (!isJustified)
      this.#failUnlessLost(
        "Q6",
        `${job.name} was dead-lettered after ${deliveryCount} deliveries and ${failuresOf(job)} failures: ${cause}`,
      );
  }

  /** A delayed job joins the order when it is due, so it may be overtaken, but it overtakes none. */
  #checkKeyOrder(all: readonly TrackedJob[]): void {
    const started = all.filter(({ deliveries }) => deliveries.length > 0);
    for (const jobs of Map.groupBy(started, ({ sent }) => sent.key).values()) {
      for (const first of jobs) {
        // Removal frees a key while its job may be running.
        if ((first.sent.dueMs > 0 && !first.isCopy) || (this.#options.mayRemove && !first.accepted && !first.isDead))
          continue;
        const endMs = Math.max(first.deliveries.at(-1)!.startMs, first.isDead ? 0 : (first.acceptAskedMs ?? 0));
        const next = jobs.find(
          ({ place, deliveries }) => place!.offset > first.place!.offset && deliveries[0]!.startMs < endMs,
        );
        if (next !== undefined)
          this.#failUnlessLost("Q4", `${next.name} of key ${next.sent.key} started before ${first.name} was finished`);
      }
    }
  }

  #track({ id, partition, offset, isCopy }: StoredJob): TrackedJob {
    const job = this.#job(id, isCopy, isCopy ? `the copy of job ${id} at offset ${offset}` : `job ${id}`);
    job.place = { partition, offset };
    return job;
  }

  #job(id: number, isCopy: boolean, name: string): TrackedJob {
    return getOrInsert(this.#jobs, name, { sent: this.#options.sent[id]!, isCopy, name, deliveries: [] });
  }

  /** For the checks that assume one record per offset, and one offset per job. */
  #failUnlessLost(id: InvariantId, what: string): void {
    if (!this.#options.mayHaveLost()) this.#fail(id, what);
  }

  #fail(id: InvariantId, what: string): void {
    this.#options.report(describeViolation(id, `in queue ${this.#options.group}, ${what}`));
  }
}

function failuresOf({ deliveries }: TrackedJob): number {
  return deliveries.filter(({ outcome }) => outcome === "failed").length;
}
