// Readers keep up while the writes go on: they find new partitions and topics, and a slow batch handler gets larger
// batches. The writer has a client of its own, so that readers do not share its metadata.

import { connect, type Varve } from "@varve/client";
import { codecs } from "@varve/model";
import { allPermissions } from "@varve/security";
import { expect, test } from "vitest";
import { bothRoles } from "../server-plans.ts";
import { callerOf, type GatewayWorld, inGatewayWorld } from "./gateway-world.ts";

const oneNode = { shape: [bothRoles] };

function connectReader({ world, run }: GatewayWorld): Promise<Varve> {
  return run(connect("n1:7070", { ports: world.node("reader").ports }));
}

function sleep({ world }: GatewayWorld, durationMs: number): Promise<void> {
  return new Promise((resolve) => world.after(durationMs, resolve));
}

/** Sends numbered records at a fixed rate, and tracks how long each takes to reach a reader. */
class Load {
  readonly #fixture: GatewayWorld;
  readonly #sentMs: number[] = [];
  readonly #delaysMs = new Map<number, number>();

  constructor(fixture: GatewayWorld) {
    this.#fixture = fixture;
  }

  async send(count: number, intervalMs: number, send: (value: string, index: number) => Promise<unknown>) {
    const { world, run } = this.#fixture;
    const sends: Promise<unknown>[] = [];
    for (let index = 0; index < count; index += 1) {
      sends.push(send(String(this.#sentMs.push(world.nowMs) - 1), index));
      await world.runFor(intervalMs);
    }
    await run(Promise.all(sends));
  }

  readonly seen = (value: string): void => {
    const index = Number(value);
    if (!this.#delaysMs.has(index)) this.#delaysMs.set(index, this.#fixture.world.nowMs - this.#sentMs[index]!);
  };

  /** The longest delay of any record. One that has not arrived counts with its age. */
  get delayMsMax(): number {
    const { nowMs } = this.#fixture.world;
    return Math.max(...this.#sentMs.map((sentMs, index) => this.#delaysMs.get(index) ?? nowMs - sentMs));
  }
}

type StartReader = (varve: Varve, seen: (value: string) => void, fixture: GatewayWorld) => unknown;

const stream = (topic: string): StartReader =>
  async function subscribe(_, seen, { gateway }) {
    const { principal, quotasOf } = callerOf().session;
    const subscriber = { principal, permissions: allPermissions, fetchQuota: quotasOf("").fetchQuota };
    const query = { topics: [topic], start: "latest" } as const;
    const subscription = await gateway(1).subscriptions.open(subscriber, query, new AbortController().signal);
    subscription.start({
      isWritable: true,
      credit: Number.POSITIVE_INFINITY,
      send: (event) => event.kind === "records" && event.records.map(({ record }) => seen(record.text())),
      end() {},
    });
  };

const patternReaders: Record<string, StartReader> = {
  "a group with a pattern": (varve, seen) => void varve.run(/^events/, { group: "g" }, (record) => seen(record.text())),
  "a stream with a pattern": stream("events*"),
};

const readers: Record<string, StartReader> = {
  ...patternReaders,
  async "a consumer without a group"(varve, seen) {
    for await (const record of varve.consume("events")) seen(record.text());
  },
  async "a group"(varve, seen) {
    for await (const record of varve.consume("events", { group: "g" })) seen(record.text());
  },
  async "a table"(varve, seen) {
    (await varve.table("events")).watch(({ key }) => seen(key));
  },
  "a worker": (varve, seen) => void varve.work("events", { group: "g" }, (job) => seen(job.text())),
  "a pipeline": (varve, seen) => void varve.pipeline({ id: "p", topics: "events" }, (record) => seen(record.text())),
  "a stream": stream("events"),
  async "a long poll for jobs, as gateways send it"(varve, seen) {
    const poll = { limit: 100, waitMs: 60_000, pollMs: 20_000, from: "earliest", isPrepared: true } as const;
    for (;;) for (const { record } of await varve.raw.jobs.take("g", "events", poll)) seen(record.text());
  },
};

/** Starts a reader of `events`, and writes to its two partitions until the reader is at their ends. */
async function startUnderLoad(fixture: GatewayWorld, start: StartReader): Promise<Load> {
  const { varve, run, pass } = fixture;
  const load = new Load(fixture);
  const config = { "cleanup.policy": "compact,delete", "retention.ms": 604_800_000 };
  await run(varve.admin.createTopic({ name: "events", partitions: 2, config }));
  void start(await connectReader(fixture), load.seen, fixture);
  await pass(4_000);
  await load.send(20, 100, (value, index) => varve.send("events", { key: value, value, partition: index % 2 }));
  return load;
}

test("readers that start at the end get new records while another partition's end is pending", () =>
  inGatewayWorld({}, async (fixture) => {
    const { varve, run, pass } = fixture;
    await run(varve.admin.createTopic({ name: "events", partitions: 3, replicationFactor: 2 }));
    await run(varve.admin.groups.seek("other", "earliest", { topics: ["events"] }));
    await run(varve.admin.queues.create("other-queue", { topics: "events" }));
    const { partitions } = await run(varve.admin.describeTopic("events"));
    await run(varve.send("events", { value: "old", partition: partitions.findIndex(({ leader }) => leader === 3) }));
    fixture.kill(3);
    await pass(10_000);
    const ends = await run(varve.admin.listOffsets("events", "latest", { allowPendingEnd: true }));
    expect(ends.filter(({ pendingEnd }) => pendingEnd !== undefined)).toHaveLength(1);
    const seen: Record<string, string> = {};
    const from = "latest";
    void stream("events")(varve, (value) => Object.assign(seen, { stream: value }), fixture);
    void varve.run("events", { group: "r" }, (record) => void Object.assign(seen, { run: record.text() }));
    void varve.work("events", { group: "w", from }, (job) => void Object.assign(seen, { worker: job.text() }));
    void varve.pipeline(
      { id: "p", topics: "events", from },
      (one) => void Object.assign(seen, { pipeline: one.text() }),
    );
    await pass(5_000);
    await run(
      varve.send("events", {
        value: "new",
        partition: partitions.findIndex((p) => !p.replicas.some((id) => id === 3)),
      }),
    );
    await pass(2_000);
    expect(seen).toEqual({ stream: "new", run: "new", worker: "new", pipeline: "new" });
  }));

test.for(Object.keys(readers))("%s reads added partitions within 5 s, from their start", (name) =>
  inGatewayWorld(oneNode, async (fixture) => {
    const { varve, run } = fixture;
    const load = await startUnderLoad(fixture, readers[name]!);
    const write = (value: string, partition: number) => varve.send("events", { key: value, value, partition });
    await run(varve.admin.createPartitions("events", 4, { force: true }));
    await load.send(80, 100, (value, index) => write(value, index % 4));
    expect(load.delayMsMax).toBeLessThan(5_000);
    // The older partitions may also fall silent, as when their only busy key has moved.
    await run(varve.admin.createPartitions("events", 5, { force: true }));
    await load.send(60, 100, (value) => write(value, 4));
    expect(load.delayMsMax).toBeLessThan(5_000);
  }),
);

test.for(Object.keys(patternReaders))("%s reads a new topic within 5 s, from its start", (name) =>
  inGatewayWorld(oneNode, async (fixture) => {
    const { varve, run } = fixture;
    const load = await startUnderLoad(fixture, patternReaders[name]!);
    await run(varve.admin.createTopic({ name: "events-new", partitions: 2 }));
    await load.send(80, 100, (value, index) => varve.send(index % 2 ? "events" : "events-new", { key: value, value }));
    expect(load.delayMsMax).toBeLessThan(5_000);
  }),
);

const batchHandlers: Record<string, (varve: Varve, handle: (values: string[]) => Promise<void>) => unknown> = {
  async "a consumer without a group"(varve, handle) {
    for await (const batch of varve.consume("events").batches()) await handle(batch.records.map((one) => one.text()));
  },
  async "a group that commits by hand"(varve, handle) {
    const consumer = varve.consume("events", { group: "g", commit: "manual" });
    for await (const batch of consumer.batches()) {
      await handle(batch.records.map((record) => record.text()));
      await consumer.commit(batch);
    }
  },
  "a worker": (varve, handle) =>
    void varve.workBatches("events", { group: "g" }, (jobs) => handle(jobs.map((job) => job.text()))),
};

test.for(Object.keys(batchHandlers))("%s lags under 0.3 s with a batch handler of 50 ms, at 100 records/s", (name) =>
  inGatewayWorld(oneNode, async (fixture) => {
    const { varve, run, pass } = fixture;
    const load = new Load(fixture);
    await run(varve.admin.createTopic({ name: "events", partitions: 1 }));
    void batchHandlers[name]!(await connectReader(fixture), async (values) => {
      await sleep(fixture, 50);
      values.forEach(load.seen);
    });
    await pass(4_000);
    await load.send(200, 10, (value) => varve.send("events", { value }));
    expect(load.delayMsMax).toBeLessThan(300);
  }),
);

test("batches that waited are merged whatever their codec, without aborted records", () =>
  inGatewayWorld(oneNode, async (fixture) => {
    const { varve, run, pass } = fixture;
    const { topicId } = await run(varve.admin.createTopic({ name: "events", partitions: 1 }));
    const consumer = (await connectReader(fixture)).consume("events");
    await run(consumer.ready());
    for (const compression of codecs) {
      await run(varve.send("events", { value: compression.repeat(50) }, { compression }));
      const aborted = varve.transaction(async (tx) => {
        await tx.send("events", { value: "aborted" });
        await sleep(fixture, 50);
        throw new Error("abort");
      });
      await expect(run(aborted)).rejects.toThrow("abort");
      await run(varve.transaction((tx) => tx.send("events", { value: "committed" })));
      await pass(50);
    }
    const batch = (await run(consumer.take()))!;
    expect(batch.records.map((record) => record.text())).toEqual(
      codecs.flatMap((codec) => [codec.repeat(50), "committed"]),
    );
    expect(batch).toMatchObject({ topicId, from: 0, nextOffset: 5 * codecs.length, highWatermark: 5 * codecs.length });
  }));

test("merged batches stay within partitionMaxBytes, and a pause loses none of their records", () =>
  inGatewayWorld(oneNode, async (fixture) => {
    const { varve, run, pass } = fixture;
    await run(varve.admin.createTopic({ name: "events", partitions: 1 }));
    const consumer = (await connectReader(fixture)).consume("events", { partitionMaxBytes: 4_000 });
    await run(consumer.ready());
    for (let sent = 0; sent < 20; sent += 1) {
      await run(varve.send("events", { value: new Uint8Array(500) }));
      await pass(10);
    }
    const first = (await run(consumer.take()))!;
    expect(first.byteLength).toSatisfy((bytes) => bytes > 3_000 && bytes <= 4_000);
    consumer.pause();
    consumer.resume();
    const offsets = first.records.map(({ offset }) => offset);
    while (offsets.length < 20) offsets.push(...(await run(consumer.take()))!.records.map(({ offset }) => offset));
    expect(offsets).toEqual(Array.from({ length: 20 }, (_, offset) => offset));
  }));
