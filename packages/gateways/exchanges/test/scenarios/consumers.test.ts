import { expect, test, vi } from "vitest";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { depthOf, getAll, leaderOf, sendAll, single, textOf, toDead } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld, messageOf, type TestClient, TestConsumer } from "./world.ts";

class CreditConsumer extends TestConsumer {
  granted = 0;
  override accepts = false;

  override credit(): number {
    return this.granted - this.received.length;
  }
}

/** Accepts each message after `workMs`. */
async function consumeWithPrefetch(
  { world, run }: ExchangesWorld,
  { session }: TestClient,
  queue: string,
  { prefetch, workMs }: { readonly prefetch: number; readonly workMs: number },
): Promise<TestConsumer> {
  const consumer = new CreditConsumer();
  consumer.granted = prefetch;
  consumer.deliver = (message, delivery) => {
    consumer.received.push({ message, delivery });
    world.after(workMs, () => {
      delivery.settle("accept");
      consumer.granted += 1;
      consumer.handle.wake();
    });
  };
  consumer.handle = await run(session.consume(queue, consumer, {}));
  consumer.handle.wake();
  return consumer;
}

test.each([
  ["a lasting queue", {}],
  ["an auto-delete queue", { isAutoDelete: true }],
])("%s delivers within credit, requeues in place, selects, browses and purges", (_, flags) =>
  inExchangesWorld(single, async ({ open, run, pass, world }) => {
    const client = await open(1);
    const { session } = client;
    await run(Promise.all([client.queue("q", flags), client.queue("other", flags)]));
    await run(sendAll(client, "other", numbered("x", 20)));
    await run(sendAll(client, "q", ["a", "b", "c", "d"]));
    const consumer = new CreditConsumer();
    const handle = await run(session.consume("q", consumer, {}));
    const grant = (credit: number) => {
      consumer.granted += credit;
      return run(handle.drain());
    };
    await grant(2);
    expect([consumer.texts, await run(depthOf(client, "q"))]).toEqual([["a", "b"], 2]);

    consumer.received[0]!.delivery.settle("release");
    consumer.received[1]!.delivery.settle("return");
    await grant(3);
    const seen = consumer.received.slice(2).map(({ message, delivery }) => [textOf(message), delivery.isRedelivered]);
    expect(seen).toEqual([
      ["a", true],
      ["b", false],
      ["c", false],
    ]);

    await run(sendAll(client, "q", ["red"], { headers: [["colour", "red"]] }));
    const browser = await run(client.consume("q", { isBrowser: true }));
    await run(browser.handle.drain());
    expect(browser.texts).toEqual(["d", "red"]);
    const selective = await run(client.consume("q", { selector: "colour = 'red'" }));
    await pass(100);
    // Its node is waiting for more, and neither call waits for that request to time out.
    const startMs = world.node("n1").ports.clock.monotonicMs();
    await run(selective.handle.drain());
    await run(selective.handle.cancel());
    expect(world.node("n1").ports.clock.monotonicMs() - startMs).toBeLessThan(500);
    expect(selective.texts).toEqual(["red"]);

    expect(await run(session.purgeQueue("q"))).toBe(1);
    // Another consumer keeps an auto-delete queue, and the deliveries outlive theirs.
    await run(client.consume("q", { selector: "colour = 'blue'" }));
    await run(handle.cancel());
    await pass(30_000);
    expect(await run(session.get("q"))).toBeUndefined();
    consumer.received[4]!.delivery.settle("release");
    expect(await run(getAll(client, "q"))).toEqual(["c"]);
    expect(await run(depthOf(client, "other"))).toBe(20);
  }),
);

test("a node reads a priority queue ahead only for a fast consumer, in order, and returns the rest", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    const all = numbered("m", 4_000);
    await run(client.queue("q", {}, { "x-max-priority": 1n }));
    await run(sendAll(client, "q", all));
    const consumer = new CreditConsumer();
    consumer.accepts = true;
    const handle = await run(client.session.consume("q", consumer, {}));
    const lockedAfter = async (rounds: number, credit: number) => {
      for (let round = 0; round < rounds; round += 1) {
        consumer.granted += credit;
        handle.wake();
        await pass(50);
      }
      return (await run(varve.admin.queues.describe("q"))).counts.locked;
    };
    expect(await lockedAfter(20, 10)).toBe(0);
    expect(await lockedAfter(20, 60)).toBeGreaterThan(100);
    expect(consumer.received).toHaveLength(consumer.granted);
    expect(await run(depthOf(client, "q"))).toBe(all.length - consumer.granted);
    expect(await lockedAfter(20, 60)).toBeGreaterThan(100);
    expect(await lockedAfter(12, 0)).toBe(0);
    await lockedAfter(20, 100);
    expect(consumer.texts).toEqual(all);
    expect(consumer.received.filter(({ delivery }) => delivery.isRedelivered)).toEqual([]);
  }));

test("messages that a node has prefetched and returned reach another's consumer late, and so are flagged", () =>
  inExchangesWorld({}, async ({ open, run, pass }) => {
    const [first, second] = [await open(1), await open(2)];
    const all = numbered("m", 600);
    await run(first.queue("q"));
    await run(sendAll(first, "q", all));
    const stalling = new CreditConsumer();
    stalling.accepts = true;
    const handle = await run(first.session.consume("q", stalling, {}));
    for (let round = 0; round < 20; round += 1) {
      stalling.granted += 10;
      handle.wake();
      await pass(50);
    }
    const other = await run(second.consume("q"));
    await pass(2_000);
    const indexes = (isRedelivered: boolean) =>
      other.texts
        .filter((_, at) => other.received[at]!.delivery.isRedelivered === isRedelivered)
        .map((text) => all.indexOf(text));
    expect(indexes(true).length).toBeGreaterThan(0);
    expect(indexes(false)).toEqual(indexes(false).sort((one, two) => one - two));
    expect(stalling.texts.concat(other.texts).sort()).toEqual(all.toSorted());
    expect(other.received.filter(({ delivery }) => delivery.count > 1)).toEqual([]);
  }));

test("prefetch 1 does not wait for a write per message, and a slow consumer is sent no more than it takes", () =>
  inExchangesWorld({}, async (fixture) => {
    const { open, run, pass, varve } = fixture;
    const [one, other] = [await open(1), await open(2)];
    const all = numbered("m", 100);
    await run(one.queue("q"));
    await run(sendAll(one, "q", all));
    const locked = async () => (await run(varve.admin.queues.describe("q"))).counts.locked;
    const slow = await consumeWithPrefetch(fixture, one, "q", { prefetch: 1, workMs: 200 });
    await pass(1_100);
    expect(await locked()).toBe(1);
    const quick = await consumeWithPrefetch(fixture, other, "q", { prefetch: 1, workMs: 20 });
    await pass(700);
    const before = quick.received.length;
    await pass(800);
    expect(quick.received.length - before).toBe(40);
    await pass(1_000);
    expect([...slow.texts, ...quick.texts].toSorted()).toEqual(all.toSorted());

    // Without a backlog, a busy consumer's node leaves the next message to an idle one.
    const counts = () => [slow.received.length, quick.received.length];
    const earlier = counts();
    await run(sendAll(one, "q", ["a", "b"]));
    await pass(15);
    expect(counts()).toEqual(earlier.map((count) => count + 1));
  }));

test("a node's death delays confirms and dead letters, returns its deliveries, and loses nothing", () =>
  inExchangesWorld({}, async (fixture) => {
    const { open, run, pass, kill } = fixture;
    const admin = await open(1);
    await run(admin.queue("dead"));
    await run(admin.queue("wait", {}, { "x-message-ttl": 3_000n, ...toDead }));
    // Node 1 relays the dead letters. Its death must also move a queue's leader.
    let queue = "q";
    for (await run(admin.queue(queue)); (await leaderOf(fixture, queue)) !== 1; await run(admin.queue(queue)))
      queue += "q";
    const [sender, reader] = [await open(2), await open(3)];
    const [before, after] = [numbered("a", 50), numbered("b", 50)];
    await run(sendAll(sender, queue, before));
    const doomed = await run(admin.consume(queue, { accepts: false }));
    await run(doomed.handle.drain());
    expect(doomed.texts).toEqual(before);
    await run(sendAll(sender, "wait", before));
    const [survivor, letters] = [await run(reader.consume(queue)), await run(reader.consume("dead"))];

    kill(1);
    const commit = reader.sender.commit([messageOf("", queue, "t1"), messageOf("", queue, "t2")]);
    const [results] = await run(Promise.all([sendAll(sender, queue, after), commit]));
    expect(new Set(results)).toEqual(new Set(["stored"]));
    await pass(12_000);
    expect(survivor.texts.filter((text) => text.startsWith("b"))).toEqual(after);
    expect(survivor.texts.toSorted()).toEqual([...before, ...after, "t1", "t2"].toSorted());
    const again = survivor.received.filter(({ delivery }) => delivery.isRedelivered);
    expect(again.map(({ message }) => textOf(message))).toEqual(before);
    expect(letters.texts).toEqual(before);
  }));

test("sole consumers keep the order when their queues' leader dies with responses in flight", () =>
  inExchangesWorld({}, async (fixture) => {
    const { open, run, pass, kill } = fixture;
    const client = await open(3);
    const [queues, all] = [numbered("q", 9), numbered("m", 60)];
    await run(Promise.all(queues.map((queue) => client.queue(queue))));
    const consumers: TestConsumer[] = [];
    for (const [at, queue] of queues.entries())
      consumers.push(await consumeWithPrefetch(fixture, client, queue, { prefetch: 2, workMs: at / 4 }));
    await run(Promise.all(queues.map((queue) => sendAll(client, queue, all))));
    await pass(20);
    kill(2);
    await pass(20_000);
    expect(consumers.map(({ texts }) => texts)).toEqual(queues.map(() => all));
    expect(consumers.flatMap(({ received }) => received).filter(({ delivery }) => delivery.isRedelivered)).toEqual([]);
  }));

test("an adopted topic's partitions are shared with SDK workers, and a deletion keeps the topic", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve, values }) => {
    const client = await open(1);
    const old = numbered("old", 9);
    await run(varve.admin.createTopic({ name: "mail", partitions: 3 }));
    await run(
      varve.send(
        "mail",
        old.map((value, at) => ({ value, partition: at % 3 })),
      ),
    );
    expect(await run(client.queue("mail"))).toMatchObject({ messages: 9 });
    const consumer = new CreditConsumer();
    consumer.granted = 4;
    consumer.accepts = true;
    await run((await run(client.session.consume("mail", consumer, {}))).drain());
    const worked: string[] = [];
    const worker = varve.work("mail", { group: "mail" }, (job) => void worked.push(job.text()));
    await run(sendAll(client, "mail", ["new"]));
    await pass(2_000);
    worker.close();
    await run(Promise.resolve(worker));
    expect([consumer.texts.length, [...consumer.texts, ...worked].sort()]).toEqual([4, ["new", ...old]]);

    await run(sendAll(client, "mail", ["unread"]));
    await run(client.deleteQueue("mail"));
    expect(await run(client.queue("mail"))).toMatchObject({ messages: 0 });
    expect(await values("mail")).toHaveLength(11);

    await run(client.queue("own"));
    await run(sendAll(client, "own", ["first"]));
    await run(client.deleteQueue("own"));
    await run(client.queue("own"));
    await run(sendAll(client, "own", ["second"]));
    expect(await values("own")).toEqual(["second"]);
    expect(await run(getAll(client, "own"))).toEqual(["second"]);

    const tuned = { "share.partition.max.record.locks": "100000", "share.delivery.count.limit": "3" };
    await run(varve.admin.createTopic({ name: "tuned" }));
    await run(varve.admin.queues.configure("tuned", { set: tuned }));
    await run(client.queue("tuned"));
    expect(await run(varve.admin.queues.config("tuned"))).toEqual({
      ...tuned,
      "share.pinned": "share.delivery.count.limit",
    });

    await run(varve.admin.queues.create("taken", { topics: "mail" }));
    await expect(run(client.queue("taken"))).rejects.toThrow(/reads another topic/);
  }));

test("x-consumer-timeout cancels only a consumer whose ack is late", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(client.queue("q", {}, { "x-consumer-timeout": 5_000n }));
    const consumer = await run(client.consume("q", { accepts: false }));
    await run(sendAll(client, "q", ["in time"]));
    await pass(4_000);
    consumer.received[0]!.delivery.settle("accept");
    await run(sendAll(client, "q", ["late"]));
    await pass(4_000);
    expect(consumer.cancels).toEqual([]);
    await pass(1_500);
    expect(consumer.cancels).toMatchObject([{ kind: "precondition" }]);
  }));

test.each([{}, { "x-consumer-timeout": 1_000n }, { "x-consumer-timeout": 60_000n }])(
  "a consumer's own x-consumer-timeout applies on a queue with %o",
  (queueArguments) =>
    inExchangesWorld(single, async ({ open, run, pass }) => {
      const client = await open(1);
      await run(client.queue("q", {}, queueArguments));
      const consumer = await run(client.consume("q", { accepts: false, arguments: [["x-consumer-timeout", 5_000n]] }));
      await run(sendAll(client, "q", ["late"]));
      await pass(4_000);
      expect(consumer.cancels).toEqual([]);
      await pass(1_500);
      expect(consumer.cancels).toMatchObject([{ message: expect.stringContaining("5000 ms") }]);
    }),
);

test("a node that cannot store acks delivers no message again that its consumer holds or has acked", () =>
  inExchangesWorld(single, async ({ open, run, pass, gateway, varve }) => {
    const { queues } = gateway(1).cluster;
    const { subscribe } = queues;
    let isFailing = false;
    vi.spyOn(queues, "subscribe").mockImplementation((ended) => {
      const subscription = subscribe(ended);
      const acknowledge = subscription.acknowledge.bind(subscription);
      const failure = { code: "REQUEST_TIMED_OUT", message: "overloaded" } as const;
      subscription.acknowledge = async (request) =>
        isFailing ? request.acknowledgements.map(() => ({ kind: "failed", failure })) : acknowledge(request);
      return subscription;
    });
    const client = await open(1);
    await run(client.queue("q"));
    const consumer = await run(client.consume("q", { accepts: false }));
    await run(sendAll(client, "q", ["held", "acked", "confirmed", "requeued"]));
    await pass(100);
    const [held, acked, confirmed, requeued] = consumer.received.map(({ delivery }) => delivery);
    isFailing = true;
    acked!.settle("accept");
    // Its client learns that the ack has failed, and expects the message again.
    confirmed!.settle("accept", () => {});
    await pass(20_000);
    isFailing = false;
    await pass(20_000);
    expect(consumer.texts.slice(4)).toEqual(["confirmed"]);

    held!.settle("accept");
    requeued!.settle("release");
    await pass(100);
    expect(consumer.texts.slice(4)).toEqual(["confirmed", "requeued"]);
    expect((await run(varve.admin.queues.describe("q"))).counts).toMatchObject({ accepted: 2, depth: 2 });
  }));
