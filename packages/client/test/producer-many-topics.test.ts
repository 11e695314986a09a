// A producer that outlives more topics than it can remember.

import { producerEpochOf } from "@varve/record";
import { expect, test } from "vitest";
import { rememberedTopicsMax } from "../src/log/producer/idle-topics.ts";
import { withBroker } from "./broker-fixture.ts";

test("a producer forgets idle topics, and a record for a forgotten one is not taken for a duplicate", () =>
  withBroker(async ({ cluster, run, varve }) => {
    const producer = varve.producer();
    cluster.create("orders");
    await run(producer.send("orders", { value: "first" }));
    const names = Array.from({ length: rememberedTopicsMax }, (_, at) => `deleted-${at}`);
    const codes = names.map((name) => producer.send(name, { value: name }).catch(({ code }) => code));
    expect(new Set(await run(Promise.all(codes)))).toEqual(new Set(["UNKNOWN_TOPIC_OR_PARTITION"]));
    await run(producer.send("orders", { value: "second" }));
    expect(cluster.values("orders")).toEqual(["first", "second"]);
    expect(cluster.partition("orders").batches.map(({ bytes }) => producerEpochOf(bytes, 0))).toEqual([0, 1]);
  }));

test("a producer with few topics forgets only those that have had no record for a day", () =>
  withBroker(async ({ world, cluster, run, varve }) => {
    const producer = varve.producer();
    const send = (topic: string) => run(producer.send(topic, { value: "x" }));
    for (const topic of ["busy", "abandoned", "new-1", "new-2"]) cluster.create(topic);
    await send("abandoned");
    for (const day of [1, 2]) {
      await send("busy");
      for (const node of world.nodes) node.pause(86_400_000);
      await world.runFor(86_401_000);
      await send(`new-${day}`);
    }
    for (const topic of ["busy", "abandoned"]) await send(topic);
    const epochsOf = (topic: string) => cluster.partition(topic).batches.map(({ bytes }) => producerEpochOf(bytes, 0));
    expect(epochsOf("busy")).toEqual([0, 0, 0]);
    expect(epochsOf("abandoned")).toEqual([0, 1]);
  }));

test("a producer that is full of pinned topics declines another pin, so that its owner replaces it", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    const { topicId } = await run(varve.admin.describeTopic("orders"));
    const producer = varve.producer();
    const pins = Array.from({ length: rememberedTopicsMax + 1 }, (_, at) => producer.pin(`queue-${at}`, topicId));
    expect(pins.indexOf(false)).toBe(rememberedTopicsMax);
    expect(producer.pin("queue-0", topicId)).toBe(true);
  }));
