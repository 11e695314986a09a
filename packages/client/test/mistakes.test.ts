// What the SDK tells a JavaScript caller about wrong options, wrong types and unreachable brokers.

import { ClusterError } from "@varve/model";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect, type Varve } from "../src/index.ts";
import { compression, withBroker } from "./broker-fixture.ts";

test.each<[string, (varve: Varve) => unknown]>([
  [
    '"numPartitions" is ignored; use partitions',
    ({ admin }) => admin.createTopics([{ name: "new", numPartitions: 6 } as never]),
  ],
  ['"fromBeginning" is ignored; use from: "earliest"', (varve) => varve.consume("t", { fromBeginning: true } as never)],
  ['"groupId" is ignored; use group', (varve) => varve.consume("t", { groupId: "g" } as never)],
  ['"linger.ms" is ignored; use lingerMs', (varve) => varve.producer({ "linger.ms": 5 } as never)],
  ['"header" is ignored; use headers', (varve) => varve.send("t", { value: "x", header: {} } as never)],
  ["the options are acks, compression, signal", (varve) => varve.send("t", { value: "x" }, { timeout: 1 } as never)],
])("warns once: %s", (text, act) =>
  withBroker(async ({ cluster, run, varve }) => {
    const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => emit.mockRestore());
    cluster.create("t");
    await run(Promise.all([act(varve), act(varve)]));
    await vi.dynamicImportSettled();
    expect(emit.mock.calls).toEqual([[expect.stringContaining(text), "VarveWarning"]]);
  }),
);

test.each<[string, (varve: Varve) => unknown]>([
  ['the offset is the string "4"', (varve) => varve.consume("t", { from: { offset: "4" as never } })],
  ["the offset is the bigint 4n", (varve) => varve.consume("t", { from: { offset: 4n as never } })],
  ["from is the bigint 4n", (varve) => varve.consume("t", { from: 4n as never })],
  ["timestamp: a Date", (varve) => varve.consume("t", { until: { timestamp: new Date(0) as never } })],
  ['partition is the string "0"', (varve) => varve.send("t", { value: "x", partition: "0" as never })],
  ['timestamp is the string "17"', (varve) => varve.send("t", { value: "x", timestamp: "17" as never })],
  ['lingerMs is the string "5"', (varve) => varve.producer({ lingerMs: "5" as never })],
])("names the type: %s", (text, act) =>
  withBroker(({ varve }) => expect(async () => act(varve)).rejects.toThrow(text)),
);

test.each<[string, (varve: Varve) => unknown]>([
  ["connect has no option ssl; use tls: true", () => connect("broker:7070", { ssl: true } as never)],
  ["work has no option limiter; use rateLimit", (varve) => varve.work("t", { group: "g", limiter: {} } as never)],
  [
    "retry has no option retries; use attempts",
    (varve) => varve.work("t", { group: "g", retry: { retries: 1 } } as never),
  ],
])("rejects an unknown option: %s", (text, act) =>
  withBroker(({ varve }) => expect(async () => act(varve)).rejects.toThrow(text)),
);

test("a broker that sends no metadata version is rejected with the upgrade step", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("t");
    const { describeTopics } = cluster.api;
    cluster.api.describeTopics = async (...args) =>
      (await describeTopics(...args)).map((outcome) => ({ ...outcome, metadataVersion: undefined }));
    await run(
      expect(varve.send("t", { value: "x" })).rejects.toMatchObject({
        code: "UNSUPPORTED_VERSION",
        message: expect.stringContaining("upgrade every node to 0.5.0"),
      }),
    );
  }));

test("deleteRecords with offset instead of before deletes nothing", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("t");
    await run(varve.send("t", [{ value: "a" }, { value: "b" }]));
    await run(
      expect(varve.admin.deleteRecords("t", [{ partition: 0, offset: "1" } as never])).rejects.toThrow("use before"),
    );
    expect(await run(varve.admin.listOffsets("t", "earliest"))).toMatchObject([{ offset: 0 }]);
  }));

test("a codec that cannot be loaded fails the send, and is not skipped as corruption", () =>
  withBroker(async ({ client, cluster, run, varve }) => {
    const missing = () => {
      throw new ClusterError("UNSUPPORTED_COMPRESSION_TYPE", "no lz4");
    };
    const ports = { ...client.ports, compression: { ...compression, compress: missing, decompress: missing } };
    const bare = await run(connect("broker:7070", { ports }));
    const send = (through: Varve) => through.send("t", { value: "x".repeat(300) }, { compression: "lz4" });
    cluster.create("t");
    await expect(send(bare)).rejects.toThrow("no lz4");
    await run(send(varve));
    await run(
      expect(Array.fromAsync(bare.consume("t", { from: "earliest", until: "end", onDamaged: "skip" }))).rejects.toThrow(
        "no lz4",
      ),
    );
  }));

test("onUnreachable names a broker once per outage", () => {
  const addresses: string[] = [];
  return withBroker(
    async ({ cluster, varve, world }) => {
      cluster.create("t");
      varve.consume("t");
      for (const outages of [1, 2]) {
        await world.runFor(10_000);
        world.network.cut("client", "broker");
        await world.runFor(40_000);
        expect(addresses).toEqual(Array(outages).fill("broker:7070"));
        world.network.healAll();
      }
    },
    { connect: { onUnreachable: (address) => addresses.push(address) } },
  );
});
