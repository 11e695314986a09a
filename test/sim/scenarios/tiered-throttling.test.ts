// What readers, health, the log and the metrics say while the object store throttles the brokers.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { inTieredWorld, type TieredWorld } from "./tiered-world.ts";

const throttling = "the store is throttling requests";
const longPause = `${throttling}, and has asked for a pause of 4 minutes`;
const noReports = { findings: [], failingPartitions: 0 };

/** Fills the topic, lets the brokers finish their work in the bucket, and then makes the store throttle. */
async function throttle({ world, write, awaitTiered }: TieredWorld, retryAfterMs: number): Promise<void> {
  await write(5);
  await awaitTiered();
  // The next listing of the bucket, which would be throttled too, is then more than five minutes away.
  await world.runFor(340_000);
  Object.assign(world.objectStore, { outage: "throttling", retryAfterMs });
}

async function startReader({ world, leader }: TieredWorld) {
  const warnings: string[] = [];
  const values: string[] = [];
  const onWarning = (warning) => void warnings.push(String(warning));
  const varve = await world.run(connect(`${leader().name}:7070`, { ports: world.node("reader").ports, onWarning }));
  const consumer = varve.consume("t", { from: "earliest" });
  void (async () => {
    for await (const record of consumer) values.push(record.text());
  })();
  return { consumer, warnings, values };
}

async function reportsOf({ world, varve, leader }: TieredWorld) {
  const { findings = [] } = await world.run(varve.admin.describeHealth());
  return {
    findings: findings.map(({ kind, what }) => `${kind}: ${what}`),
    failingPartitions: leader().ports!.metrics.value("varve_remote_failing_partitions"),
  };
}

function loggedBy({ leader }: TieredWorld): string[] {
  return leader()
    .node.logBook.lines.filter(({ level, message }) => level === "warn" && message.startsWith("tiered storage"))
    .map(({ message, fields }) => `${message}: ${fields.reason}`);
}

test.each([
  [240_000, longPause],
  [5_000, `${throttling}, and has asked for a pause of 5 s`],
  [0, throttling],
])("throttled reads are reported within seconds, with a Retry-After of %i ms", (retryAfterMs, reason) =>
  inTieredWorld({}, async (tiered) => {
    const { world, written } = tiered;
    await throttle(tiered, retryAfterMs);
    const { warnings, values } = await startReader(tiered);
    await world.runFor(8_000);
    const report = expect.stringMatching(`cannot read remote segments: .*${reason}$`);
    expect(await reportsOf(tiered)).toEqual({ findings: [report], failingPartitions: 1 });
    await world.runFor(8_000);
    expect(warnings).toEqual([expect.stringContaining(reason)]);
    expect(loggedBy(tiered)).toEqual([report]);

    world.objectStore.outage = undefined;
    await world.runUntil(() => values.length === written.length, retryAfterMs + 10_000);
    expect(values).toEqual(written);
    expect(await reportsOf(tiered)).toEqual(noReports);
  }),
);

test("a store that never responds is reported without a break, and the reader is told", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, written } = tiered;
    await throttle(tiered, 0);
    world.objectStore.outage = "silent";
    const { warnings, values } = await startReader(tiered);
    await world.runFor(80_000);
    for (let checks = 0; checks < 16; checks++) {
      expect((await reportsOf(tiered)).findings).toEqual([expect.stringContaining("did not respond")]);
      await world.runFor(5_000);
    }
    expect(warnings[0]).toContain("did not respond");

    world.objectStore.outage = undefined;
    await world.runUntil(() => values.length === written.length, 60_000);
    expect(values).toEqual(written);
  }));

test("health reports a pause until it ends, although the reader has given up", () =>
  inTieredWorld({}, async (tiered) => {
    const { world } = tiered;
    await throttle(tiered, 240_000);
    const { consumer } = await startReader(tiered);
    await world.runFor(5_000);
    consumer.close();
    world.objectStore.outage = undefined;
    await world.runFor(225_000);
    expect(await reportsOf(tiered)).toEqual({ findings: [expect.stringContaining(longPause)], failingPartitions: 1 });
    await world.runFor(15_000);
    expect(await reportsOf(tiered)).toEqual(noReports);
  }));

test.each([
  ["upload segments", ({ write }: TieredWorld) => write(5)],
  [
    "update the bucket",
    ({ world, varve }: TieredWorld) => world.run(varve.admin.deleteRecords("t", [{ partition: 0, before: 5 }])),
  ],
])("a leader reports that it cannot %s, and sends nothing during the pause", (action, cause) =>
  inTieredWorld({}, async (tiered) => {
    const { world } = tiered;
    await throttle(tiered, 240_000);
    await cause(tiered);
    await world.runFor(12_000);
    const report = expect.stringMatching(`cannot ${action}.*${longPause}$`);
    expect(await reportsOf(tiered)).toEqual({ findings: [report], failingPartitions: 1 });
    expect(loggedBy(tiered)).toContainEqual(report);

    let requests = 0;
    Object.assign(world.objectStore, { outage: undefined, onRequest: () => requests++ });
    await world.runFor(227_000);
    expect(requests).toBe(0);
    await world.runFor(20_000);
    expect(requests).toBeGreaterThan(0);
    expect(await reportsOf(tiered)).toEqual(noReports);
  }),
);

test("health says that throttling holds up the removal of a deleted topic's objects", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, findings } = tiered;
    await throttle(tiered, 240_000);
    await world.run(varve.admin.deleteTopic("t"));
    await world.runFor(15_000);
    expect((await world.run(varve.admin.describeHealth())).findings).toMatchObject([
      { what: expect.stringMatching(`deleted topics from remote storage \\(KAFKA_STORAGE_ERROR\\): ${longPause}$`) },
    ]);
    world.objectStore.outage = undefined;
    await world.runUntil(() => world.objectStore.objects.size === 0, 250_000);
    await world.runFor(2_000);
    expect(await findings()).toEqual([]);
  }));

test.each([0, 1_000, 5_000])("a burst of throttling with a Retry-After of %i ms is not reported", (retryAfterMs) =>
  inTieredWorld({}, async (tiered) => {
    const { world, written, write, awaitTiered } = tiered;
    await throttle(tiered, retryAfterMs);
    world.after(4_900, () => {
      world.objectStore.outage = undefined;
    });
    const { warnings, values } = await startReader(tiered);
    await write(5);
    for (let polls = 0; polls < 60; polls++) {
      expect(await reportsOf(tiered)).toEqual(noReports);
      await world.runFor(250);
    }
    await awaitTiered();
    expect(values).toEqual(written);
    expect(warnings).toEqual([]);
    expect(loggedBy(tiered)).toEqual([]);
  }),
);
