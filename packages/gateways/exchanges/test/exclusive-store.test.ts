// Runs the exclusive store on a node's feeds, against an in-memory cluster in virtual time.

import { type BusCaller, type Gateway, Subscriptions } from "@varve/gateway";
import { startCluster } from "@varve/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { ConsumerOptions, Delivery } from "../src/contract.ts";
import { ExchangeError } from "../src/errors.ts";
import type { Message, MessageProperties } from "../src/message/message.ts";
import { messageOf, recordOf } from "../src/message/record.ts";
import { ExclusiveStore, exclusiveTargetsHeader, exclusiveTopic, replyQueueOf } from "../src/stores/exclusive-store.ts";
import type { Queue, QueueRules } from "../src/topology/contract.ts";

vi.mock("../src/stores/exclusive/limits.ts", async (original) => ({ ...(await original()), exclusiveWindowMax: 20 }));

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => `${from + at}`);
const textOf = ({ body }: Message) => new TextDecoder().decode(body);

async function start() {
  const cluster = await startCluster({ brokers: 1, clock: "virtual" });
  const [varve, reader] = [await cluster.connect(), await cluster.connect()];
  const { clock } = varve.raw.ports;
  let topic: unknown;
  let catalog: { topicIds: Map<string, unknown>; acls: object } | undefined;
  const create = async () => {
    await cluster.run(varve.admin.createTopic({ name: exclusiveTopic, partitions: 1 }));
    [topic] = await cluster.run(varve.admin.listTopics());
    catalog = { topicIds: new Map([[exclusiveTopic, topic]]), acls: catalog?.acls ?? {} };
  };
  await create();
  const subscriptions = new Subscriptions({
    gateway: {
      ports: { clock, metrics: { gauge() {}, counter: () => ({ add() {} }) } },
      acquire: async () => ({ varve: reader, [Symbol.dispose]() {} }),
      cluster: {},
      topic: async () => topic,
    },
    topicOf: () => topic,
    catalog: () => catalog,
  });
  onTestFinished(async () => {
    subscriptions.close();
    await cluster[Symbol.asyncDispose]();
  });
  const stopping = new AbortController();
  const { signal } = stopping;
  onTestFinished(() => stopping.abort());
  const state = {
    delayMs: 0,
    charged: 0,
    isRevoked: false,
    isShortOfMemory: false,
    dead: [] as string[],
    warnings: [] as string[],
  };
  const gateway = {
    ports: { clock, logger: { warn: (text) => state.warnings.push(text) }, metrics: { counter: () => ({ add() {} }) } },
    node: { signal },
    subscriptions,
    busTopics: { ensure: (name) => subscriptions.feeds.awaitTopic(name) },
  } as unknown as Gateway;
  const store = new ExclusiveStore({
    context: { gateway },
    topology: {
      messageOf,
      checkDelivery: (_, __, message) =>
        state.isRevoked || (message.exchange !== "" && textOf(message) === "secret")
          ? new ExchangeError("denied", "denied")
          : undefined,
    },
    async deadLetter(_, message, reason) {
      if (state.isShortOfMemory) throw new ExchangeError("limit", "no memory");
      state.dead.push(`${textOf(message)} ${reason}`);
    },
  });
  const fetchQuota = { delayMs: () => state.delayMs, charge: (bytes) => (state.charged += bytes) };
  const caller = { clientId: "", session: { quotasOf: () => ({ fetchQuota }) } } as unknown as BusCaller;
  const pass = (ms = 300) => cluster.run(cluster.pass(ms));

  async function send(ids: string[], bodies: string[], properties: MessageProperties = {}) {
    const records = bodies.map((text) => {
      const message = { body: new TextEncoder().encode(text), exchange: "x", routingKey: "", properties, headers: [] };
      const { headers, value } = recordOf(message, { deliverAtMs: properties.deliverAtMs });
      return { value, headers: [...headers, exclusiveTargetsHeader(ids)] };
    });
    await cluster.run(varve.send(exclusiveTopic, records));
  }

  async function declare(id: string, rules: Partial<QueueRules> = {}) {
    const plain = replyQueueOf("/", "amq.rabbitmq.reply-to.a")!;
    const queue: Queue = { ...plain, id, name: id, rules: { ...plain.rules, deadLetterExchange: "dead", ...rules } };
    await cluster.run(store.create(queue, signal));
    async function consume(credit = Number.POSITIVE_INFINITY, options: ConsumerOptions = {}) {
      const [bodies, messages, deliveries, errors] = [[], [], [], []] as [string[], Message[], Delivery[], string[]];
      const subscriber = {
        credit: () => credit - bodies.length,
        deliver(message: Message, delivery: Delivery) {
          bodies.push(textOf(message));
          messages.push(message);
          deliveries.push(delivery);
        },
        cancelled: (error: ExchangeError) => errors.push(`${error.kind}: ${error.message}`),
      };
      const consumer = await store.consume(caller, queue, subscriber, options);
      const grant = (more: number) => {
        credit += more;
        return cluster.run(consumer.drain());
      };
      if (state.delayMs === 0) await grant(0);
      return { bodies, messages, deliveries, errors, consumer, grant };
    }
    return {
      consume,
      send: (bodies: string[], properties?: MessageProperties) => send([id], bodies, properties),
      depth: () => cluster.run(store.depth(queue, signal)),
      purge: () => cluster.run(store.purge(queue, signal)),
      get: () => cluster.run(store.get(caller, queue, signal)),
      remove: () => store.remove(queue),
    };
  }
  return { cluster, varve, create, clock, state, pass, send, declare };
}

describe("an exclusive queue", () => {
  test("keeps order, requeues ahead of later messages, and supports get, depth and purge", async () => {
    const { declare, state, pass } = await start();
    const queue = await declare("q", { deliveryLimit: 1 });
    expect(await queue.get()).toBeUndefined();
    await queue.send(numbers(0, 6));
    expect(textOf((await queue.get())!.message)).toBe("0");
    const { bodies, deliveries, grant, errors } = await queue.consume(3);
    deliveries[1]!.settle("return");
    deliveries[0]!.settle("release");
    deliveries[2]!.settle("reject");
    await grant(2);
    expect(bodies).toEqual(["1", "2", "3", "1", "2"]);
    expect(deliveries.slice(3)).toMatchObject([2, 1].map((count) => ({ count, isRedelivered: true })));
    deliveries[3]!.settle("release");
    expect([await queue.depth(), await queue.purge(), await queue.depth()]).toEqual([2, 2, 0]);
    await queue.remove();
    await pass();
    expect(state.dead).toEqual(["3 rejected", "1 delivery_limit"]);
    expect(errors).toEqual(["not-found: queue q was deleted"]);
  });

  test("applies priorities, selectors and browsing", async () => {
    const queue = await (await start()).declare("q", { maxPriority: 5 });
    await queue.send(["low"], { correlationId: "a" });
    await queue.send(["high"], { priority: 5 });
    await queue.send(["capped"], { priority: 9, correlationId: "a" });
    expect(await queue.depth()).toBe(3);
    const browser = await queue.consume(9, { isBrowser: true });
    const selective = await queue.consume(9, { selector: "JMSCorrelationID = 'a'" });
    await queue.send(["later"], { priority: 1 });
    await browser.grant(0);
    expect(browser.bodies).toEqual(["high", "capped", "low", "later"]);
    expect(selective.bodies).toEqual(["capped", "low"]);
    expect((await queue.consume()).bodies).toEqual(["high", "later"]);
  });

  test("expires, delays and drops messages without a consumer", async () => {
    const { declare, state, pass, clock } = await start();
    const queue = await declare("q", { messageTtlMs: 5_000, maxLength: 2 });
    await queue.send(["late"], { deliverAtMs: clock.wallMs() + 20_000 });
    await queue.send(["a", "b"]);
    await queue.send(["c"], { ttlMs: 1_000 });
    await pass(21_000);
    expect(state.dead).toEqual(["a maxlen", "c expired", "b expired"]);
    const { bodies } = await queue.consume();
    await queue.send(["instant"], { ttlMs: 0 });
    await pass();
    expect(bodies).toEqual(["late", "instant"]);
  });

  test("keeps a dead letter until the node has memory for it", async () => {
    const { declare, state, pass } = await start();
    const queue = await declare("q", { messageTtlMs: 1 });
    state.isShortOfMemory = true;
    await queue.send(["a"]);
    await pass(3_000);
    state.isShortOfMemory = false;
    await pass(3_000);
    expect(state.dead).toEqual(["a expired"]);
  });

  test("reads a long backlog again from the log, while other queues share one decoded message", async () => {
    const { declare, send, pass } = await start();
    const [slow, short, one, other] = [
      await declare("s"),
      await declare("m", { maxLength: 30 }),
      await declare("a"),
      await declare("b"),
    ];
    const fast = [await one.consume(), await other.consume()];
    for (let at = 0; at < 100; at += 10) {
      await send(["s", "m", "a", "b"], numbers(at, at + 10));
      await send(["gone"], ["noise"]);
    }
    await pass(30_000);
    expect(fast[0]!.bodies).toEqual(numbers(0, 100));
    expect(fast[1]!.messages[7]).toBe(fast[0]!.messages[7]);
    expect([await slow.depth(), await short.depth()]).toEqual([100, 30]);
    expect((await slow.consume()).bodies).toEqual(numbers(0, 100));
    expect((await short.consume()).bodies).toEqual(numbers(70, 100));
  });

  test("tells its consumer about deleted messages, and survives the deletion of the topic", async () => {
    const { declare, cluster, varve, pass, state, create } = await start();
    const queue = await declare("q");
    await queue.send(numbers(0, 5));
    await cluster.run(varve.admin.deleteRecords(exclusiveTopic, [{ partition: 0, before: 3 }]));
    await pass(30_000);
    expect((await queue.consume()).errors).toEqual([
      "precondition: queue q has lost messages to retention in topic amqp.exclusive",
    ]);
    expect(state.warnings).toEqual(["an exclusive queue has lost messages"]);
    const { bodies } = await queue.consume();
    await cluster.run(varve.admin.deleteTopic(exclusiveTopic));
    await create();
    await queue.send(["new"]);
    await pass(5_000);
    expect(bodies).toEqual(["3", "4", "new"]);
  });

  test("waits for the fetch quota, skips a forbidden key and ends when the queue is forbidden", async () => {
    const { declare, state, pass } = await start();
    const queue = await declare("q");
    const { bodies, errors } = await queue.consume();
    state.delayMs = 500;
    await queue.send(["secret", "a"]);
    await pass(2_000);
    expect(bodies).toEqual([]);
    state.delayMs = 0;
    await pass(1_000);
    state.isRevoked = true;
    await queue.send(["b"]);
    expect([await queue.depth(), bodies, errors]).toEqual([1, ["a"], ["denied: denied"]]);
    expect(state.charged).toBeGreaterThan(0);
  });
});
