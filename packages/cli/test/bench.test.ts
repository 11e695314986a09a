// `varve bench` against a real server: results, limits and cleanup. No test depends on speed.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { highestRate, LatencyHistogram } from "../src/load/index.ts";
import { closedAddress, server, startServer, varve, watch } from "./in-process.ts";

const patience = { timeout: 60_000 };
const bystander = "varve-bench-0123456789abcdef";
let client: Varve;

const bench = (line: string) => varve(...`bench ${line} --warmup 0 --duration 200ms --timeout 60s`.split(" "));
const topics = async ({ admin }: Varve) => (await admin.listTopics()).map(({ name }) => name);

async function offsetSum(topic: string, position: "earliest" | "latest"): Promise<number> {
  return (await client.admin.listOffsets(topic, position)).reduce((sum, { offset }) => sum + offset!, 0);
}

beforeAll(async () => {
  client = await connect(server.address);
  await client.admin.createTopic({ name: bystander });
  await client.send(bystander, { value: "keep" });
});

afterEach(async () => {
  expect(await topics(client)).toEqual([bystander]);
  expect(await client.admin.groups.list()).toEqual([]);
  expect([await offsetSum(bystander, "earliest"), await offsetSum(bystander, "latest")]).toEqual([0, 1]);
});

afterAll(() => client.close());

test.each([
  "produce --clients 2 --compression lz4",
  "produce --acks none --size 8",
  "produce --size 4MiB -p 1 -c durability=replicated",
  "e2e --clients 3 -p 2 --acks leader",
  "e2e --group --keys 10 --clients 2 -p 3",
])("bench %s reports throughput and percentiles as JSON", async (line) => {
  const { code, out, err } = await bench(`${line} --format json --quiet`);
  const { workload, records, latencyMs, rateSustained } = JSON.parse(out);
  expect({ code, err }).toEqual({ code: rateSustained === false ? 7 : 0, err: "" });
  expect(workload).toMatchObject({ mode: line.split(" ")[0], replicationFactor: 1 });
  expect(records).toBeGreaterThan(0);
  expect(Object.keys(latencyMs)).toEqual(["p50", "p90", "p99", "p999", "max"]);
  expect(latencyMs.p50).toBeGreaterThan(0);
  expect(latencyMs.p99).toBeGreaterThanOrEqual(latencyMs.p50);
});

test("the report has the bytes stored, with keys and after compression, and the load", async () => {
  const report = async (flags: string) => JSON.parse((await bench(`produce --size 1000 ${flags} --format json`)).out);
  const plain = await report("--keys 10");
  expect(plain.stored.bytesPerRecord).toBeGreaterThanOrEqual(1_000 + "key-0".length + 7);
  expect(plain).toMatchObject({
    brokers: [{ id: 1, busy: expect.any(Number), cpuCores: expect.any(Number) }],
    client: { busy: expect.any(Number), isSaturated: expect.any(Boolean) },
  });
  expect((await report("--compression gzip --linger 50ms")).stored.bytesPerRecord).toBeLessThan(1_000);
});

test("no percentile is above the maximum", () => {
  const latencies = new LatencyHistogram();
  latencies.record(1_000_001);
  expect(latencies.summary()).toMatchObject({ p50: 1_000_001, p999: 1_000_001, max: 1_000_001 });
});

test.each([99_999, 60_000, 7_000, 300])("the search ends near a limit of %i, and never above it", async (limit) => {
  const rate = await highestRate(100_000, async (tried) => tried <= limit);
  expect(rate).toBeLessThanOrEqual(limit);
  expect(rate).toBeGreaterThan(0.8 * limit);
});

test("a search in which no rate holds finds none", async () => {
  expect(await highestRate(100_000, async () => false)).toBe(0);
});

test("--p99 reports the run at the highest rate that held", async () => {
  const { code, out } = await bench("e2e --p99 60s -p 1 --format json --quiet");
  const { workload, search } = JSON.parse(out);
  const held = search.runs.filter((run: { rateSustained?: boolean }) => run.rateSustained);
  expect(search.runs[0].rate).toBeNull();
  expect(search.highestRate).toBe(held.at(-1)?.rate ?? 0);
  expect(workload.rate).toBe(search.highestRate || search.runs.at(-1).rate);
  expect(code).toBe(held.length > 0 ? 0 : 7);
});

test("bench consume reports no latency", async () => {
  const { code, out } = await bench("consume --clients 2 --disk 4MiB");
  expect(code).toBe(0);
  expect(out).toMatch(/^Throughput: [\d,]+ records\/s, .*\nStored: /);
});

test("a rate is never exceeded", async () => {
  const startMs = performance.now();
  const { records } = JSON.parse((await bench("produce --rate 20 --clients 2 --format json")).out);
  expect(records).toBeLessThanOrEqual(1 + (performance.now() - startMs) / 50);
});

test("an impossible rate exits with 7, and its unsent records count in the latency", async () => {
  expect(await bench("e2e --rate 100000000")).toMatchObject({
    code: 7,
    out: expect.stringContaining("--rate 100000000 was not sustained"),
  });
  const { code, out } = await bench("produce --rate 100000000 --p99 100ms --format json");
  expect(code).toBe(7);
  expect(JSON.parse(out)).toMatchObject({ rateSustained: false, p99Held: false });
});

test.each(["produce", "e2e", "e2e --group"])(
  "bench %s shows progress, stays within --disk and cleans up when interrupted",
  async (mode) => {
    const running = watch(
      ...`bench ${mode} --rate 100000 -p 2 --disk 1MiB --warmup 0 --duration 1h --timeout 60s`.split(" "),
    );
    await expect.poll(() => running.err, patience).toMatch(/measure \d+ s: .* p99 /);
    const topic = running.err.split(":")[0]!;
    await expect.poll(() => offsetSum(topic, "latest"), patience).toBeGreaterThan(2_048);
    expect((await offsetSum(topic, "latest")) - (await offsetSum(topic, "earliest"))).toBeLessThanOrEqual(512);
    expect(await running.interrupt()).toBe(130);
  },
);

test.each([
  ["produce --size 4", 2, "--size must be"],
  ["produce -p 100 --disk 1MiB", 2, "--disk must be at least 50MiB"],
  ["consume -c segment.bytes=1GiB", 2, "--config cannot set segment.bytes"],
  ["e2e -c durability=maybe", 2, "durability must be"],
  ["produce --keys 0", 2, "--keys must be"],
  ["produce --group", 2, "unknown option"],
  ["e2e --p99 5ms --linger 5ms", 2, "--p99 must be above --linger"],
  ["e2e --group -c max.message.bytes=100", 1, "MESSAGE_TOO_LARGE"],
  ["produce -r 3", 1, "INVALID_REPLICATION_FACTOR"],
  ["produce -c max.message.bytes=100", 1, "MESSAGE_TOO_LARGE"],
])("bench %s fails without a result", async (line, code, message) => {
  expect(await bench(line)).toEqual({ code, out: "", err: expect.stringContaining(message) });
});

test("an unreachable cluster exits with 5", async () => {
  expect((await varve("bench", "produce", "-b", await closedAddress(), "--timeout", "100ms")).code).toBe(5);
});

test("losing the cluster ends the run and names the topic that is left", async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-bench-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const doomed = await startServer({ "data.dir": directory });
  const running = watch("bench", "e2e", "-b", doomed.address, "-p", "1", "--warmup", "1h", "--timeout", "4s");
  await expect.poll(() => running.err, patience).toContain("warmup");
  await doomed.stop();
  await expect
    .poll(() => running.err, patience)
    .toMatch(/varve topic remove varve-bench-\w+ --yes.*no record was delivered/s);
  expect(await running.interrupt()).toBe(5);
});
