// Topic settings as Kafka users write them.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

test.each(["none", "gzip"] as const)(
  "a record from 1970 between fresh ones is rejected alone (%s)",
  async (compression) => {
    await using cluster = await startCluster({ brokers: 1, clock: "virtual" });
    const varve = await cluster.connect();
    await cluster.run(
      varve.admin.createTopic({ name: "t", partitions: 1, config: { "message.timestamp.before.max.ms": "1d" } }),
    );
    const producer = varve.producer({ compression, lingerMs: 10 });
    const value = "x".repeat(500);
    const sends = [{ value }, { value, timestamp: 1_000 }, { value }].map((record) => producer.send("t", record));
    expect(await cluster.run(Promise.allSettled(sends))).toMatchObject([
      { value: { offset: 0 } },
      { reason: { code: "INVALID_TIMESTAMP" } },
      { value: { offset: 1 } },
    ]);
  },
);

test("a Kafka topic config is accepted, and a 10 MB record is replicated and consumed", async () => {
  await using cluster = await startCluster({ brokers: 3, clock: "virtual" });
  const varve = await cluster.connect();
  const config = {
    "compression.type": "producer",
    "flush.ms": "9223372036854775807",
    "flush.messages": "9223372036854775807",
    "segment.jitter.ms": "0",
    "max.message.bytes": "10485760",
    "min.insync.replicas": "3",
  };
  await cluster.run(varve.admin.createTopic({ name: "t", partitions: 1, config }));
  const producer = varve.producer({ batchBytesMax: 10_485_760, compression: "none" });
  await cluster.run(producer.send("t", { value: new Uint8Array(10_400_000) }));
  const records = await cluster.run(Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" })));
  expect(records.map(({ value }) => value?.length)).toEqual([10_400_000]);
});
