// The finished messages of AMQP's and STOMP's queues on a small disk.

import { expect, test } from "vitest";
import { callerOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { getAll, sendAll, single, smallDisk } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld } from "./world.ts";

const body = new Uint8Array(250_000);

function leaveFree({ world }: ExchangesWorld, nodeId: number, bytes: number): void {
  const { disk } = world.node(`n${nodeId}`);
  disk.capacityBytes = disk.usedBytes + bytes;
}

async function logStartOf({ run, varve }: ExchangesWorld, topic: string): Promise<number | undefined> {
  return (await run(varve.admin.listOffsets(topic, "earliest")))[0]!.offset;
}

test.each([{ isAutoDelete: false }, { isAutoDelete: true }])(
  "a busy queue passes more messages than the disk holds, and no publisher waits: %o",
  (flags) =>
    inExchangesWorld({ ...single, config: smallDisk }, async (fixture) => {
      const { open, run, pass, world } = fixture;
      const client = await open(1);
      await run(client.queue("q", flags));
      const consumer = await run(client.consume("q", { accepts: false }));
      leaveFree(fixture, 1, 24_000_000);
      for (let count = 0; count < 120; count += 1) {
        const startMs = world.nowMs;
        expect(await run(client.publish("", "q", "", { body }))).toBe("stored");
        expect(world.nowMs - startMs).toBeLessThan(500);
        await pass(150);
        // The newest message is always unfinished, so the active segment never is.
        consumer.received.at(-2)?.delivery.settle("accept");
      }
      expect(consumer.received).toHaveLength(120);
    }),
);

test("a follower's full disk frees only records that every group has finished and no setting keeps", () =>
  inExchangesWorld({ config: smallDisk }, async (fixture) => {
    const { open, run, pass, varve } = fixture;
    const client = await open(1);
    await run(varve.admin.createTopic({ name: "adopted", partitions: 1 }));
    const queues = ["plain", "unacked", "adopted", "history", "worked", "consumed", "published"];
    for (const queue of queues) {
      await run(client.queue(queue));
      await run(sendAll(client, queue, ["a", "b", "c"]));
    }
    await run(varve.admin.alterConfigs("history", { set: { "retention.ms": 86_400_000 } }));
    await run(varve.admin.queues.create("audit", { topics: ["worked"], from: "earliest" }));
    await run(varve.admin.queues.configure("audit", { set: { "share.retention.strict": true } }));
    await run(varve.admin.groups.seek("reader", { offset: 2 }, { topics: ["consumed"] }));
    const table = { name: "pubsub.topics", shardBy: "table", entriesMax: 10, bytesMax: 65_536 } as const;
    const pubsub = fixture.gateway(1).named(fixture.catalog(1)).registry<string>("pubsub", table);
    const spec = { topic: { name: "published", config: {} }, attributes: "" };
    await run(pubsub.create(callerOf({ protocol: "pubsub" }), "published", spec, new AbortController().signal));
    (await run(client.session.get("unacked")))!.delivery.settle("accept");
    await run(client.session.get("unacked"));
    for (const queue of queues) await run(getAll(client, queue));
    const logStarts = async () => {
      const starts: Record<string, number | undefined> = {};
      for (const queue of queues) starts[queue] = await logStartOf(fixture, queue);
      return starts;
    };
    await pass(5_000);
    expect(Object.values(await logStarts())).toEqual(queues.map(() => 0));

    const { leader } = (await run(varve.admin.describeTopic("plain"))).partitions[0]!;
    leaveFree(fixture, (leader! % 3) + 1, 7_000_000);
    await pass(10_000);
    expect(await logStarts()).toEqual({
      plain: 3,
      unacked: 1,
      adopted: 0,
      history: 0,
      worked: 0,
      consumed: 2,
      published: 0,
    });
  }));

test("a purge unblocks the publishers of a node whose disk is full", () =>
  inExchangesWorld({ ...single, config: smallDisk }, async (fixture) => {
    const { open, run, pass } = fixture;
    const client = await open(1);
    await run(client.queue("q"));
    for (let count = 0; count < 32; count += 1) await run(client.publish("", "q", "", { body }));
    await pass(10_000);
    leaveFree(fixture, 1, 7_000_000);
    await pass(10_000);
    const results: unknown[] = [];
    void client.publish("", "q", "patient").then((result) => results.push(result));
    await pass(20_000);
    expect(results).toEqual([]);
    expect(await run(client.session.purgeQueue("q"))).toBe(32);
    await pass(20_000);
    expect(results).toEqual(["stored"]);
  }));
