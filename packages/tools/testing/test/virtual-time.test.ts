// Long waits on the virtual clock, its date, and the warning for a test that forgets to advance it.

import { expect, onTestFinished, test, vi } from "vitest";
import { type ClusterOptions, startCluster } from "../src/index.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

async function start(options: ClusterOptions = {}) {
  const cluster = await startCluster({ brokers: 1, clock: "virtual", ...options });
  onTestFinished(async () => await cluster[Symbol.asyncDispose]());
  const warnings: string[] = [];
  const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
  await cluster.run(varve.admin.createTopic({ name: "jobs", partitions: 3 }));
  // Monotonic time counts what was simulated, and so the test's cost.
  return { cluster, varve, warnings, simulatedMs: () => varve.raw.ports.clock.monotonicMs() };
}

test("a day with an idle worker simulates only minutes, and delayed jobs are on time", async () => {
  const { cluster, varve, warnings, simulatedMs } = await start({ brokers: 3 });
  const lateMs: number[] = [];
  await cluster.run(
    varve
      .work("jobs", { group: "g" }, (job) => lateMs.push(cluster.now() - Number(job.header("varve.deliver.at"))))
      .ready(),
  );
  for (const delayMs of [5 * hourMs, dayMs]) await cluster.run(varve.send("jobs", { value: "x" }, { delayMs }));
  const startMs = cluster.now();
  await cluster.pass(dayMs + 100);
  expect(cluster.now() - startMs).toBeCloseTo(dayMs + 100, -1);
  expect(lateMs.map((ms) => ms >= 0 && ms < 50)).toEqual([true, true]);
  expect(simulatedMs()).toBeLessThan(480_000);
  expect(warnings).toEqual([]);
});

test("waiting for a delayed job jumps to its due time", async () => {
  const { cluster, varve, simulatedMs } = await start();
  const deliverAt = cluster.now() + 3 * dayMs;
  await cluster.run(varve.send("jobs", { value: "x" }, { deliverAt }));
  const delivered = new Promise<number>((resolve) => varve.work("jobs", { group: "g" }, () => resolve(cluster.now())));
  expect((await cluster.run(delivered)) - deliverAt).toBeLessThan(50);
  expect(simulatedMs()).toBeLessThan(300_000);
});

test("idle readers keep their session through a day, and find new partitions", async () => {
  const { cluster, varve, warnings, simulatedMs } = await start();
  const events: string[] = [];
  const note = (event: string) => () => events.push(event);
  await cluster.run(
    varve.run("jobs", { group: "g", onAssigned: note("assigned"), onLost: note("lost") }, note("record")).ready(),
  );
  await cluster.pass(dayMs);
  expect(simulatedMs()).toBeLessThan(300_000);
  await cluster.run(varve.send("jobs", { value: "x" }));
  await cluster.pass(1_000);
  expect([events, warnings]).toEqual([["assigned", "record"], []]);

  const consumer = varve.consume("jobs");
  void consumer.take().catch(() => {});
  await cluster.run(consumer.ready());
  await cluster.run((await cluster.connect()).admin.createPartitions("jobs", 4));
  await cluster.pass(hourMs);
  expect(consumer.assignment).toHaveLength(4);
});

test("a client's long backoff runs in full", async () => {
  const { cluster, varve } = await start();
  const times: number[] = [];
  const options = {
    group: "g",
    from: "start",
    retry: { backoffMs: 600_000 },
    processingTimeoutMs: 1_000,
    onError: () => {},
  } as const;
  await cluster.run(varve.send("jobs", { value: "x" }));
  void varve.run("jobs", options, () => {
    if (times.push(cluster.now()) === 1) throw new Error("not yet");
  });
  await cluster.pass(dayMs);
  expect(Math.abs(times[1]! - times[0]! - 600_000)).toBeLessThanOrEqual(120_000);
});

test("compaction removes a tombstone within one long pass", async () => {
  const { cluster, varve } = await start();
  const config = { "cleanup.policy": "compact", "max.compaction.lag.ms": hourMs, "delete.retention.ms": dayMs };
  await cluster.run(varve.admin.createTopic({ name: "state", partitions: 1, config }));
  await cluster.run(
    varve.send("state", [
      { key: "a", value: "1" },
      { key: "a", value: null },
      { key: "b", value: "2" },
    ]),
  );
  await cluster.pass(dayMs + 3 * hourMs);
  const batch = await cluster.run(varve.consume("state", { from: "start" }).take());
  expect(batch!.records.map((record) => record.keyText())).toEqual(["b"]);
});

test("fastForward: false simulates every moment", async () => {
  const { cluster, simulatedMs } = await start({ fastForward: false });
  await cluster.pass(900_000);
  expect(simulatedMs()).toBeGreaterThan(900_000);
});

test("startTime sets the date of the cluster and its clients", async () => {
  const startTime = new Date("2031-05-01T12:00:00Z");
  const { cluster, varve } = await start({ startTime });
  expect(new Date(cluster.now()).toISOString()).toMatch(/^2031-05-01T12:00/);
  const nowMs = cluster.now();
  expect(await cluster.run(varve.send("jobs", { value: "x" }))).toMatchObject({ timestamp: nowMs });
  await expect(startCluster({ startTime: new Date("soon") })).rejects.toThrow(RangeError);
});

test("a client call outside run causes a warning that names it", async () => {
  const { cluster, varve } = await start();
  const warned = new Promise((resolve) => {
    const emit = vi.spyOn(process, "emitWarning").mockImplementation(resolve);
    onTestFinished(() => emit.mockRestore());
  });
  const sent = varve.send("jobs", { value: "x" });
  expect(await warned).toContain("cluster.run()");
  expect(await cluster.run(sent)).toMatchObject({ offset: 0 });
});
