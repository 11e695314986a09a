// Which metadata lookups back off, and which share a request.

import { expect, test } from "vitest";
import { type BrokerFixture, withBroker } from "./broker-fixture.ts";
import { rejection, take, texts, write } from "./driving.ts";

function lookUpsOf({ cluster }: BrokerFixture): number {
  return cluster.brokers.reduce((sum, { lookUps }) => sum + lookUps, 0);
}

/** How long `act` takes in simulated time, and how many lookups it causes. */
async function costOf(fixture: BrokerFixture, act: () => Promise<unknown>) {
  const [startMs, before] = [fixture.world.nowMs, lookUpsOf(fixture)];
  await fixture.run(act());
  return { ms: fixture.world.nowMs - startMs, lookUps: lookUpsOf(fixture) - before };
}

test("one lookup serves all topics of a consumer", () =>
  withBroker(async (fixture) => {
    const topics = Array.from({ length: 200 }, (_, at) => fixture.cluster.create(`t${at}`).name);
    await write(fixture, 1, 1, "t199");
    const cost = await costOf(fixture, () => take(fixture.varve.consume(topics, { from: "earliest" }), 1));
    expect(cost.lookUps).toBe(1);
    expect(cost.ms).toBeLessThan(50);
  }));

test("calls that need current metadata do not wait after a lookup that succeeded", () =>
  withBroker(async (fixture) => {
    const { varve, cluster } = fixture;
    const cost = await costOf(fixture, async () => {
      for (const name of ["a", "b", "c"]) {
        cluster.create(name);
        await varve.send(name, { value: "v" });
        expect(await texts(varve.consume(name, { from: "earliest", until: "end" }))).toEqual(["v"]);
        expect(await varve.admin.listOffsets(name, "latest")).toMatchObject([{ offset: 1 }]);
      }
    });
    expect(cost.ms).toBeLessThan(50);
  }));

test("polls for a missing topic back off, and neither delay nor follow the lookups of other topics", () =>
  withBroker(async (fixture) => {
    const { varve, cluster, world, run } = fixture;
    const missing = rejection(varve.send("missing", { value: "v" }));
    const startMs = world.nowMs;
    for (let at = 0; at < 10; at += 1) {
      const { name } = cluster.create(`t${at}`);
      expect((await costOf(fixture, () => varve.send(name, { value: "v" }))).ms).toBeLessThan(20);
    }
    expect(await run(missing)).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    expect(lookUpsOf(fixture)).toBeLessThan(12 + (world.nowMs - startMs) / 75);
  }));

test("many missing topics share their retries", () =>
  withBroker(async (fixture) => {
    const send = (_: unknown, at: number) => rejection(fixture.varve.send(`missing${at}`, { value: "v" }));
    const cost = await costOf(fixture, () => Promise.all(Array.from({ length: 50 }, send)));
    expect(cost.lookUps).toBeLessThan(3 + cost.ms / 75);
  }));

test("a topic that is invalidated in a loop is looked up with a backoff", () =>
  withBroker(async (fixture) => {
    const { varve, cluster } = fixture;
    cluster.create("orders");
    const cost = await costOf(fixture, async () => {
      for (let at = 0; at < 20; at += 1) {
        // An attempt to create a topic drops its cached metadata.
        await rejection(varve.admin.createTopic({ name: "orders" }));
        await varve.admin.listOffsets("orders", "latest");
      }
    });
    expect(cost.ms).toBeGreaterThan(17 * 75);
  }));
