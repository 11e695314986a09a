// One broker with the state of a team that has used it for a while.

import { connect, type Varve } from "@varve/client";
import { freePort } from "../../test/peers/free-port.ts";
import { type BrokerProcess, settled, spawnBroker } from "../broker-process.ts";

const usualSizes = {
  topics: 100,
  records: 20_000,
  /** The partitions of the topic `wide`. */
  partitions: 50,
  groups: 100,
  queues: 20,
  jobs: 5_000,
  letters: 500,
  schedules: 100,
  /** The records or jobs of one bulk call. */
  bulk: 1_000,
};

export type Sizes = Readonly<typeof usualSizes>;

export interface Site extends AsyncDisposable {
  readonly sizes: Sizes;
  readonly broker: BrokerProcess;
  readonly varve: Varve;
  /** The address of the HTTP API. */
  readonly origin: string;
}

const hourMs = 3_600_000;

export function numbered<Item>(length: number, itemAt: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => itemAt(at));
}

export function order(id: number): { key: string; value: string } {
  const value = { id, currency: id % 100 === 0 ? "EUR" : "USD", note: "a short remark on this order; ".repeat(5) };
  return { key: `customer-${id >> 2}`, value: JSON.stringify(value) };
}

/** Starts a broker, and gives it `scale` times the usual amount of each kind of state. */
export async function openSite(directory: string, scale: number): Promise<Site> {
  const scaled = Object.entries(usualSizes).map(([name, size]) => [name, Math.ceil(size * scale)]);
  const sizes = Object.fromEntries(scaled) as Sizes;
  await using resources = new AsyncDisposableStack();
  const gateway = `127.0.0.1:${await freePort()}`;
  const flags = ["--gateway-listener", gateway];
  const broker = resources.adopt(await spawnBroker({ directory, flags }), (started) => started.remove());
  const varve = resources.use(await connect([broker.address]));
  await addTopics(varve, sizes);
  await addQueues(varve, sizes);
  await settled(broker.pid);
  const owned = resources.move();
  return { sizes, broker, varve, origin: `http://${gateway}`, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

async function addTopics(varve: Varve, sizes: Sizes): Promise<void> {
  await varve.admin.createTopics(numbered(sizes.topics, (at) => ({ name: `topic-${at}`, partitions: 1 })));
  await varve.admin.createTopics([
    { name: "orders", partitions: 6, config: { "retention.ms": -1 } },
    { name: "inbox", partitions: 6 },
    { name: "wide", partitions: sizes.partitions },
  ]);
  await varve.send("orders", numbered(sizes.records, order));
  await varve.send("wide", numbered(20 * sizes.partitions, order));
  const start = (group: string, topic: string) => varve.admin.groups.seek(group, "earliest", { topics: [topic] });
  await Promise.all([start("wide", "wide"), ...numbered(sizes.groups, (at) => start(`group-${at}`, "orders"))]);
  for (let at = 0; at < sizes.schedules; at++)
    await varve.admin.schedules.upsert(`schedule-${at}`, { everyMs: hourMs, topic: "inbox", record: { value: "" } });
}

async function addQueues(varve: Varve, sizes: Sizes): Promise<void> {
  for (let at = 0; at < sizes.queues; at++) await varve.queue(`queue-${at}`).add("job", at);
  const job = (at: number) => ({ name: "job", data: at, id: `job-${at}`, delayMs: at % 5 === 0 ? hourMs : 0 });
  await varve.queue("backlog").addBulk(numbered(sizes.jobs, job));
  const failing = varve.queue("failing", { retry: { attempts: 1 } });
  const jobs = await failing.addBulk(numbered(sizes.letters, (at) => ({ ...job(at), delayMs: 0 })));
  const worker = failing.work({ job: () => Promise.reject(new Error("failed")) }, { concurrency: 100, onError() {} });
  await Promise.allSettled(jobs.map((handle) => handle.result()));
  worker.close();
  await worker;
}
