// Orders with durable steps: each is charged, may race two quotes, waits for its parcel, and sleeps or is refunded.
// Some also book a courier beside a step that is declined, and undo that. The event of a parcel comes before its wait,
// as the job is being suspended, near the deadline, or too late.

import { type QueueJob, type SavedJobRef, type StepContext, StepError, type Varve } from "@varve/client";
import { featureLevels } from "@varve/model";
import { sleep } from "@varve/runtime";
import { Deadlines, enforce, perProcess } from "../deadlines.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { closeAtShutdown, deleteQueue, queuePolicy } from "./resources.ts";

const shortWaitMs = 2_000;
/** Outlasts the seed and its pauses, so that only a wake ends the wait. */
const longWaitMs = 200 * 86_400_000;
/** A worker knows the leader's time from a response, and so is behind by that response's delay. */
const clockLagMsMax = 200;
/** Covers the steps before the wait, with their retries. */
const wakeMsMax = 6_000;
const listedMax = 10;

export const steps: Workload = {
  name: "steps",
  guarantee: "each step has one result, an event wakes its job within a bound, and one that was in time wins",
  featureLevel: featureLevels.keyIndex,
  hasKeyIndex: true,
  start: (context) => new StepsRun(context),
};

/** Times are true ones. */
interface Order {
  readonly value: string;
  readonly timeoutMs: number;
  /** By name, what the handler got from each call, and when it first did. */
  readonly outcomes: Map<string, { readonly result: unknown; readonly atMs: number }>;
  added?: { readonly ref: SavedJobRef; readonly atMs: number };
  idempotencyKey?: string;
  /** The earliest time at which the wait can time out. */
  deadlineMs?: number;
  /** When the parcel's event was last acknowledged. */
  notifiedMs?: number;
}

class StepsRun implements WorkloadRun {
  readonly isSteady = true;
  readonly #context: RunContext;
  readonly #ledger: Ledger;
  readonly #orders = new Map<string, Order>();
  /** When to send the events that are still to come. */
  readonly #planned = new Map<Order, number>();
  readonly #problems = new Set<string>();
  readonly #deadlinesOf: (client: Client) => Deadlines;
  #callCount = 0;

  constructor(context: RunContext) {
    this.#context = context;
    this.#ledger = new Ledger(context);
    this.#deadlinesOf = perProcess(() => new Deadlines(context, "events have not woken their jobs", wakeMsMax));
  }

  setUp({ varve }: Client): Promise<unknown> {
    return this.#queueOf(varve).ready();
  }

  async write(client: Client): Promise<void> {
    const { random, nowMs } = this.#context;
    const [due] = [...this.#planned].find(([, atMs]) => atMs <= nowMs()) ?? [];
    if (due !== undefined) {
      this.#planned.delete(due);
      return this.#notify(client, due);
    }
    const order = await this.#add(client);
    if (random.chance(0.6)) return void this.#planned.set(order, nowMs() + random.pick([300, 1_500, 1_900, 3_000]));
    await sleep(client.ports.clock, random.below(40));
    await this.#notify(client, order);
  }

  serve(client: Client): Promise<unknown> {
    const handlers = { order: (job: QueueJob) => this.#fulfil(client, job) };
    const workers = [1, 2].map(() => this.#queueOf(client.varve).work(handlers, { concurrency: 8, onError() {} }));
    return Promise.all([
      enforce(client, [{ overdue: () => [...this.#problems] }, this.#deadlinesOf(client)]),
      ...workers.map((worker) => closeAtShutdown(client, worker, worker)),
    ]);
  }

  /** Sends the events that are still to come, have failed, or may be lost. */
  async finish(client: Client): Promise<void> {
    const queue = this.#queueOf(client.varve);
    for (const order of this.#orders.values()) {
      if (this.#isKept(order.notifiedMs) || !this.#isKept(order.added?.atMs)) continue;
      if (!(await queue.job(order.added!.ref).status()).isFinished) await this.#notify(client, order);
    }
  }

  async check({ varve }: Client): Promise<readonly string[]> {
    const kept = this.#ledger.kept.map(({ value }) => this.#orders.get(value)!);
    const misreported: string[] = [];
    const stride = Math.ceil(kept.length / listedMax);
    for (const { value, added, outcomes } of kept.filter((_, at) => at % stride === 0)) {
      const listed = await this.#queueOf(varve).job(added!.ref).steps();
      const charge = listed.find(({ name }) => name === "charge");
      // Retention may have deleted the steps of a finished job.
      if (listed.length > 0 && charge?.result !== outcomes.get("charge")?.result) misreported.push(value);
    }
    return [...this.#problems, ...this.#ledger.checkDelivered(), ...problem("jobs list another charge", misreported)];
  }

  remove(client: Client): Promise<void> {
    return deleteQueue(client, this.#queueOf(client.varve));
  }

  #queueOf(varve: Varve) {
    return varve.queue(this.#context.name, { ...queuePolicy, steps: true });
  }

  #isKept(ackedMs: number | undefined): boolean {
    return ackedMs !== undefined && !this.#context.costs.mayLose(ackedMs);
  }

  async #add({ varve }: Client): Promise<Order> {
    const { random, nowMs } = this.#context;
    let order!: Order;
    await this.#ledger.write(async (value) => {
      order = { value, timeoutMs: random.pick([shortWaitMs, longWaitMs]), outcomes: new Map() };
      this.#orders.set(value, order);
      const { ref } = await this.#queueOf(varve).add("order", value, random.chance(0.6) ? { id: value } : {});
      order.added = { ref, atMs: nowMs() };
    });
    return order;
  }

  async #notify(client: Client, order: Order): Promise<void> {
    const { name, random, nowMs } = this.#context;
    const { varve, ports } = client;
    const { value, added } = order;
    const job = this.#queueOf(varve).job(added!.ref);
    const transact = (data: string) =>
      varve.transaction(
        async (tx) => {
          await job.notify("parcel", data, { tx });
          await sleep(ports.clock, random.pick([0, 10, 200]));
          if (data !== value) throw new Error("a planned abort");
        },
        { timeoutMs: 3_000 },
      );
    const mayTransact = added!.ref.jobId !== undefined;
    if (mayTransact && random.chance(0.1)) await transact("aborted").catch(() => {});
    await (mayTransact && random.chance(0.15) ? transact(value) : job.notify("parcel", value));
    order.notifiedMs = nowMs();
    if (this.#isKept(added!.atMs) && !order.outcomes.has("parcel"))
      this.#deadlinesOf(client).begin(value, { topic: name, partition: 0 });
  }

  async #fulfil(client: Client, job: QueueJob): Promise<void> {
    const { costs, random, nowMs } = this.#context;
    const value = String(job.data);
    const order = this.#orders.get(value);
    // The ledger reports it.
    if (order === undefined) return this.#ledger.delivered(value);
    const startMs = nowMs();
    /** Each call has a result of its own, so that a second stored one would show. */
    const step = async (name: string) => {
      const run = async ({ attempt, idempotencyKey }: StepContext) => {
        const atMs = order.outcomes.get(name)?.atMs;
        if (this.#isKept(atMs) && atMs! < startMs) this.#problems.add(`${value}: ${name} ran again after its result`);
        order.idempotencyKey ??= idempotencyKey;
        if (name === "charge" && order.idempotencyKey !== idempotencyKey)
          this.#problems.add(`${value}: the idempotency key of its charge has changed`);
        await sleep(client.ports.clock, random.pick([0, 0, 0, 5, 30, 600]));
        if (attempt === 1 && random.chance(0.1)) throw new Error("a planned failure");
        return `${name} ${++this.#callCount}`;
      };
      return this.#saw(order, name, await job.step(name, run));
    };
    await step("charge");
    if (/[05]$/.test(value)) this.#saw(order, "quote", await Promise.race([step("air"), step("sea")]));
    const isPunctual = costs.delayedUntilMs() < startMs;
    order.deadlineMs ??= nowMs() + (isPunctual ? order.timeoutMs - clockLagMsMax : 0);
    const parcel = await job.waitFor("parcel", { timeoutMs: order.timeoutMs });
    this.#saw(order, "parcel", parcel);
    this.#deadlinesOf(client).end(value);
    const wasInTime = this.#isKept(order.notifiedMs) && order.notifiedMs! < order.deadlineMs;
    if (parcel === undefined ? wasInTime || order.timeoutMs === longWaitMs : parcel !== value)
      this.#problems.add(`${value}: its wait gave ${parcel}, with an event acknowledged at ${order.notifiedMs}`);
    await (parcel === undefined ? step("refund") : job.sleep("review", 200));
    if (/[37]$/.test(value)) await this.#compensate(job, order, step);
    this.#ledger.delivered(value);
  }

  /** The failure must be the same in each delivery, and come after the end of the step beside it. */
  async #compensate(job: QueueJob, order: Order, step: (name: string) => Promise<unknown>): Promise<void> {
    let courier: unknown;
    const declined = job.step("insure", ({ reject }) => reject(new Error(`declined ${++this.#callCount}`)));
    const booked = step("courier").then((result) => {
      courier = result;
    });
    const failure = await Promise.all([declined, booked]).catch((error: unknown) => error);
    if (!(failure instanceof StepError) || failure.attempts > 1 || courier === undefined)
      return void this.#problems.add(`${order.value}: its catch got ${failure}, with the courier ${courier}`);
    this.#saw(order, "insure", failure.message);
    await step("cancel courier");
  }

  /** Compares an outcome with what earlier deliveries got. */
  #saw<Result>({ value, outcomes }: Order, name: string, result: Result): Result {
    const first = outcomes.get(name);
    if (first !== undefined && first.result === result) return result;
    if (this.#isKept(first?.atMs)) this.#problems.add(`${value}: ${name} gave ${first!.result}, and then ${result}`);
    outcomes.set(name, { result, atMs: this.#context.nowMs() });
    return result;
  }
}
