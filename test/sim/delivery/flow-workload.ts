// A queue object with limits, whose jobs are flows, debounced updates and jobs with keys.

import type { QueueJob, Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { countPath } from "./paths.ts";
import type { DeliveryPlan } from "./plan.ts";
import { flowsTopic } from "./topics.ts";

interface AddedJob {
  readonly key: string | undefined;
  readonly children: readonly number[];
  /** Of an update. */
  readonly deduplicationId?: string;
  hasSucceeded: boolean;
}

const concurrency = 3;
const keyConcurrency = 1;
const keys = ["a", "b", undefined];

export class FlowWorkload {
  readonly #sim: WorkloadHost;
  readonly #plan: DeliveryPlan;
  /** A job's data is its index here. */
  readonly #jobs: AddedJob[] = [];
  /** Each knows whether its worker still holds the lock. */
  readonly #running = new Set<{ readonly job: AddedJob; readonly isHeld: () => boolean }>();
  #isCreated = false;

  constructor(sim: WorkloadHost, plan: DeliveryPlan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  async add({ random }: ClientContext, varve: Varve): Promise<void> {
    const queue = this.#queueOf(varve);
    await queue.ready();
    this.#isCreated = true;
    const newJob = (children: readonly number[], deduplicationId?: string) => {
      const key = random.pick(keys);
      const data =
        this.#jobs.push({ key, children, hasSucceeded: false, ...(deduplicationId && { deduplicationId }) }) - 1;
      return { name: "job", data, key };
    };
    const parentOf = (children: readonly { name: string; data: number }[]) => ({
      ...newJob(children.map(({ data }) => data)),
      children,
    });
    if (random.chance(0.3)) {
      await queue.addFlow(parentOf([newJob([]), random.chance(0.5) ? newJob([]) : parentOf([newJob([])])]));
      return;
    }
    const mode = random.pick(["debounce", "keepLast", "replace"] as const);
    const { data, key } = newJob([], mode);
    const delayMs = mode === "keepLast" ? undefined : random.pick([100, 1_500]);
    const { outcome } = await queue.add("job", data, { key, delayMs, deduplication: { id: mode, mode } });
    if (outcome === "replaced") countPath(this.#sim.world, "waiting job replaced");
    if (outcome === "held") countPath(this.#sim.world, "job held behind a running one");
  }

  async work(context: ClientContext, varve: Varve, signal: AbortSignal): Promise<void> {
    if (!this.#isCreated) return;
    const job = (delivery: QueueJob) => this.#run(context, delivery);
    await this.#queueOf(varve).work({ job }, { concurrency, signal, onError() {} });
  }

  async whyNotDrained(varve: Varve): Promise<string | undefined> {
    if (!this.#isCreated) return undefined;
    const { depth, isComplete } = await this.#queueOf(varve).counts();
    if (!isComplete) throw new ClusterError("LEADER_NOT_AVAILABLE", "the queue has no counts");
    return depth === 0 || this.#mayHaveLost
      ? undefined
      : describeViolation("L7", `queue ${flowsTopic} has ${depth} jobs`);
  }

  async audit(varve: Varve): Promise<void> {
    if (!this.#isCreated || this.#mayHaveLost) return;
    const records = await Array.fromAsync(
      varve.consume(flowsTopic, { from: "earliest", until: "end", includeRedriven: true }),
    );
    const stored = new Set(records.map((record) => Number(record.text())));
    const last = new Map([...stored].map((index) => [this.#jobs[index]!.deduplicationId, index]));
    for (const index of stored) {
      const { deduplicationId, children, hasSucceeded } = this.#jobs[index]!;
      if (!children.every((child) => stored.has(child))) this.#report("F1", index, "is stored without its children");
      if (hasSucceeded) continue;
      if (deduplicationId === undefined) this.#report("Q1", index, "never succeeded");
      else if (last.get(deduplicationId) === index)
        this.#report("F3", index, "is the last with its id, and never succeeded");
    }
  }

  async #run({ random, ports }: ClientContext, delivery: QueueJob): Promise<unknown> {
    const index = delivery.data as number;
    const job = this.#jobs[index]!;
    const { world } = this.#sim;
    const durationMs = Math.min(random.exponential(150), this.#plan.lockMs / 4);
    // A worker that is killed or paused never leaves the set, and has lost its lock at some time.
    const heldUntilMs = world.nowMs + durationMs;
    const run = { job, isHeld: () => !delivery.signal.aborted && world.nowMs < heldUntilMs };
    if (!this.#mayHaveLost) this.#checkStart(index);
    this.#running.add(run);
    try {
      await sleep(ports.clock, durationMs);
    } finally {
      this.#running.delete(run);
    }
    if (random.chance(0.1)) return delivery.postpone({ delayMs: 200 });
    if (random.chance(0.2)) throw new Error("the job failed");
    if (job.children.length > 0) {
      const results = (await delivery.children()).map(({ result }) => result).join();
      if (results !== job.children.join() && !this.#mayHaveLost)
        this.#report("F1", index, `got the results ${results}`);
      countPath(world, "parent got its children's results");
    }
    job.hasSucceeded = true;
    return index;
  }

  #checkStart(index: number): void {
    const { children, key, deduplicationId } = this.#jobs[index]!;
    if (children.some((child) => !this.#jobs[child]!.hasSucceeded))
      this.#report("F1", index, "started before its children");
    // A worker with a wrong clock may run a job whose lock it has lost.
    if (!this.#plan.hasTrueClocks) return;
    const others = [...this.#running].filter(({ isHeld }) => isHeld()).map(({ job }) => job);
    if (others.length >= concurrency) this.#report("F2", index, `started beside ${others.length} others`);
    if (key !== undefined && others.filter((other) => other.key === key).length >= keyConcurrency)
      this.#report("F2", index, `started beside another with key ${key}`);
    if (deduplicationId !== undefined && others.some((other) => other.deduplicationId === deduplicationId))
      this.#report("F2", index, "started beside another with its deduplication id");
  }

  #queueOf(varve: Varve) {
    const retry = { attempts: Number.POSITIVE_INFINITY, backoffMs: 100, backoffMsMax: 500 };
    const limits = { concurrency, perKey: { concurrency: keyConcurrency } };
    return varve.queue(flowsTopic, { ...limits, retry, deadLetter: false, lockMs: this.#plan.lockMs });
  }

  get #mayHaveLost(): boolean {
    const { observer, invariants } = this.#sim;
    return invariants.hasPermittedLoss({ topicId: observer.topic(flowsTopic)!.topicId, partition: 0 });
  }

  #report(invariant: "Q1" | "F1" | "F2" | "F3", index: number, what: string): void {
    this.#sim.report(describeViolation(invariant, `job ${index} of queue ${flowsTopic} ${what}`));
  }
}
