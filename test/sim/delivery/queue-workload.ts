// The queues of a delivery seed: one whose jobs fail, crash workers and are redriven, and two
// bystanders that accept everything, on the same topic and downstream.

import type { ConsumerRecord, Job, QueueRun, Varve, WorkOptions } from "@varve/client";
import { ClusterError, deadLetterHeaderPrefix } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { acceptJob, handleJob } from "./job-handlers.ts";
import { forwardJob, headerOf, padding, sendJobs, storedJobOf } from "./job-sender.ts";
import { countPath, type DeliveryPath } from "./paths.ts";
import type { DeliveryPlan } from "./plan.ts";
import { type DeadLetter, type Delivery, QueueChecker, type SentJob } from "./queue-checker.ts";
import { deadLetterTopic, downstreamTopic, jobsTopic, retentionMs } from "./topics.ts";
import { Rollback } from "./transaction-clients.ts";

interface Queue {
  readonly group: string;
  readonly topic: string;
  readonly orderByKey: boolean;
  readonly checker: QueueChecker;
  /** It has a position in every partition, so retention waits for it. */
  isReady: boolean;
}

const mainGroup = "workers";
const leaderKillsMax = 3;
const rejectedLettersMs = 3_000;
/** A job that starts this soon after its send has probably had no write of its own. */
const freshJobMs = 200;

export class QueueWorkload {
  readonly bystanders: readonly Queue[];
  readonly #sim: WorkloadHost;
  readonly #plan: DeliveryPlan;
  readonly #main: Queue;
  readonly #queues: readonly Queue[];
  readonly #sent: SentJob[] = [];
  readonly #forwarded: SentJob[] = [];
  /** Jobs that workers have seen. A writer forwards them, so that none arrives after the queues have drained. */
  readonly #toForward: ConsumerRecord[] = [];
  #redriven = 0;
  #leaderKills = 0;
  /** Until when the dead-letter topic rejects every letter. Undefined if it never has. */
  #rejectsLettersUntilMs: number | undefined;
  #takesLettersAgain = false;

  constructor(sim: WorkloadHost, plan: DeliveryPlan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#main = this.#queue(mainGroup, jobsTopic, this.#sent);
    this.bystanders = plan.hasRedrives
      ? [this.#queue("second", jobsTopic, this.#sent), this.#queue("downstream", downstreamTopic, this.#forwarded)]
      : [];
    this.#queues = [this.#main, ...this.bystanders];
  }

  get acceptedCount(): number {
    return this.#main.checker.acceptedCount;
  }

  async send(context: ClientContext, varve: Varve): Promise<void> {
    if (this.#plan.retention !== "none" && !this.#queues.every(({ isReady }) => isReady)) throw new Rollback();
    await sendJobs(context, varve, this.#plan, this.#sent);
    const { random, shared } = context;
    if (!shared.isOver()) await this.#rejectLettersOnce(context, varve);
    if (shared.isOver() || !random.chance(0.05)) return;
    const partition = random.below(this.#sim.observer.topic(jobsTopic)?.partitions.size ?? 1);
    this.#killLeaderOf({ topic: jobsTopic, partition });
  }

  /** Forwards the waiting jobs, and now and then redrives the main queue. */
  async redrive(context: ClientContext, varve: Varve): Promise<void> {
    for (const record of this.#toForward.splice(0)) await forwardJob(context, varve, record, this.#forwarded);
    if (!this.#main.isReady || !context.random.chance(0.15)) return;
    const { redriven } = await varve.admin.queues.redrive(mainGroup, { limit: context.random.pick([1, 100, 100]) });
    this.#redriven += redriven;
  }

  /** Runs a worker of the main queue until it shuts down. @param kill kills and restarts its process. */
  async work(context: ClientContext, varve: Varve, signal: AbortSignal, kill: () => void): Promise<void> {
    const { ports, random, shared } = context;
    const { world } = shared;
    const { outage, hasShutdowns, hasRedrives, lockMs, jobDurability } = this.#plan;
    const { checker } = this.#main;
    const outageInMs =
      outage === undefined || world.nowMs >= outage.untilMs ? Number.POSITIVE_INFINITY : outage.fromMs - world.nowMs;
    if (outageInMs <= 0) return;
    const stop = new AbortController();
    const abort = () => stop.abort(new Rollback());
    const options = { signal: stop.signal, closeTimeoutMs: random.pick([0, 100]), usesBatches: random.chance(0.3) };
    const run = this.#run(this.#main, varve, options, async (job, delivery) => {
      const { sent, isCopy } = delivery.job;
      if (hasRedrives && (isCopy || random.chance(0.05))) this.#toForward.push(job);
      if (!shared.isOver() && world.nowMs < sent.sentMs + freshJobMs && random.chance(0.2)) this.#killLeaderOf(job);
      // A copy stands for a job whose bug was fixed before the redrive.
      if (sent.isPoison && !isCopy) {
        this.#count("worker killed by a job");
        if (delivery.worker.size > 1) this.#count("crash beside another job");
        world.after(random.below(20), kill);
        return new Promise(() => {});
      }
      if (hasShutdowns && !shared.isOver() && random.chance(0.04)) ports.clock.setTimer(random.below(30), shutDown);
      await handleJob(context, checker, job, delivery, lockMs);
      if (jobDurability === "replicated" && delivery.job.accepted) this.#count("job accepted on a replicated topic");
    });
    const shutDown = () => (random.chance(0.5) ? run.close() : abort());
    const timer = Number.isFinite(outageInMs) ? ports.clock.setTimer(outageInMs, shutDown) : undefined;
    signal.addEventListener("abort", abort);
    if (signal.aborted) abort();
    try {
      await run;
    } finally {
      timer?.cancel();
      signal.removeEventListener("abort", abort);
    }
  }

  /** Runs a bystander's worker. */
  async watch(queue: Queue, context: ClientContext, varve: Varve, signal: AbortSignal): Promise<void> {
    await this.#run(queue, varve, { signal }, async (job, delivery) => {
      await sleep(context.ports.clock, context.random.exponential(10));
      await acceptJob(context, queue.checker, job, delivery);
    });
  }

  async whyNotDrained(varve: Varve): Promise<string | undefined> {
    // A change that timed out may have been applied after its reversal.
    if (this.#rejectsLettersUntilMs !== undefined) await takeLetters(varve);
    for (const { group } of this.#queues) {
      const status = (await statusesOf(varve, group)).find(({ depth }) => depth !== 0);
      if (status !== undefined)
        return describeViolation("L7", `a partition of queue ${group} has ${JSON.stringify(status)}`);
    }
    return undefined;
  }

  async audit(varve: Varve): Promise<void> {
    const letters = Map.groupBy(await read(varve, deadLetterTopic), (record) => originOf(record, "group"));
    const audits = [];
    for (const { group, topic, checker } of this.#queues) {
      // Retention goes on, so the count is taken after the read.
      const records = (await read(varve, topic)).map(storedJobOf);
      const removed = (await statusesOf(varve, group)).reduce((sum, status) => sum + status.removed, 0);
      const dead = (letters.get(group) ?? []).map(deadLetterOf);
      audits.push(() => checker.audit(records, dead, removed, group === mainGroup ? this.#redriven : 0));
    }
    const starts = await varve.admin.listOffsets(jobsTopic, "earliest");
    if (this.#plan.retention === "age" && starts.some(({ offset }) => offset! > 0))
      this.#count("finished jobs deleted by age");
    for (const audit of audits) audit();
  }

  /** Makes dead-letter writes fail for some seconds. Faults alone rarely do that, since the writes are retried. */
  async #rejectLettersOnce({ random, shared: { world } }: ClientContext, varve: Varve): Promise<void> {
    if (this.#rejectsLettersUntilMs === undefined) {
      if (!random.chance(0.02)) return;
      this.#rejectsLettersUntilMs = world.nowMs + rejectedLettersMs;
      await varve.admin.alterConfigs(deadLetterTopic, { set: { "max.message.bytes": 100 } });
    } else if (world.nowMs >= this.#rejectsLettersUntilMs && !this.#takesLettersAgain) {
      await takeLetters(varve);
      this.#takesLettersAgain = true;
    }
  }

  #run(
    queue: Queue,
    varve: Varve,
    { usesBatches, ...own }: Partial<WorkOptions> & { readonly usesBatches?: boolean },
    handle: (job: Job, delivery: Delivery) => Promise<unknown>,
  ): QueueRun {
    const { world } = this.#sim;
    const { lockMs, attempts, backoffMs, retention } = this.#plan;
    const { group, topic, checker, orderByKey } = queue;
    const settings = {
      lockMs,
      orderBy: orderByKey ? "key" : "none",
      retry: { attempts, backoffMs },
      deadLetter: deadLetterTopic,
    } as const;
    const onError = (error: unknown) =>
      world.trace.count(`delivery.job-error.${error instanceof ClusterError ? error.code : "handler"}`);
    const running = new Set<Delivery>();
    const runJob = async (job: Job) => {
      const delivery = checker.started(storedJobOf(job), job.deliveryCount, running);
      const { sent, isCopy } = delivery.job;
      world.trace.count(job.deliveryCount === 1 ? "delivery.job-started" : "delivery.job-redelivered");
      if (isCopy) this.#count("redriven job delivered");
      if (sent.hasForwardedMark) this.#count("forwarded redrive mark delivered");
      if (job.value!.length > padding.length) this.#count("highly compressed job delivered");
      if (retention === "age" && !isCopy && world.nowMs > sent.sentMs + 2 * retentionMs)
        this.#count("job kept beyond its retention");
      try {
        await handle(job, delivery);
      } finally {
        running.delete(delivery);
      }
    };
    // Each job of a batch fails alone, as the checker expects.
    const runBatch = (jobs: readonly Job[]) =>
      Promise.all(jobs.map((job) => runJob(job).catch((cause) => job.release({ cause }).catch(onError))));
    const options = { ...settings, ...own, group, onError };
    const run = usesBatches
      ? varve.workBatches(topic, { ...options, concurrency: 2, batchSize: 3 }, runBatch)
      : varve.work(topic, { ...options, concurrency: 3 }, runJob);
    // `ready` also resolves when a worker closes, and `run` reports a failure.
    let hasEnded = false;
    const end = () => (hasEnded = true);
    run.then(end, end);
    run.ready().then(() => (queue.isReady ||= !hasEnded), end);
    const leave = () => {
      for (const delivery of running) delivery.isLeaving = true;
    };
    own.signal?.addEventListener("abort", leave);
    const { close } = run;
    return Object.assign(run, {
      close() {
        leave();
        close();
      },
    });
  }

  #queue(group: string, topic: string, sent: readonly SentJob[]): Queue {
    const sim = this.#sim;
    const { retention } = this.#plan;
    const orderByKey = this.#plan.orderByKey && topic === jobsTopic;
    const checker = new QueueChecker({
      ...this.#plan,
      group,
      sent,
      orderByKey,
      isRedriven: group === mainGroup,
      mayRemove: topic === jobsTopic && (retention === "strict" || retention === "bytes"),
      mayHaveLost: () => this.#hasPermittedLoss(topic),
      nowMs: () => sim.world.nowMs,
      count: (path) => this.#count(path),
      report: (violation) => sim.report(violation),
    });
    return { group, topic, orderByKey, checker, isReady: false };
  }

  /** Random faults seldom fall between a send or delivery and the next write of the queue's state. */
  #killLeaderOf({ topic, partition }: Pick<Job, "topic" | "partition">): void {
    const { observer, world } = this.#sim;
    const leader = observer.topic(topic)?.partitions.get(partition)?.leader;
    if (leader === undefined || this.#leaderKills === leaderKillsMax) return;
    this.#leaderKills += 1;
    this.#count("leader killed right after a job's send or start");
    world.after(0, () => observer.server(leader)?.kill("process"));
  }

  #hasPermittedLoss(name: string): boolean {
    const { observer, invariants } = this.#sim;
    const { topicId, partitions } = observer.topic(name)!;
    return [...partitions.keys()].some((partition) => invariants.hasPermittedLoss({ topicId, partition }));
  }

  #count(path: DeliveryPath): void {
    countPath(this.#sim.world, path);
  }
}

async function statusesOf(
  varve: Varve,
  group: string,
): Promise<readonly { readonly depth: number; readonly removed: number }[]> {
  return (await varve.admin.queues.describe(group)).partitions.map(({ status, error }) => {
    if (error !== undefined) throw new ClusterError(error.code, error.message);
    return status!;
  });
}

function read(varve: Varve, topic: string): Promise<ConsumerRecord[]> {
  return Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end", includeRedriven: true }));
}

function originOf(letter: ConsumerRecord, field: string): string {
  return headerOf(letter, deadLetterHeaderPrefix + field) ?? "";
}

function takeLetters(varve: Varve): Promise<unknown> {
  return varve.admin.alterConfigs(deadLetterTopic, { unset: ["max.message.bytes"] });
}

function deadLetterOf(letter: ConsumerRecord): DeadLetter {
  const [partition, offset, deliveryCount] = ["partition", "offset", "attempts"].map((field) =>
    Number(originOf(letter, field)),
  );
  return {
    id: storedJobOf(letter).id,
    partition: partition!,
    offset: offset!,
    deliveryCount: deliveryCount!,
    cause: originOf(letter, "error"),
  };
}
