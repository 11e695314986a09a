// Reads of a topic with two replicas, whose leader died right after its last ack. The other replica leads below min
// ISR, and knows only 19 of the 20 records to be committed.

import { type ConsumerRecord, connect, type Varve } from "@varve/client";
import { locateRange, readPage } from "@varve/gateway";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";
import { numbered } from "./steps.ts";

const values = numbered("v", 20);
const committed = values.slice(0, 19);
const requestTimeoutMs = 10_000;

interface Outage extends SmallCluster {
  readonly warnings: readonly string[];
  /** Matches the text that names the topic, min ISR and the node to start. */
  readonly advice: unknown;
  /** Matches the error of a call that needs the true end. */
  readonly error: object;
  readonly table: Awaited<ReturnType<Varve["table"]>>;
  startLeader(): void;
}

function inOutage(scenario: (outage: Outage) => Promise<void>): Promise<void> {
  return inSmallCluster(1, 3, async (cluster) => {
    const { world, servers, ports, observer } = cluster;
    const warnings: string[] = [];
    const options = { ports, requestTimeoutMs, onWarning: (message: string) => void warnings.push(message) };
    const varve = await world.run(connect(["n1:7070", "n2:7070", "n3:7070"], options));
    const config = { "cleanup.policy": "compact" };
    await world.run(varve.admin.createTopic({ name: "orders", partitions: 1, replicationFactor: 2, config }));
    await world.run(varve.admin.groups.seek("billing", "earliest", { topics: ["orders"] }));
    const table = await world.run(varve.table("orders"));
    for (const value of values) await world.run(varve.send("orders", { key: value, value }));
    const { leader } = observer.topic("orders")!.partitions.get(0)!;
    const server = servers.find(({ nodeId }) => nodeId === leader)!;
    server.kill("process", 3_600_000);
    await world.runFor(10_000);
    const advice = expect.stringMatching(`orders-0 .* min.insync.replicas=2, .* offset 19; start node ${leader},`);
    const details = { reason: "min.insync.replicas", limit: 2, awaitedBrokers: [leader] };
    const error = { code: "OFFSET_NOT_AVAILABLE", message: advice, details };
    await scenario({ ...cluster, varve, warnings, advice, error, table, startLeader: () => server.start() });
    expect(cluster.serverErrors).toEqual([]);
  });
}

/** Starts reading. `ended` resolves with the loop's error, or with "done". */
function read(records: AsyncIterable<ConsumerRecord>, each?: () => Promise<void>) {
  const texts: (string | undefined)[] = [];
  const loop = async () => {
    for await (const record of records) {
      texts.push(record.text());
      await each?.();
    }
    return "done";
  };
  return { texts, ended: loop().catch((error: unknown) => error) };
}

const toEnd = [
  ["a consumer", (varve: Varve) => varve.consume("orders", { from: "earliest", until: "end" })],
  ["a group member", (varve: Varve) => varve.consume("orders", { group: "billing", until: "end" })],
] as const;

test.each(toEnd)("%s that reads to the end gets the committed records, and then fails in time", (_, consume) =>
  inOutage(async ({ world, varve, error }) => {
    const { texts, ended } = read(consume(varve));
    await world.runFor(2_000);
    expect(texts).toEqual(committed);
    expect(await world.run(ended, requestTimeoutMs)).toMatchObject(error);
  }),
);

test.each(toEnd)("%s that reads to the end gets every record if the node returns", (_, consume) =>
  inOutage(async ({ world, varve, startLeader }) => {
    const { texts, ended } = read(consume(varve));
    await world.runFor(2_000);
    startLeader();
    expect(await world.run(ended, requestTimeoutMs)).toBe("done");
    expect(texts).toEqual(values);
  }),
);

test("a slow reader gets all committed records before its error", () =>
  inOutage(async ({ world, varve, ports, error }) => {
    const { texts, ended } = read(toEnd[0][1](varve), () => sleep(ports.clock, 1_000));
    expect(await world.run(ended, 4 * requestTimeoutMs)).toMatchObject(error);
    expect(texts).toEqual(committed);
  }));

test("a tailing reader warns what it waits for, and continues when the node returns", () =>
  inOutage(async ({ world, varve, warnings, advice, startLeader }) => {
    const fromStart = read(varve.consume("orders", { from: "earliest" }));
    const fromTime = read(varve.consume("orders", { from: { timestamp: 1 } }));
    await world.runFor(3 * requestTimeoutMs);
    expect(fromStart.texts).toEqual(committed);
    expect(fromTime.texts).toEqual(committed);
    expect(warnings.filter((line) => line.startsWith("a consumer of orders is waiting"))).toEqual([advice]);
    startLeader();
    await world.runUntil(() => fromStart.texts.length === 20 && fromTime.texts.length === 20, 10_000);
  }));

test("a gateway's page has the committed records, and the next page fails in time", () =>
  inOutage(async ({ world, varve, error }) => {
    const { signal } = new AbortController();
    const query = { topic: "orders", allowPendingEnd: true };
    const range = await world.run(locateRange(varve, { ...query, start: "earliest" }, signal), 1_000);
    expect(range.isEndPending).toBe(true);
    const page = await world.run(readPage(varve, range, { limit: 100 }, signal), 1_000);
    expect(page.records.map((record) => record.text())).toEqual(committed);
    const next = locateRange(varve, { ...query, start: { cursor: page.newer } }, signal);
    await expect(world.run(next, requestTimeoutMs + 1_000)).rejects.toMatchObject(error);
  }));

test("the lag and a lookup that allows a pending end show what is known at once", () =>
  inOutage(async ({ world, varve: { admin }, advice }) => {
    const pendingEnd = { highWatermark: 19, logEnd: 20, minInSync: 2 };
    const ends = await world.run(admin.listOffsets("orders", "latest", { allowPendingEnd: true }), 1_000);
    expect(ends).toMatchObject([{ offset: 19, pendingEnd }]);
    const lag = await world.run(admin.groups.lag("billing"), 3_000);
    expect(lag).toMatchObject({ lag: 20, partitions: [{ end: 19, pendingEnd }], notes: [advice] });
  }));

test("a group can be moved to the start", () =>
  inOutage(async ({ world, varve: { admin } }) => {
    const { partitions } = await world.run(admin.groups.seek("billing", "earliest"), 3_000);
    expect(partitions).toMatchObject([{ offset: 0 }]);
  }));

test("calls that need the true end fail in time, and name the node to start", () =>
  inOutage(async ({ world, varve, table, error }) => {
    const consumer = varve.consume("orders", { from: "earliest" });
    await world.run(consumer.ready());
    const calls = {
      listOffsets: varve.admin.listOffsets("orders", "latest"),
      groupSeek: varve.admin.groups.seek("billing", "latest"),
      consumerSeek: consumer.seek(0, "latest"),
      openTable: varve.table("orders"),
      caughtUp: table.caughtUp(),
    };
    const settled = await world.run(Promise.allSettled(Object.values(calls)), requestTimeoutMs + 1_000);
    for (const [at, name] of Object.keys(calls).entries()) expect(settled[at], name).toMatchObject({ reason: error });
  }));
