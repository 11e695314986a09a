// The gateways' queue consumer on a cluster: credit, fairness, locks, key ACLs and temporary queues.

import { temporaryQueuesTable } from "@varve/api";
import type { Gateway, QueueConsumer, QueueJob, QueueKeeper, QueueSpec, QueueSubscriber } from "@varve/gateway";
import { temporaryQueuesPerUserMax } from "@varve/gateway";
import type { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import {
  type CallerOptions,
  callerOf,
  type GatewayWorld,
  inGatewayWorld,
  onlyKeys,
  quotaOf,
  TestPublisher,
} from "../../../../../test/sim/scenarios/gateway-world.ts";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";

const { signal } = new AbortController();
const single = { shape: [bothRoles] };
const shared: QueueSpec = { topic: "mqtt", name: "g", filter: "jobs/#", from: "latest", isTemporary: true };

interface WorkerOptions extends CallerOptions {
  readonly queue?: QueueSpec;
  readonly keeper?: QueueKeeper;
  /** Without it, each job is accepted at once. */
  readonly window?: number;
}

class Worker implements QueueSubscriber {
  readonly jobs: QueueJob[] = [];
  consumer!: QueueConsumer;
  failure: ClusterError | undefined;
  readonly #window: number | undefined;

  constructor(window: number | undefined) {
    this.#window = window;
  }

  static async open(gateway: Gateway, options: WorkerOptions = {}): Promise<Worker> {
    const { queue = shared, keeper, window } = options;
    const worker = new Worker(window);
    worker.consumer = await gateway.queues.consume(callerOf(options), queue, worker, { keeper, signal });
    return worker;
  }

  get values(): string[] {
    return this.jobs.map(({ message }) => message.record.text());
  }

  credit(): number {
    return (this.#window ?? 100) - this.consumer.unsettled;
  }

  deliver(job: QueueJob): void {
    this.jobs.push(job);
    if (this.#window === undefined) this.consumer.settle(job.tag, "accept");
  }

  failed(error: ClusterError): void {
    this.failure = error;
  }
}

async function groups({ varve, run }: GatewayWorld): Promise<string[]> {
  return (await run(varve.admin.queues.list())).map(({ groupId }) => groupId);
}

test("the consumers of two nodes share the later jobs that match, each once", () =>
  inGatewayWorld({}, async ({ gateway, run, pass }) => {
    const publisher = new TestPublisher(gateway(3));
    await run(publisher.send("jobs/a", "too early"));
    const workers = await run(Promise.all([1, 1, 2, 2].map((node) => Worker.open(gateway(node)))));
    expect(new Set(workers.map(({ consumer }) => consumer.groupId)).size).toBe(1);
    const all = numbered("j", 40);
    for (const value of all) {
      await run(Promise.all([publisher.send("jobs/a", value), publisher.send("other", "no job")]));
      await pass(50);
    }
    expect(workers.flatMap(({ values }) => values).sort()).toEqual(all.toSorted());
    for (const { values } of workers) expect(values.length).toBeGreaterThanOrEqual(5);
  }));

test("a consumer holds no more than its credit, keeps its locks, and releases them when it closes", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, varve }) => {
    const queue: QueueSpec = { topic: "zeromq", name: "pull", from: "earliest", isTemporary: false };
    await run(varve.admin.createTopic({ name: "dlq.zeromq" }));
    await run(new TestPublisher(gateway(1), { protocol: "zeromq" }).sendAll("k", numbered("j", 5)));
    const slow = await run(Worker.open(gateway(1), { queue, window: 3 }));
    await pass(100_000);
    expect(slow.values).toEqual(["j0", "j1", "j2"]);
    const counts = async () => (await run(varve.admin.queues.describe("pull"))).partitions[0]!.status;
    expect(await counts()).toMatchObject({ locked: 3, depth: 5 });
    slow.consumer.settle(1, "accept");
    slow.consumer.settle(2, "reject");
    const other = await run(Worker.open(gateway(1), { queue }));
    await run(slow.consumer.close());
    await pass(1_000);
    const deliveries = other.jobs.map(({ message, deliveryCount }) => `${message.record.text()} ${deliveryCount}`);
    expect(deliveries.sort()).toEqual(["j2 2", "j3 1", "j4 1"]);
    expect(await counts()).toMatchObject({ locked: 0, depth: 0 });
  }));

test("a held job is not delivered again when its queue gets another owner and is loaded again", () =>
  inGatewayWorld({}, async ({ gateway, run, pass, varve, kill }) => {
    const queue: QueueSpec = { topic: "jobs", name: "pull", from: "earliest", isTemporary: false };
    await run(varve.admin.createTopic({ name: "jobs", partitions: 1 }));
    await run(varve.send("jobs", [{ value: "j0" }]));
    const leader = new Map(gateway(1).cluster.leadersOf("jobs")!.partitions).get(0)!.leader!;
    const worker = await run(Worker.open(gateway((leader % 3) + 1), { queue, window: 1 }));
    await pass(1_000);
    await run(varve.raw.jobs.configureIfOwner("pull", undefined, new Map([["share.owner", "other"]]), signal));
    kill(leader);
    await pass(20_000);
    const stored = vi.fn();
    worker.consumer.settle(1, "accept", stored);
    worker.consumer.wake();
    await pass(60_000);
    expect(stored).toHaveBeenCalledExactlyOnceWith(undefined);
    expect(worker.values).toEqual(["j0"]);
  }));

test("varve_grpc metrics count a gateway's calls to its own broker", () =>
  inGatewayWorld(single, async ({ gateway, run, pass }) => {
    const metrics = gateway(1).ports.metrics;
    const value = (name: string, method: string) => metrics.value(`varve_grpc_${name}_total`, { method });
    const worker = await run(Worker.open(gateway(1), { window: 1 }));
    await run(new TestPublisher(gateway(1)).send("jobs/a", "x".repeat(5_000)));
    await pass(100);
    expect(value("requests", "produce")).toBe(1);
    expect(value("received_bytes", "produce")).toBeGreaterThan(5_000);
    expect(value("requests", "acquire")).toBeGreaterThan(0);
    expect(value("sent_bytes", "acquire")).toBeGreaterThan(5_000);
    const before = value("requests", "queues");
    worker.consumer.settle(1, "accept");
    await pass(100);
    expect(value("requests", "queues")).toBe(before + 1);
  }));

test("a consumer that may read only some keys neither gets nor holds up the jobs of others", () =>
  inGatewayWorld(single, async ({ gateway, run, pass }) => {
    let prefix = "jobs/7/";
    const permissions = onlyKeys(() => prefix);
    await expect(run(Worker.open(gateway(1), { permissions }))).rejects.toThrow('every key that starts with "jobs/"');
    const queue = { ...shared, filter: "jobs/7/#" };
    const device = await run(Worker.open(gateway(1), { permissions, queue }));
    const publisher = new TestPublisher(gateway(1));
    await run(Promise.all([publisher.send("jobs/7", "parent"), publisher.send("jobs/7/a", "own")]));
    await pass(1_000);
    const admin = await run(Worker.open(gateway(1), { queue, window: 1 }));
    await pass(1_000);
    prefix = "elsewhere/";
    await run(publisher.send("jobs/7/a", "after the revocation"));
    await pass(1_000);
    admin.consumer.settle(1, "accept");
    admin.consumer.wake();
    await pass(1_000);
    expect([device.values, device.failure?.code]).toEqual([["own"], "TOPIC_AUTHORIZATION_FAILED"]);
    expect(admin.values).toEqual(["parent", "after the revocation"]);
    expect(admin.jobs.map(({ deliveryCount }) => deliveryCount)).toEqual([1, 1]);
  }));

test("a fetch quota slows only its consumer", () =>
  inGatewayWorld(single, async ({ gateway, run, pass }) => {
    const limited = await run(Worker.open(gateway(1), { quota: quotaOf(gateway(1).ports.clock, 10) }));
    const free = await run(Worker.open(gateway(1)));
    await run(new TestPublisher(gateway(1)).sendAll("jobs/a", numbered("j", 10)));
    await pass(500);
    expect([limited.jobs.length, free.jobs.length]).toEqual([1, 9]);
  }));

test("a temporary queue goes with its last consumer, but stays for a keeper, also after its node dies", () =>
  inGatewayWorld({}, async (fixture) => {
    const { gateway, run, pass, kill } = fixture;
    const publisher = new TestPublisher(gateway(1));
    const first = await run(Worker.open(gateway(2)));
    await run(first.consumer.close());
    await run(publisher.send("jobs/a", "for no consumer"));
    const keeper = { id: "device", keepMs: 60_000 };
    const kept = await run(Worker.open(gateway(3), { keeper }));
    await pass(10_000);
    expect(await groups(fixture)).toEqual([kept.consumer.groupId]);
    kill(3);
    await run(publisher.send("jobs/a", "while away"));
    await pass(50_000);
    const resumed = await run(Worker.open(gateway(2), { keeper }));
    await pass(100_000);
    expect([kept.values, resumed.values]).toEqual([[], ["while away"]]);
    await run(resumed.consumer.close());
    await pass(50_000);
    expect(await groups(fixture)).toHaveLength(1);
    await pass(20_000);
    expect(await groups(fixture)).toEqual([]);
  }));

test("a queue stores its settings although the cluster passes one down", () =>
  inGatewayWorld({ ...single, config: { "group.share.lock.expiry": "count" } }, async ({ gateway, run, varve }) => {
    const { consumer } = await run(Worker.open(gateway(1)));
    expect(await run(varve.admin.queues.config(consumer.groupId))).toHaveProperty(["share.filter"]);
  }));

test("a group that is created after its temporary queue has ended is deleted", () =>
  inGatewayWorld(single, async (fixture) => {
    const { gateway, run, pass } = fixture;
    await run((await run(Worker.open(gateway(1)))).consumer.close());
    const { jobs } = gateway(1).node.connected!.raw;
    const create = jobs.create.bind(jobs);
    const leaver = new AbortController();
    vi.spyOn(jobs, "create").mockImplementationOnce(async (...args) => {
      leaver.abort();
      await sleep(gateway(1).ports.clock, 5_000);
      return create(...args);
    });
    const consuming = gateway(1).queues.consume(callerOf(), shared, new Worker(1), { signal: leaver.signal });
    await expect(run(consuming)).rejects.toThrow("aborted");
    await pass(30_000);
    expect(await groups(fixture)).toEqual([]);
  }));

test("retention ignores a temporary queue, whose keeper then gets what is left", () =>
  inGatewayWorld({ ...single, config: { "log.retention.check.interval.ms": 1_000 } }, async (fixture) => {
    const { gateway, run, pass, varve, values } = fixture;
    const keeper = { id: "device", keepMs: Number.POSITIVE_INFINITY };
    await run((await run(Worker.open(gateway(1), { keeper }))).consumer.close());
    await run(varve.admin.alterConfigs("mqtt", { set: { "retention.ms": 10_000, "segment.ms": 1_000 } }));
    const publisher = new TestPublisher(gateway(1));
    await run(publisher.send("jobs/a", "old"));
    await pass(30_000);
    await run(publisher.send("jobs/a", "new"));
    await pass(3_000);
    expect(await values("mqtt")).toEqual(["new"]);
    const resumed = await run(Worker.open(gateway(1), { keeper }));
    await pass(1_000);
    expect(resumed.values).toEqual(["new"]);
  }));

test("a user's temporary queues are limited, and more of them run than one connection has streams", () =>
  inGatewayWorld({ ...single, config: { "connection.streams": 20 } }, async (fixture) => {
    const { gateway, run, pass } = fixture;
    const open = (name: string, user = "ann") => Worker.open(gateway(1), { user, queue: { ...shared, name } });
    const workers = await run(Promise.all(numbered("g", 50).map((name) => open(name))));
    await run(new TestPublisher(gateway(1)).send("jobs/a", "for all"));
    await pass(200);
    expect(workers.map(({ values }) => values)).toEqual(Array(50).fill(["for all"]));
    const counted = numbered("created\0ann\0", temporaryQueuesPerUserMax - 50);
    const puts = counted.map((key) => ({ kind: "put", key, value: new Uint8Array(0) }) as const);
    await run(fixture.catalog(1).write(temporaryQueuesTable, puts, signal));
    await expect(run(open("one more"))).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await run(Promise.all([open("g0"), open("one more", "bo")]));
  }));

test("a waiting consumer gets every job of a topic that is deleted and created again", () =>
  inGatewayWorld({}, async ({ gateway, run, pass, varve }) => {
    const worker = await run(Worker.open(gateway(2)));
    for (const node of [1, 2, 3]) {
      await pass(500);
      await run(varve.admin.deleteTopic("mqtt"));
      await run(new TestPublisher(gateway(node)).sendAll("jobs/a", numbered("j", 5)));
      await pass(8_000);
      expect(worker.values.slice(5 * (node - 1))).toEqual(numbered("j", 5));
    }
  }));

test("a queue whose consumers are away keeps the first jobs of a topic that is created again", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, varve }) => {
    const keeper = { id: "session", keepMs: 600_000 };
    await run((await run(Worker.open(gateway(1), { keeper }))).consumer.close());
    await pass(8_000);
    await run(varve.admin.deleteTopic("mqtt"));
    await run(new TestPublisher(gateway(1)).sendAll("jobs/a", numbered("j", 5)));
    const worker = await run(Worker.open(gateway(1), { keeper }));
    await pass(1_000);
    expect(worker.values).toEqual(numbered("j", 5));
  }));

test("a job that two consumers have abandoned runs alone, but only for a while", () =>
  inGatewayWorld(single, async ({ gateway, run, pass }) => {
    const options = { queue: { ...shared, isTemporary: false }, window: 10 };
    let worker = await run(Worker.open(gateway(1), options));
    const publisher = new TestPublisher(gateway(1));
    for (const value of "abc") await run(publisher.send("jobs/a", value));
    for (let round = 0; round < 2; round += 1) {
      await pass(200);
      expect(worker.values).toEqual(["a", "b", "c"]);
      await run(worker.consumer.close());
      worker = await run(Worker.open(gateway(1), options));
    }
    await pass(200);
    expect(worker.values).toEqual(["a"]);
    // Its turn takes 1 s. Then the node doubles the jobs of that crash every 250 ms.
    await pass(1_500);
    expect(worker.values).toEqual(["a", "b", "c"]);
  }));

test("a temporary queue whose group is deleted skips no job for its next subscriber", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, varve }) => {
    const { consumer } = await run(Worker.open(gateway(1), { keeper: { id: "session", keepMs: 600_000 } }));
    await run(consumer.close());
    await run(new TestPublisher(gateway(1)).send("jobs/a", "while away"));
    await pass(1_000);
    await run(varve.admin.queues.delete(consumer.groupId));
    const newcomer = await run(Worker.open(gateway(1)));
    await pass(1_000);
    expect(newcomer.values).toEqual(["while away"]);
  }));

test("prune spares the idle queues of MQTT and ZeroMQ, also without the owner that a released node omits", () =>
  inGatewayWorld(single, async ({ gateway, run, pass, varve: { admin } }) => {
    const queue: QueueSpec = { topic: "zeromq", name: "zeromq", from: "earliest", isTemporary: false };
    await run((await run(Worker.open(gateway(1), { queue }))).consumer.close());
    const { consumer } = await run(Worker.open(gateway(1), { keeper: { id: "session", keepMs: 600_000 } }));
    await run(consumer.close());
    await pass(1_000);
    expect(await run(admin.queues.prune({ idleMs: 0 }))).toEqual([]);
    await run(admin.queues.configure(consumer.groupId, { unset: ["share.owner"] }));
    expect(await run(admin.queues.prune({ idleMs: 0 }))).toEqual([]);
  }));
