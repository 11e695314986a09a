// Runs the clients of a delivery seed, waits for them to converge after the faults, and audits the result.

import { CommitUnknownError, type Varve } from "@varve/client";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import { getOrInsert } from "../../support/get-or-insert.ts";
import { CatalogWorkload } from "../catalog/workload.ts";
import { type ClientContext, SimClient } from "../clients/client.ts";
import { connectWithRetry } from "../clients/producer.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { FlowWorkload } from "./flow-workload.ts";
import { IdWorkload } from "./id-workload.ts";
import { writeKafkaTransactions } from "./kafka-writer.ts";
import type { DeliveryPlan } from "./plan.ts";
import { QueueWorkload } from "./queue-workload.ts";
import { RulesWorkload } from "./rules-workload.ts";
import { ScheduleWorkload } from "./schedule-workload.ts";
import { copyTopic, jobsTopic, ledgerTopic, topicSpecs } from "./topics.ts";
import { TransactionChecker } from "./transaction-checker.ts";
import { copyLedger, Rollback, readLedger, writeTransaction } from "./transaction-clients.ts";

type Step = (context: ClientContext, varve: Varve, signal: AbortSignal) => Promise<unknown>;

const pollMs = 500;
/** More than any clock fault, and than `delete.retention.ms`, so that markers expire too. */
export const skippedMs: number = 2 * 86_400_000;
const convergeMsMax = 120_000;
/** Commits and accepts without which a seed proves nothing. */
const progressMin = 5;

export class DeliveryWorkload {
  /** Those that faults may hit. */
  readonly clients: readonly SimClient[];
  readonly #sim: WorkloadHost;
  readonly #plan: DeliveryPlan;
  readonly #ids: IdWorkload;
  readonly #catalog: CatalogWorkload;
  readonly #transactions: TransactionChecker;
  readonly #queues: QueueWorkload;
  readonly #schedules: ScheduleWorkload;
  readonly #rules: RulesWorkload;
  readonly #flows: FlowWorkload;
  readonly #writers: readonly SimClient[];
  #isSetUp = false;
  #hasConverged = false;

  constructor(sim: WorkloadHost, plan: DeliveryPlan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#ids = new IdWorkload(sim, plan.hasTrueClocks);
    this.#catalog = new CatalogWorkload(sim, 600);
    const report = (violation: string) => sim.report(violation);
    const transactions = new TransactionChecker(report);
    const queues = new QueueWorkload(sim, plan);
    this.#transactions = transactions;
    this.#queues = queues;
    this.#schedules = new ScheduleWorkload(sim);
    this.#rules = new RulesWorkload(sim, plan);
    this.#flows = new FlowWorkload(sim, plan);
    const writer = (name: string, step: Step) => this.#loop(name, () => sim.shared.isOver(), step);
    const reader = (name: string, step: Step) => this.#loop(name, () => this.#hasConverged, step);
    this.#writers = [
      writer("id-sender", (context, varve) => this.#ids.send(context, varve)),
      ...plan.transactionalIds.map((id, at) =>
        writer(`writer-${at}`, (context, varve) => writeTransaction(context, varve, transactions, plan, id)),
      ),
      writer("kafka-writer", (context) => writeKafkaTransactions(context, transactions, plan.transactionTimeoutMs)),
      writer("scheduler", (context, varve) => this.#schedules.upsert(context, varve)),
      writer("job-sender", (context, varve) => queues.send(context, varve)),
      writer("rule-operator", (context, varve) => this.#rules.operate(context, varve)),
      writer("flow-adder", (context, varve) => this.#flows.add(context, varve)),
      ...(plan.hasRedrives ? [writer("redriver", (context, varve) => queues.redrive(context, varve))] : []),
    ];
    this.clients = [
      ...this.#writers,
      reader("id-worker", (context, varve, signal) => this.#ids.work(context, varve, signal)),
      reader("reader", (_, varve, signal) => readLedger(varve, transactions, signal)),
      ...[0, 1].map((at) =>
        reader(`copier-${at}`, (context, varve, signal) => copyLedger(context, varve, transactions, signal)),
      ),
      ...[0, 1].map((at) => {
        const worker: SimClient = reader(`worker-${at}`, (context, varve, signal) =>
          queues.work(context, varve, signal, () => worker.replace()),
        );
        return worker;
      }),
      reader("rule-worker", (context, varve, signal) => this.#rules.work(context, varve, signal)),
      ...[0, 1].map((at) =>
        reader(`flow-worker-${at}`, (context, varve, signal) => this.#flows.work(context, varve, signal)),
      ),
      ...queues.bystanders.map((queue) =>
        reader(queue.group, (context, varve, signal) => queues.watch(queue, context, varve, signal)),
      ),
    ];
  }

  get hasProgressed(): boolean {
    return this.#transactions.committedCount >= progressMin && this.#queues.acceptedCount >= progressMin;
  }

  start(): void {
    this.#once("creator", async (_, varve) => {
      for (const spec of topicSpecs(this.#plan))
        if (this.#sim.observer.topic(spec.name) === undefined) await varve.admin.createTopic(spec);
      this.#isSetUp = true;
    });
    for (const client of this.clients) client.start();
    this.#catalog.start();
  }

  /** L5 and L7, once the cluster is healthy and the writers were told to stop. Stops the other clients. */
  async converge(): Promise<void> {
    const sim = this.#sim;
    await sim.waitFor("a writer did not stop", () => this.#writers.every(({ isDone }) => isDone));
    // A clock that was ahead has set due times that are still far off.
    if (!this.#plan.hasTrueClocks) for (const { node } of [...sim.servers, ...this.clients]) node.clock.jump(skippedMs);
    let problem: string | undefined = "the cluster does not respond";
    this.#once("observer", async (_, varve) => {
      problem = await this.#whyNotConverged(varve);
      if (problem !== undefined) throw new Rollback();
    });
    await sim.pollUntil("converged", () => problem, convergeMsMax);
    await sim.pollUntil("settled", () => this.#catalog.whyNotSettled(), convergeMsMax);
    this.#catalog.finish();
    this.#hasConverged = true;
    await sim.waitFor("a client did not close", () => this.clients.every(({ isDone }) => isDone));
  }

  /** Reads the topics after the last restart. */
  async audit(): Promise<void> {
    const auditor = this.#once("auditor", async (_, varve) => {
      const problem = await this.#whyNotConverged(varve);
      if (problem !== undefined) this.#sim.report(`after the last restart, ${problem}`);
      await this.#ids.audit(varve);
      this.#transactions.audit(await read(varve, ledgerTopic), await read(varve, copyTopic));
      await this.#queues.audit(varve);
      await this.#schedules.audit(varve);
      await this.#rules.audit(varve);
      await this.#flows.audit(varve);
    });
    await this.#sim.waitFor("the topics cannot be read", () => auditor.isDone);
  }

  async #whyNotConverged(varve: Varve): Promise<string | undefined> {
    const { admin } = varve;
    const unfinished = await this.#ids.whyNotDrained(varve);
    if (unfinished !== undefined) return unfinished;
    const open = (await admin.transactions.list()).find(({ startTimeMs }) => startTimeMs !== undefined);
    if (open !== undefined) return describeViolation("L5", `${open.transactionalId} is ${open.state}`);
    for (const topic of [ledgerTopic, copyTopic, jobsTopic]) {
      const [stable, end] = [
        await endOf(varve, topic, "read-committed"),
        await endOf(varve, topic, "read-uncommitted"),
      ];
      if (stable !== end) return describeViolation("L5", `${topic} is stable up to ${stable} of ${end}`);
    }
    const undrained = (await this.#rules.whyNotDrained(varve)) ?? (await this.#flows.whyNotDrained(varve));
    if (undrained !== undefined) return undrained;
    const count = async (topic: string) => [...(await read(varve, topic)).values()].flat().length;
    const [written, copied] = [await count(ledgerTopic), await count(copyTopic)];
    if (copied < written) return describeViolation("T3", `the pipeline has copied ${copied} of ${written} records`);
    return (await this.#schedules.whyNotFinished(varve)) ?? this.#queues.whyNotDrained(varve);
  }

  /** A client that repeats `step` until `isOver`, which also aborts the step's signal. */
  #loop(name: string, isOver: () => boolean, step: Step): SimClient {
    return new SimClient(name, this.#sim.world, this.#sim.shared, async (context) => {
      const { clock } = context.ports;
      while (!this.#isSetUp) await sleep(clock, 100);
      const stop = new AbortController();
      const watch = () => (isOver() ? stop.abort(new Rollback()) : clock.setTimer(pollMs, watch));
      watch();
      while (!isOver()) {
        await using varve = await connectWithRetry(context);
        // A fenced writer needs a new client.
        for (let outcome = ""; !isOver() && outcome !== "PRODUCER_FENCED";) {
          await sleep(clock, context.random.exponential(400));
          outcome = await this.#attempt(name, () => step(context, varve, stop.signal));
        }
      }
    });
  }

  /** Starts a client that retries `step` until it succeeds. */
  #once(name: string, step: (context: ClientContext, varve: Varve) => Promise<unknown>): SimClient {
    const client = new SimClient(name, this.#sim.world, this.#sim.shared, async (context) => {
      await using varve = await connectWithRetry(context);
      while ((await this.#attempt(name, () => step(context, varve))) !== "ok")
        await sleep(context.ports.clock, 2 * pollMs);
    });
    client.start();
    return client;
  }

  async #attempt(name: string, operation: () => Promise<unknown>): Promise<string> {
    const outcome = await operation().then(
      () => "ok",
      (error: unknown) => {
        if (error instanceof Rollback) return "rollback";
        if (error instanceof CommitUnknownError) return "commit-unknown";
        if (error instanceof ClusterError) return error.code;
        throw error;
      },
    );
    this.#sim.world.trace.count(`delivery.${name.replace(/-\d$/, "")}.${outcome}`);
    this.#sim.shared.countOperation();
    return outcome;
  }
}

async function read(varve: Varve, topic: string): Promise<Map<number, string[]>> {
  const values = new Map<number, string[]>();
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" }))
    getOrInsert(values, record.partition, []).push(record.text());
  return values;
}

async function endOf(varve: Varve, topic: string, isolation: "read-committed" | "read-uncommitted"): Promise<string> {
  return (await varve.admin.listOffsets(topic, "latest", { isolation })).map(({ offset }) => offset).join();
}
