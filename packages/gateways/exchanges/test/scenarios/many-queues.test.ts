// The work for one queue or delivery does not grow with the number of queues.

import { expect, test, vi } from "vitest";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { Draft } from "../../src/topology/writer.ts";
import { getAll, sendAll, single, toDead } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld, type TestClient, TestConsumer } from "./world.ts";

async function bindTemporary(client: TestClient, name: string, values?: Parameters<TestClient["queue"]>[2]) {
  await client.queue(name, { isAutoDelete: true }, values);
  await client.bind("amq.fanout", name);
}

test("one record serves 32 temporary queues, unless they have a length limit or another expiry", () =>
  inExchangesWorld(single, async ({ open, run, pass, values }) => {
    const client = await open(1);
    const plain = numbered("q", 32);
    await run(client.queue("dead"));
    await run(Promise.all(plain.map((name) => bindTemporary(client, name))));
    await run(bindTemporary(client, "rejecting", toDead));
    await run(bindTemporary(client, "short", { "x-max-length": 1n }));
    await run(bindTemporary(client, "expiring", { "x-message-ttl": 500n }));
    for (const text of ["a", "b"]) expect(await run(client.publish("amq.fanout", "", text))).toBe("stored");
    await run(client.publish("", "rejecting", "own"));
    expect((await values("amqp.temporary")).toSorted()).toEqual([..."aaaabbbb", "own"]);

    (await run(client.session.get("rejecting")))!.delivery.settle("reject");
    await pass(3_000);
    for (const name of plain) expect(await run(getAll(client, name))).toEqual(["a", "b"]);
    expect(await run(getAll(client, "rejecting"))).toEqual(["b", "own"]);
    expect(await run(getAll(client, "dead"))).toEqual(["a"]);
    expect(await run(getAll(client, "short"))).toEqual(["b"]);
    expect(await run(getAll(client, "expiring"))).toEqual([]);
  }));

test("a temporary queue that was stored below feature level 6 still gets a record of its own", () =>
  inExchangesWorld(single, async ({ open, run, values }) => {
    const client = await open(1);
    {
      const { add } = Draft.prototype;
      using _oldForm = vi.spyOn(Draft.prototype, "add").mockImplementation(function (this: Draft, key, value, owner) {
        if ("storage" in value) Reflect.deleteProperty(value.storage, "readsLists");
        add.call(this, key, value, owner);
      });
      await run(bindTemporary(client, "old"));
    }
    await run(Promise.all(["one", "two"].map((name) => bindTemporary(client, name))));
    await run(client.publish("amq.fanout", "", "a"));
    expect(await values("amqp.temporary")).toEqual(["a", "a"]);
    for (const name of ["old", "one", "two"]) expect(await run(getAll(client, name))).toEqual(["a"]);
  }));

/** Its socket is full after `capacity` messages. */
class SlowSocket extends TestConsumer {
  capacity = 1;

  override credit(): number {
    return this.received.length < this.capacity ? 100 : 0;
  }

  blockedCredit(): number {
    return 100 - this.credit();
  }
}

async function lockedJobs({ run, varve }: ExchangesWorld): Promise<number | undefined> {
  return (await run(varve.raw.jobs.describe("q", new AbortController().signal))).partitions[0]!.status?.locked;
}

test("jobs wait for a full socket for some seconds, and fewer are taken once they had to go back", () =>
  inExchangesWorld(single, async (fixture) => {
    const { open, run, pass } = fixture;
    const client = await open(1);
    const texts = numbered("m", 42);
    await run(client.queue("q"));
    await run(sendAll(client, "q", texts));
    const consumer = new SlowSocket();
    consumer.handle = await run(client.session.consume("q", consumer, {}));
    const write = async (capacity: number, waitMs: number) => {
      consumer.capacity = capacity;
      consumer.handle.wake();
      await pass(waitMs);
    };
    await write(1, 2_000);
    expect(await lockedJobs(fixture)).toBe(41);
    await write(2, 4_000);
    expect(await lockedJobs(fixture)).toBe(0);
    await write(3, 1_000);
    expect(await lockedJobs(fixture)).toBe(9);
    await write(100, 1_000);
    expect(consumer.texts).toEqual(texts);
    expect(consumer.received.filter(({ delivery }) => delivery.isRedelivered)).toEqual([]);
  }));

test("a new queue makes no other look for its leader, and idle queues are not measured each second", () =>
  inExchangesWorld(single, async ({ open, run, pass, gateway }) => {
    const client = await open(1);
    await run(Promise.all(numbered("q", 201).map((name) => client.queue(name))));
    await run(client.queue("consumed"));
    await run(client.consume("consumed"));
    await pass(1_000);
    using lookUps = vi.spyOn(gateway(1).cluster, "leadersOf");
    using measurements = vi.spyOn(gateway(1).cluster, "localReplicas");
    await run(client.queue("new"));
    await pass(10_000);
    expect(lookUps).not.toHaveBeenCalledWith("consumed");
    expect(measurements.mock.calls.filter(([topic]) => topic === "consumed")).toHaveLength(5);
  }));
