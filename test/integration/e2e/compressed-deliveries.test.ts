// The SDK with batches that are tiny on the wire and large when decompressed.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const value = new Uint8Array(4_000_000);
const options = { compression: "zstd" } as const;

test("one fetch is delivered in parts of bounded size, without the aborted records", async () => {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const varve = await cluster.connect();
  const scenario = async () => {
    await varve.admin.createTopic({ name: "t", partitions: 1 });
    const write = (name: string, count: number, isAborted: boolean) =>
      varve.transaction(
        async (tx) => {
          for (let index = 0; index < count; index++) await tx.send("t", { key: name, value });
          if (isAborted) throw new Error("aborted");
        },
        { id: "writer", ...options },
      );
    await expect(write("aborted", 10, true)).rejects.toThrow("aborted");
    await write("committed", 18, false);
    await cluster.pass(100);
    const consumer = varve.consume("t", { from: "earliest", until: "end", isolation: "read-committed" });
    return Array.fromAsync(consumer.batches(), ({ from, nextOffset, records }) => ({
      from,
      nextOffset,
      records: records.length,
    }));
  };
  expect(await cluster.run(scenario())).toEqual([
    { from: 0, nextOffset: 8, records: 0 },
    { from: 8, nextOffset: 17, records: 6 },
    { from: 17, nextOffset: 25, records: 8 },
    { from: 25, nextOffset: 30, records: 4 },
  ]);
});
