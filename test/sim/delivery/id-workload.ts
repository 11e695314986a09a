// Jobs with ids in a delivery seed: a sender that reuses a few ids and awaits results, and the checks
// that each id runs once per window and that no other job is dropped.

import { type Job, JobError, type JobPosition, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { countPath } from "./paths.ts";
import { idTopic } from "./topics.ts";
import { Rollback } from "./transaction-clients.ts";

/** A record, whose value and result are its index among these. */
interface Send {
  readonly jobId: string;
  readonly timestamp: number;
  /** When the job was sent, in simulated time. */
  readonly sentMs: number;
  /** When a worker learned that its accept was stored, in simulated time. */
  acceptedMs: number;
  hasRun: boolean;
  /** The results that senders got for it. */
  readonly results: Set<number>;
}

const group = "named";
const windowMs = 2_500;
const idCount = 4;

export class IdWorkload {
  readonly #sim: WorkloadHost;
  readonly #hasTrueClocks: boolean;
  readonly #sends: Send[] = [];
  #isConfigured = false;

  constructor(sim: WorkloadHost, hasTrueClocks: boolean) {
    this.#sim = sim;
    this.#hasTrueClocks = hasTrueClocks;
  }

  async send({ random, ports }: ClientContext, varve: Varve): Promise<void> {
    if (!this.#isConfigured) {
      const set = { "share.deduplication.window.ms": windowMs, "share.delivery.count.limit": -1 };
      await varve.admin.queues.configure(group, { set });
      this.#isConfigured = true;
    }
    const [jobId, timestamp] = [`id-${random.below(idCount)}`, Math.floor(ports.clock.wallMs())];
    const times = { sentMs: this.#sim.world.nowMs, acceptedMs: Number.POSITIVE_INFINITY };
    const index = this.#sends.push({ jobId, timestamp, ...times, hasRun: false, results: new Set() }) - 1;
    const record = { value: String(index), timestamp, partition: random.below(2) };
    const delayMs = random.chance(0.1) ? 2 * windowMs : undefined;
    const receipt = await varve.send(idTopic, record, { jobId, keepResult: true, delayMs });
    if (receipt.offset === undefined) return;
    const result = this.#awaitResult(varve, index, { ...receipt, offset: receipt.offset }, 3 * windowMs);
    result.catch((error) => error instanceof ClusterError || this.#sim.report(`a result failed: ${error}`));
  }

  /** Runs a worker. It stops now and then, so that records are read long after they were sent. */
  async work({ random, ports }: ClientContext, varve: Varve, signal: AbortSignal): Promise<void> {
    if (!this.#isConfigured) throw new Rollback();
    const handle = async (job: Job) => {
      const send = this.#sends[Number(job.text())]!;
      send.hasRun = true;
      if (random.chance(0.3)) job.progress(job.deliveryCount);
      await sleep(ports.clock, random.exponential(50));
      if (random.chance(0.1)) throw new Error("failed on purpose");
      await job.accept(Number(job.text()));
      send.acceptedMs = Math.min(send.acceptedMs, this.#sim.world.nowMs);
    };
    const options = { lockMs: 1_000, retry: { backoffMs: 50 }, deadLetter: false, onError() {} } as const;
    const run = varve.work(idTopic, { ...options, group, concurrency: 2, signal }, handle);
    const timer = ports.clock.setTimer(random.exponential(8_000), () => run.close());
    await run.finally(() => timer.cancel());
    if (!this.#sim.shared.isOver()) await sleep(ports.clock, random.below(2 * windowMs));
  }

  async whyNotDrained(varve: Varve): Promise<string | undefined> {
    if (!this.#isConfigured) return undefined;
    const { partitions } = await varve.admin.queues.describe(group);
    const isDrained = partitions.length > 0 && partitions.every(({ status }) => status?.depth === 0);
    return isDrained ? undefined : describeViolation("L7", `queue ${group} has ${JSON.stringify(partitions)}`);
  }

  async audit(varve: Varve): Promise<void> {
    const records = await Array.fromAsync(
      varve.consume(idTopic, { from: "earliest", until: "end", includeRedriven: true }),
    );
    // Wrong clocks are set days ahead in the end, so that every result has expired.
    if (this.#hasTrueClocks)
      await Promise.all(records.map((record) => this.#awaitResult(varve, Number(record.text()), record, 60_000)));
    for (const record of records) this.#check(Number(record.text()));
  }

  async #awaitResult(varve: Varve, index: number, position: JobPosition, timeoutMs: number): Promise<void> {
    const { topic, partition, offset } = position;
    try {
      this.#sends[index]!.results.add(
        await varve.job<number>(group, { topic, partition, offset }).result({ timeoutMs }),
      );
    } catch (error) {
      if (!(error instanceof JobError)) throw error;
      if (this.#hasTrueClocks) this.#report("N3", index, `has no result: ${error.message}`);
    }
  }

  #check(index: number): void {
    const send = this.#sends[index]!;
    const runs = this.#sends.filter(({ jobId, hasRun }) => jobId === send.jobId && hasRun);
    const isNear = (other: Send) => Math.abs(other.timestamp - send.timestamp) < windowMs;
    if (runs.length === 0) this.#report("N2", index, "was dropped, and no job with its id ran");
    const twin = runs.find((other) => other !== send && isNear(other));
    if (this.#hasTrueClocks && send.hasRun && twin !== undefined)
      this.#report("N1", index, `ran, and so did job ${this.#sends.indexOf(twin)}`);
    if (send.hasRun && runs[0] !== send) countPath(this.#sim.world, "job id used again after its window");
    if (this.#hasTrueClocks && send.results.size > 1) this.#report("N3", index, `has the results ${[...send.results]}`);
    for (const result of send.results) {
      const original = this.#sends[result];
      if (original === undefined || !runs.includes(original) || (send.hasRun && original !== send))
        this.#report("N3", index, `has the result of job ${result}`);
      else if (original === send) continue;
      else if (this.#hasTrueClocks && !isNear(original) && original.acceptedMs < send.sentMs)
        this.#report("N2", index, `was dropped for job ${result}, which had ended and was outside the window`);
      else countPath(this.#sim.world, "duplicate got its original's result");
    }
  }

  #report(invariant: "N1" | "N2" | "N3", index: number, what: string): void {
    const { observer, invariants } = this.#sim;
    const { topicId, partitions } = observer.topic(idTopic)!;
    if ([...partitions.keys()].some((partition) => invariants.hasPermittedLoss({ topicId, partition }))) return;
    const { jobId, timestamp } = this.#sends[index]!;
    this.#sim.report(describeViolation(invariant, `job ${index} (${jobId}, sent at ${timestamp}) ${what}`));
  }
}
