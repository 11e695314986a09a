// A queue whose jobs have priorities, delays and expiries, and whose operator cancels and promotes them,
// pauses the queue and limits its rate.

import type { Job, Receipt, Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { countPath } from "./paths.ts";
import type { DeliveryPlan } from "./plan.ts";
import { rulesTopic } from "./topics.ts";

interface RuledJob {
  receipt?: Receipt;
  /** Simulated time; Infinity without an expiry. */
  readonly expiresMs: number;
  /** "maybe" once it was requested. */
  cancelled: "no" | "maybe" | "yes";
  hasSucceeded: boolean;
  isAccepted: boolean;
}

const group = "ruled";
/** Expiry times are whole milliseconds. */
const expiryToleranceMs = 1;
const creation = {
  topics: rulesTopic,
  deadLetter: false,
  retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 100 },
} as const;

export class RulesWorkload {
  readonly #sim: WorkloadHost;
  readonly #plan: DeliveryPlan;
  readonly #jobs: RuledJob[] = [];
  #isCreated = false;

  constructor(sim: WorkloadHost, plan: DeliveryPlan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  /** Sends a job, and then may change an earlier one or the queue. */
  async operate(context: ClientContext, varve: Varve): Promise<void> {
    const { random, ports, shared } = context;
    const { queues } = varve.admin;
    if (!this.#isCreated) await queues.create(group, { ...creation, lockMs: this.#plan.lockMs });
    this.#isCreated = true;
    const expiresInMs = random.pick([undefined, undefined, random.integer(1, 2_000)]);
    const expiresMs = shared.world.nowMs + (expiresInMs ?? Number.POSITIVE_INFINITY);
    const job: RuledJob = { expiresMs, cancelled: "no", hasSucceeded: false, isAccepted: false };
    const timing =
      expiresInMs === undefined
        ? { delayMs: random.pick([0, 2_000]) }
        : { expiresAt: Math.floor(ports.clock.wallMs()) + expiresInMs };
    const value = String(this.#jobs.push(job) - 1);
    job.receipt = await varve.send(rulesTopic, { value }, { priority: random.integer(-2, 2), ...timing });
    const chosen = random.pick(this.#jobs.slice(-4));
    const choice = random.below(20);
    if (choice < 8) await this.#cancel(varve, chosen);
    else if (choice < 11 && chosen.receipt !== undefined) await varve.job(group, chosen.receipt).retry();
    else if (choice === 11) await queues.pause(group);
    else if (choice < 16) await queues.resume(group);
    else if (choice === 16) await queues.setRateLimit(group, random.pick([false, { jobs: 3 }] as const));
  }

  async work({ random, ports }: ClientContext, varve: Varve, signal: AbortSignal): Promise<void> {
    if (!this.#isCreated) return;
    await varve.work(rulesTopic, { group, concurrency: 2, signal, onError() {} }, async (delivery) => {
      const job = this.#started(delivery);
      await sleep(ports.clock, random.exponential(100));
      if (random.chance(0.3)) throw new Error("the job failed");
      job.hasSucceeded = true;
      await delivery.accept();
      job.isAccepted = true;
    });
  }

  async whyNotDrained(varve: Varve): Promise<string | undefined> {
    if (!this.#isCreated) return undefined;
    await varve.admin.queues.configure(group, { unset: ["share.paused", "share.rate.limit.jobs"] });
    const { depth } = await totalsOf(varve);
    return depth === 0 ? undefined : describeViolation("L7", `queue ${group} has ${depth} jobs`);
  }

  async audit(varve: Varve): Promise<void> {
    if (!this.#isCreated || this.#mayHaveLost) return;
    const records = await Array.fromAsync(
      varve.consume(rulesTopic, { from: "earliest", until: "end", includeRedriven: true }),
    );
    for (const record of records) {
      const job = this.#jobs[Number(record.text())]!;
      if (job.cancelled === "yes" && job.isAccepted) this.#report("Q10", record.text(), "was cancelled and accepted");
      if (!job.hasSucceeded && job.cancelled === "no" && !Number.isFinite(job.expiresMs))
        this.#report("Q1", record.text(), "never succeeded");
    }
    const { accepted, cancelled, expired } = await totalsOf(varve);
    if (expired > 0) countPath(this.#sim.world, "job expired");
    if (accepted + cancelled + expired === records.length) return;
    const counts = `${accepted} accepted, ${cancelled} cancelled and ${expired} expired`;
    this.#sim.report(describeViolation("Q1", `queue ${group} counts ${counts} of ${records.length} jobs`));
  }

  async #cancel(varve: Varve, job: RuledJob): Promise<void> {
    if (job.receipt === undefined || job.cancelled === "yes") return;
    job.cancelled = "maybe";
    if (!(await varve.job(group, job.receipt).cancel()).changed) return;
    job.cancelled = "yes";
    countPath(this.#sim.world, "job cancelled");
  }

  /** A worker with a wrong clock may start a job whose lock it has lost. */
  #started(delivery: Job): RuledJob {
    const job = this.#jobs[Number(delivery.text())]!;
    if (!this.#plan.hasTrueClocks || this.#mayHaveLost) return job;
    if (job.cancelled === "yes") this.#report("Q10", delivery.text(), "started after it was cancelled");
    if (this.#sim.world.nowMs > job.expiresMs + expiryToleranceMs)
      this.#report("Q10", delivery.text(), `started ${this.#sim.world.nowMs - job.expiresMs} ms after its expiry`);
    return job;
  }

  get #mayHaveLost(): boolean {
    const { observer, invariants } = this.#sim;
    const { topicId, partitions } = observer.topic(rulesTopic)!;
    return [...partitions.keys()].some((partition) => invariants.hasPermittedLoss({ topicId, partition }));
  }

  #report(invariant: "Q10" | "Q1", id: string, what: string): void {
    this.#sim.report(describeViolation(invariant, `job ${id} of queue ${group} ${what}`));
  }
}

async function totalsOf(varve: Varve): Promise<Record<"depth" | "accepted" | "cancelled" | "expired", number>> {
  const totals = { depth: 0, accepted: 0, cancelled: 0, expired: 0 };
  for (const { status, error } of (await varve.admin.queues.describe(group)).partitions) {
    if (error !== undefined) throw new ClusterError(error.code, error.message);
    for (const field of ["depth", "accepted", "cancelled", "expired"] as const) totals[field] += status![field];
  }
  return totals;
}
