// Queues of several protocols on one topic. It is deleted with the last of them, and never under one.

import { type CatalogTable, topicClaimsTable } from "@varve/api";
import type { Named, NamedRegistry } from "@varve/gateway";
import { sleep } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { callerOf, type GatewayWorldOptions } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { type ExchangesWorld, inExchangesWorld, type TestClient } from "./world.ts";

const { signal } = new AbortController();
const ann = callerOf({ protocol: "sqs" });
const single = { shape: [bothRoles] };
const limits = { shardBy: "table", entriesMax: 1_000, bytesMax: 1_048_576 } as const;
const sqsTable: CatalogTable = { name: "sqs.queues", ...limits };
const pubsubTable: CatalogTable = { name: "pubsub.topics", ...limits };
const sdkGroup = { settings: new Map([["share.retention.strict", "true"]]), from: "earliest", signal } as const;

interface SharedWorld extends ExchangesWorld {
  readonly amqp: TestClient;
  readonly sqs: NamedRegistry<string>;
  readonly pubsub: NamedRegistry<string>;
  /** These two do not run the world. */
  createSqs(name: string): Promise<Named<string>>;
  deleteSqs(name: string): Promise<boolean>;
  receiveSqs(queue: Named<string>): Promise<string[]>;
  consumeAmqp(name: string): Promise<string[]>;
  /** After the reaper has had its turn. */
  topics(): Promise<string[]>;
}

function inSharedWorld(options: GatewayWorldOptions, scenario: (fixture: SharedWorld) => Promise<void>): Promise<void> {
  onTestFinished(() => void vi.restoreAllMocks());
  return inExchangesWorld(options, async (fixture) => {
    const { run, pass, open, gateway, catalog, varve } = fixture;
    const amqp = await open(1);
    const named = gateway(1).named(catalog(1));
    const sqs = named.registry<string>("sqs", sqsTable);
    await scenario({
      ...fixture,
      amqp,
      sqs,
      pubsub: named.registry<string>("pubsub", pubsubTable),
      async createSqs(name) {
        const group = { name, from: "earliest", settings: { "share.retention.strict": "true" } } as const;
        return (await sqs.create(ann, name, { topic: { name, config: {} }, group, attributes: "" }, signal)).entry;
      },
      deleteSqs: (name) => sqs.delete(ann, name, signal),
      async receiveSqs(queue) {
        const jobs = await run(sqs.receive(ann, queue, { limit: 10, lockMs: 30_000, waitMs: 0, signal }));
        return jobs.map(({ record }) => record.text());
      },
      async consumeAmqp(name) {
        const consumer = await run(amqp.consume(name));
        await pass(1_000);
        await run(consumer.handle.cancel());
        return consumer.texts;
      },
      async topics() {
        await pass(3_000);
        return (await run(varve.admin.listTopics())).map(({ name }) => name).filter((name) => !name.startsWith("__"));
      },
    });
  });
}

test("deleting an SQS queue spares the AMQP queue of that name, and vice versa", () =>
  inSharedWorld(single, async (fixture) => {
    const { run, amqp, createSqs, deleteSqs, receiveSqs, consumeAmqp, topics } = fixture;
    await run(createSqs("orders"));
    await run(amqp.queue("orders"));
    await run(amqp.publish("", "orders", "for AMQP"));
    await run(deleteSqs("orders"));

    await run(amqp.queue("mail"));
    const mail = await run(createSqs("mail"));
    await run(amqp.publish("", "mail", "for SQS"));
    await run(amqp.deleteQueue("mail"));

    expect(await topics()).toEqual(["mail", "orders"]);
    expect(await consumeAmqp("orders")).toEqual(["for AMQP"]);
    expect(await receiveSqs(mail)).toEqual(["for SQS"]);
  }));

test("the last queue to leave deletes the topic, in any order and also at the same time", () =>
  inSharedWorld(single, async ({ run, pass, amqp, createSqs, deleteSqs, topics }) => {
    const deleteAmqp = (name: string) => amqp.deleteQueue(name);
    for (const creations of [
      [createSqs, (name: string) => amqp.queue(name)],
      [(name: string) => amqp.queue(name), createSqs],
    ]) {
      for (const deletions of [
        [deleteSqs, deleteAmqp],
        [deleteAmqp, deleteSqs],
      ] as const) {
        for (const gapMs of [0, 5, 10, 20, 2_000]) {
          for (const create of creations) await run<unknown>(create("q"));
          const first = deletions[0]("q");
          await pass(gapMs);
          await run(Promise.all([first, deletions[1]("q")]));
          expect(await topics()).toEqual([]);
        }
      }
    }
  }));

test("a queue that is created again on a topic that was kept for another is empty", () =>
  inSharedWorld(single, async ({ run, amqp, createSqs, deleteSqs, receiveSqs, consumeAmqp }) => {
    await run(createSqs("orders"));
    await run(amqp.queue("orders"));
    await run(amqp.publish("", "orders", "old"));
    await run(deleteSqs("orders"));
    const again = await run(createSqs("orders"));
    await run(amqp.publish("", "orders", "new"));
    expect(await receiveSqs(again)).toEqual(["new"]);
    expect(await consumeAmqp("orders")).toEqual(["old", "new"]);
  }));

test("a Pub/Sub topic, a share group, a route and a queue whose group was deleted each keep a topic", () =>
  inSharedWorld({ ...single, config: { "gateway.routes": ["sensors/#=routed"] } }, async (fixture) => {
    const { run, varve, amqp, pubsub, createSqs, deleteSqs, topics } = fixture;
    const names = ["groupless", "pubsub-topic", "routed", "sdk"];
    for (const name of names) await run(createSqs(name));
    await run(amqp.queue("groupless"));
    await run(varve.admin.queues.delete("groupless"));
    await run(pubsub.create(ann, "t", { topic: { name: "pubsub-topic", config: {} }, attributes: "" }, signal));
    await run(varve.raw.jobs.create("workers", "sdk", sdkGroup));
    for (const name of names) await run(deleteSqs(name));
    expect(await topics()).toEqual(names);

    // Without a gateway's queue it has become an ordinary topic.
    await run(varve.admin.queues.delete("workers"));
    await run(createSqs("sdk"));
    await run(deleteSqs("sdk"));
    await run(pubsub.delete(ann, "t", signal));
    expect(await topics()).toEqual(["groupless", "routed", "sdk"]);
  }));

test("a queue that arrives after a deletion has looked for others keeps the topic", () =>
  inSharedWorld(single, async ({ run, varve, catalog, amqp, pubsub, createSqs, deleteSqs, topics }) => {
    const arrivals: Record<string, () => Promise<unknown>> = {
      "by-amqp": () => amqp.queue("by-amqp"),
      "by-pubsub": () => pubsub.create(ann, "t", { topic: { name: "by-pubsub", config: {} }, attributes: "" }, signal),
      "by-sdk": () => varve.raw.jobs.create("workers", "by-sdk", sdkGroup),
    };
    const write = catalog(1).write.bind(catalog(1));
    for (const [name, arrive] of Object.entries(arrivals)) {
      await run(createSqs(name));
      const spy = vi.spyOn(catalog(1), "write").mockImplementation(async (table, changes, within) => {
        const [change] = changes;
        const value = change?.kind === "put" ? new TextDecoder().decode(change.value) : "";
        if (table === topicClaimsTable && value.includes("deleting")) {
          spy.mockRestore();
          await arrive();
        }
        return write(table, changes, within);
      });
      await run(deleteSqs(name));
    }
    expect(await topics()).toEqual(Object.keys(arrivals));
  }));

test("a queue that arrives while a stalled node is deleting the topic gets a new one", () =>
  inSharedWorld(single, async (fixture) => {
    const { run, pass, varve, gateway, amqp, createSqs, deleteSqs, receiveSqs, consumeAmqp } = fixture;
    const raw = Object.getPrototypeOf(varve.raw) as typeof varve.raw;
    const { deleteTopic } = raw;
    const stallDeletion = () =>
      vi.spyOn(raw, "deleteTopic").mockImplementationOnce(async function (this: typeof raw, ...args) {
        await sleep(gateway(1).ports.clock, 8_000);
        return deleteTopic.apply(this, args);
      });
    await run(createSqs("orders"));
    stallDeletion();
    const deletion = deleteSqs("orders");
    await pass(500);
    const worker = varve.raw.jobs.create("workers", "orders", sdkGroup);
    const stillWaiting = sleep(gateway(1).ports.clock, 1_000).then(() => "waiting");
    expect(await run(Promise.race([worker, stillWaiting]))).toBe("waiting");
    await run(amqp.queue("orders"));
    await run(amqp.publish("", "orders", "for AMQP"));
    await run(Promise.allSettled([deletion, worker]));
    expect(await consumeAmqp("orders")).toEqual(["for AMQP"]);

    await run(amqp.queue("mail"));
    stallDeletion();
    await run(amqp.deleteQueue("mail"));
    await pass(500);
    const mail = await run(createSqs("mail"));
    await run(varve.send("mail", { value: "for SQS" }));
    await pass(10_000);
    expect(await receiveSqs(mail)).toEqual(["for SQS"]);
  }));

test("no protocol adopts a compacted topic", () =>
  inSharedWorld(single, async ({ run, varve, createSqs }) => {
    await run(varve.admin.createTopic({ name: "prices", partitions: 1, config: { "cleanup.policy": "compact" } }));
    expect((await run(createSqs("prices"))).topic).toMatch(/^prices-[0-9a-f]{16}$/);
  }));

test("the claim on a topic that an operator has deleted expires", () =>
  inSharedWorld(single, async ({ run, pass, varve, catalog, createSqs, deleteSqs }) => {
    for (const name of ["gone", "kept"]) {
      await run(createSqs(name));
      await run(varve.raw.jobs.create(name, name, sdkGroup));
      await run(deleteSqs(name));
      if (name === "gone") await run(varve.admin.deleteTopic(name));
    }
    for (let minutes = 0; minutes < 11; minutes += 1) await pass(60_000);
    expect((await run(catalog(1).list(topicClaimsTable, {}, signal))).entries).toHaveLength(1);
  }));
