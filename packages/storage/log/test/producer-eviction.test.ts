// The broker-wide bound on producer state never lets a prompt retry be stored twice.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import type { PartitionLog } from "../src/log.ts";
import { evictedRetryWindowMs } from "../src/producers/producer-eviction.ts";
import { durable, machine, open, partition, topicConfig } from "./harness.ts";
import { batchAt } from "./segments/harness.ts";

const options = { brokerProducersMax: 3 };
const rejected = "UNKNOWN_PRODUCER_ID";

function send(log: PartitionLog, id: number, { epoch = 0, baseSequence = 0, timestampMs = 1_000 } = {}): string {
  const result = log.appendAsLeader(batchAt(0, { timestampMs, producer: { id, epoch, baseSequence } }), 0, 500);
  return result.kind === "refused" ? result.failure.code : result.kind;
}

test("producers of another partition evict the idle producer, whose retry is rejected until it bumps its epoch", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports, options);
    const [log, other] = [
      await store.create(partition(0), "t", topicConfig),
      await store.create(partition(1), "t", topicConfig),
    ];
    for (const id of [1, 2]) send(log, id);
    await sleep(ports.clock, 10);
    send(log, 1, { baseSequence: 1 });
    for (const id of [3, 4]) send(other, id);
    expect([send(log, 1), send(log, 2)]).toEqual(["duplicate", rejected]);
    expect(send(log, 2, { baseSequence: 1, timestampMs: 2_000 })).toBe(rejected);
    expect(send(log, 2, { epoch: 1 })).toBe("appended");
  });
});

test.each([
  ["CreateTime", 0, 2_000, "appended"],
  ["CreateTime", 0, 1_000, rejected],
  ["CreateTime", evictedRetryWindowMs, 1_000, "appended"],
  ["LogAppendTime", 0, 2_000, rejected],
] as const)(
  "%s: the next batch of a producer evicted after %i ms, with timestamp %i: %s",
  async (type, idleMs, timestampMs, outcome) => {
    await machine().run(async (ports) => {
      const log = await (await open(ports, options)).create(partition(0), "t", {
        ...topicConfig,
        "message.timestamp.type": type,
      });
      send(log, 1);
      await sleep(ports.clock, idleMs + 1);
      for (const id of [2, 3, 4]) send(log, id);
      expect(send(log, 1, { baseSequence: 1, timestampMs })).toBe(outcome);
    });
  },
);

test.each(["clean stop", "power loss"])("evicted producers are still rejected after a %s", async (stop) => {
  const host = machine();
  const ids = [1, 2, 3, 4, 5];
  await host.run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "t", topicConfig);
    for (const id of ids) expect(send(log, id)).toBe("appended");
    await durable(ports, log);
    if (stop === "clean stop") await store.close();
  });
  host.kill("power", "drop");
  await host.run(async (ports) => {
    const log = (await open(ports, options)).get(partition(0))!;
    expect(ids.map((id) => send(log, id))).toEqual([rejected, rejected, "duplicate", "duplicate", "duplicate"]);
  });
});

test("a restart does not bring back the expired guard of an idle log", async () => {
  const host = machine();
  const idle = { ...options, retentionCheckMs: 2 * evictedRetryWindowMs };
  await host.run(async (ports) => {
    const store = await open(ports, idle);
    send(await store.create(partition(0), "t", topicConfig), 1);
    const other = await store.create(partition(1), "t", topicConfig);
    for (const id of [2, 3, 4]) send(other, id);
    await store.close();
  });
  host.kill("process", "drop");
  await host.run(async (ports) => {
    const store = await open(ports, idle);
    await sleep(ports.clock, evictedRetryWindowMs + 1);
    await store.close();
  });
  host.kill("process", "drop");
  const outcome = await host.run(async (ports) =>
    send((await open(ports, idle)).get(partition(0))!, 1, { baseSequence: 1 }),
  );
  expect(outcome).toEqual({ kind: "finished", value: "appended" });
});
