// Lookups by time find the same records in the bucket as on disk, also among transactions and timestamps out of order.

import { runReplay } from "@varve/replay";
import { expect, test } from "vitest";
import { inTieredWorld, tieredConfig } from "./tiered-world.ts";

const topic = { ...tieredConfig, "retention.ms": -1 };
/** The transaction markers have the broker's time, which is far later than these. */
const batches = [
  { times: [1_000, 3_000, 2_000] },
  { times: [9_000], outcome: "aborted" },
  { times: [4_000, 5_000], outcome: "committed" },
  { times: [1_500, 6_000] },
  { times: [7_000, 12_000], outcome: "aborted" },
  { times: [7_000, 8_000], outcome: "committed" },
  { times: [10_000, 2_500] },
];

test("lookups, seeks and a paced replay by time cross the bucket's segments and the disk", () =>
  inTieredWorld({ topic, replicationFactor: 1 }, async ({ world, varve, awaitTiered, segmentKeys }) => {
    const { admin } = varve;
    const write = async (shiftMs: number) => {
      for (const { times, outcome } of batches) {
        const records = times.map((time) => ({ timestamp: time + shiftMs, value: "x".repeat(1_000) }));
        const send = async (tx: Pick<typeof varve, "send">) => {
          await tx.send("t", records, { compression: "none" });
          if (outcome === "aborted") throw new Error("aborted");
        };
        if (outcome === undefined) await send(varve);
        else if (outcome === "committed") await varve.transaction(send);
        else await expect(varve.transaction(send)).rejects.toThrow("aborted");
      }
    };
    await world.run(write(0));
    await awaitTiered();
    expect(segmentKeys().length).toBeGreaterThan(3);
    await world.run(admin.alterConfigs("t", { set: { "local.retention.ms": -1 } }));
    await world.run(write(10_000));
    await world.runFor(1_000);
    const read = (name: string, isolation: "read-committed" | "read-uncommitted") =>
      world.run(Array.fromAsync(varve.consume(name, { from: "earliest", until: "end", isolation })));

    for (const isolation of ["read-committed", "read-uncommitted"] as const) {
      const records = await read("t", isolation);
      for (let timestamp = 500; timestamp <= 23_000; timestamp += 500) {
        const [found] = await world.run(admin.listOffsets("t", { timestamp }, { isolation }));
        const expected = records.find((record) => record.timestamp >= timestamp);
        expect(found!.offset, `${isolation} at ${timestamp}`).toBe(expected?.offset);
      }
    }

    const committed = await read("t", "read-committed");
    const first = committed.findIndex(({ timestamp }) => timestamp >= 6_500);
    const seek = await world.run(admin.groups.seek("g", { timestamp: 6_500 }, { topics: ["t"] }));
    expect(seek.partitions).toMatchObject([{ offset: committed[first]!.offset }]);
    await world.run(admin.createTopic({ name: "copy", partitions: 1, config: { "retention.ms": -1 } }));
    const range = { from: { timestamp: 6_500 }, until: { timestamp: 14_500 } };
    await world.run(runReplay(varve, { topic: "t", ...range, speed: 10, to: { topic: "copy" } }));
    const timesOf = (records: typeof committed) => records.map(({ timestamp }) => timestamp);
    const expected = timesOf(committed).filter((timestamp) => timestamp >= 6_500 && timestamp < 14_500);
    expect(timesOf(await read("copy", "read-committed"))).toEqual(expected);
  }));
