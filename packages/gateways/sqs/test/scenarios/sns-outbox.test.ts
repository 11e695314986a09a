// SNS copies that cannot be delivered at once, on simulated nodes.

import { expect, onTestFinished, test, vi } from "vitest";
import { Outbox } from "../../src/sns/outbox.ts";
import { dropped, redriveTo, startSnsScene, textOf } from "./sns-scene.ts";

vi.mock("../../src/limits.ts", async (load) => ({ ...(await load()), snsBacklogMax: 25 }));

const { stage, security, root, userWith, newTopic, newQueue, subscribe, bodiesIn, findingsOn } = await startSnsScene();

const { admin } = stage.varve;
/** Longer than a write's timeout and the next sweeps. */
const catchUpMs = 22_000;

const inputOf = (TopicArn: string, Message: string) => ({
  TopicArn,
  Message,
  ...(TopicArn.endsWith(".fifo") && { MessageGroupId: "g", MessageDeduplicationId: Message }),
});

/** Moves the queues to node 3, which is down during `work`. */
async function whileOffline(queues: string | string[], work: () => Promise<void>): Promise<void> {
  for (const queue of [queues].flat()) {
    await stage.run(admin.alterConfigs(queue, { set: { "min.insync.replicas": 1 } }));
    await stage.run(admin.reassignPartitions([{ topic: queue, partition: 0, replicas: [3] }]));
  }
  await stage.world.runFor(3_000);
  await stage.stop(3);
  await work().finally(() => stage.run(stage.boot(3)));
  await stage.world.runFor(catchUpMs);
}

test.each(["", ".fifo"])("an offline queue%s fails no publish, and gets the same copies later", async (suffix) => {
  const [{ TopicArn, log }, online, offline] = [await newTopic(suffix), await newQueue(suffix), await newQueue(suffix)];
  for (const queue of [online, offline]) await subscribe(TopicArn, queue, { RawMessageDelivery: "false" });
  const attribute = "MessageAttributes.entry.1";
  const more = {
    Subject: "news",
    [`${attribute}.Name`]: "size",
    [`${attribute}.Value.DataType`]: "Number",
    [`${attribute}.Value.StringValue`]: "7",
  };
  await whileOffline(offline, async () => {
    await root.sns("Publish", inputOf(TopicArn, "a"));
    const startMs = stage.world.nowMs;
    for (const text of ["b", "c"]) await root.sns("Publish", { ...inputOf(TopicArn, text), ...more });
    expect(stage.world.nowMs - startMs).toBeLessThan(1_000);
    await stage.world.runFor(catchUpMs);
    expect(await findingsOn(log)).toContainEqual(expect.objectContaining({ kind: "sns-delayed" }));
  });
  const envelopesIn = async (queue: string) =>
    (await bodiesIn(queue)).map((body) => ({ ...JSON.parse(body), UnsubscribeURL: "" }));
  const envelopes = await envelopesIn(online);
  expect(envelopes.map(({ Message }) => Message)).toEqual(["a", "b", "c"]);
  expect(await envelopesIn(offline)).toEqual(envelopes);
  expect(await findingsOn(log)).toEqual([]);
});

test("a publish whose node dies halfway is not overtaken, and its repeat has the first sequence number", async () => {
  const [{ TopicArn }, online, offline] = [await newTopic(".fifo"), await newQueue(".fifo"), await newQueue(".fifo")];
  for (const queue of [online, offline]) await subscribe(TopicArn, queue);
  // Without the sweeper, the second publish itself has to deliver the first.
  const sweeps = vi.spyOn(Outbox.prototype, "firstEntries").mockResolvedValue([]);
  onTestFinished(() => sweeps.mockRestore());
  await whileOffline(offline, async () => {
    void root
      .connect(2)
      .callSns("Publish", inputOf(TopicArn, "first"))
      .catch(() => {});
    while ((await stage.stored(online, "g")).length === 0) await stage.settle();
    stage.kill(2);
    await stage.run(stage.boot(2));
  });
  expect(await stage.stored(offline, "g")).toEqual([]);
  const publish = async (text: string) =>
    BigInt(textOf(await root.sns("Publish", inputOf(TopicArn, text)), "SequenceNumber"));
  const [second, first] = [await publish("second"), await publish("first")];
  for (const queue of [online, offline]) expect(await bodiesIn(queue)).toEqual(["first", "second"]);
  expect(first).toBeLessThan(second);
});

test("many offline queues delay a publish only once, and its log keeps the original until they have it", async () => {
  const { TopicArn, log } = await newTopic();
  const queues: string[] = [];
  while (queues.length < 21) queues.push(await newQueue());
  for (const queue of queues) await subscribe(TopicArn, queue);
  const retention = async () =>
    (await stage.run(admin.describeConfigs(log))).find(({ key }) => key === "retention.ms")?.value;
  await whileOffline(queues, async () => {
    const startMs = stage.world.nowMs;
    await root.sns("Publish", inputOf(TopicArn, "a"));
    expect(stage.world.nowMs - startMs).toBeLessThan(4_000);
    await stage.world.runFor(95_000);
    expect(await retention()).toBe("345600001");
  });
  for (const queue of queues) expect(await bodiesIn(queue)).toEqual(["a"]);
  await stage.world.runFor(30_000);
  expect(await retention()).toBe("3600000");
});

test("health reports a waiting copy whose original is deleted, and later ones arrive", async () => {
  const [{ TopicArn, log }, queue] = [await newTopic(".fifo"), await newQueue(".fifo")];
  await subscribe(TopicArn, queue);
  await whileOffline(queue, async () => {
    await root.sns("Publish", inputOf(TopicArn, "sent"));
    await stage.world.runFor(10_000);
    for (const text of ["old", "new"]) await root.sns("Publish", inputOf(TopicArn, text));
    await stage.run(admin.deleteRecords(log, [{ partition: 0, before: 2 }]));
  });
  expect(await bodiesIn(queue)).toEqual(["sent", "new"]);
  expect(await findingsOn(log)).toMatchObject(dropped("retention"));
});

test.each([
  ["publisher", 30_000],
  ["subscriber", 10_000],
] as const)("copies do not slow the publisher when the %s has a quota of %i bytes/s", async (role, rate) => {
  const { TopicArn, log } = await newTopic();
  const users = { publisher: await userWith(["write", log]), subscriber: await userWith(["all", "*"]) };
  const queues: string[] = [];
  while (queues.length < 6) queues.push(await newQueue());
  for (const queue of queues) await subscribe(TopicArn, queue, {}, users.subscriber);
  await stage.run(security.setQuota(users[role].user, { producer_byte_rate: rate }));
  await stage.settle();
  const startMs = stage.world.nowMs;
  for (const letter of "abc") await users.publisher.sns("Publish", inputOf(TopicArn, letter.repeat(9_000)));
  expect(stage.world.nowMs - startMs).toBeLessThan(1_000);
  for (const queue of queues) expect(await bodiesIn(queue)).toHaveLength(3);
});

test("a late copy of an ended subscription does not reach its queue's successor", async () => {
  const [{ TopicArn }, QueueName] = [await newTopic(), await newQueue()];
  const SubscriptionArn = await subscribe(TopicArn, QueueName);
  const { network } = stage.world;
  const links = ["n1", "n3"].flatMap((other) => [[other, "n2"] as const, ["n2", other] as const]);
  await whileOffline(QueueName, async () => {
    await root.sns("Publish", inputOf(TopicArn, "late"), 2);
    for (const link of links) network.cut(...link);
  });
  await root.sns("Unsubscribe", { SubscriptionArn });
  await root.sqs("DeleteQueue", { QueueUrl: QueueName });
  await root.sqs("CreateQueue", { QueueName });
  for (const link of links) network.heal(...link);
  await stage.world.runFor(catchUpMs);
  expect(await bodiesIn(QueueName)).toEqual([]);
});

test("a FIFO queue deduplicates late copies by the times of their publishes", async () => {
  const [one, other, queue] = [await newTopic(".fifo"), await newTopic(".fifo"), await newQueue(".fifo")];
  for (const { TopicArn } of [one, other]) await subscribe(TopicArn, queue);
  const publish = ({ TopicArn }: typeof one, text: string) => root.sns("Publish", inputOf(TopicArn, text));
  await whileOffline(queue, async () => {
    await publish(one, "first");
    await publish(other, "second");
    await publish(one, "reused");
    await stage.world.runFor(310_000);
    await publish(one, "reused");
    for (const topic of [one, other]) await publish(topic, "shared");
  });
  const send = { QueueUrl: queue, MessageGroupId: "g", MessageBody: "direct" };
  for (const id of ["shared", "reused"]) await root.sqs("SendMessage", { ...send, MessageDeduplicationId: id });
  expect((await bodiesIn(queue)).sort()).toEqual(["first", "reused", "reused", "second", "shared"]);
});

test("a waiting copy is dead-lettered before its original expires, unless it is too large", async () => {
  const [{ TopicArn, log }, queue] = [await newTopic(), await newQueue()];
  const letters = await newQueue("", { MaximumMessageSize: "1024" });
  await subscribe(TopicArn, queue, redriveTo(letters));
  await stage.run(admin.alterConfigs(log, { set: { "retention.ms": 160_000 } }));
  await whileOffline(queue, async () => {
    for (const text of ["large".repeat(300), "old"]) await root.sns("Publish", inputOf(TopicArn, text));
    await stage.world.runFor(100_000);
    await root.sns("Publish", inputOf(TopicArn, "new"));
    await stage.world.runFor(55_000);
    expect(await bodiesIn(letters)).toEqual(["old"]);
    expect(await findingsOn(log)).toContainEqual(expect.objectContaining(dropped("retention")[0]));
  });
  expect(await bodiesIn(queue)).toContain("new");
});

test("a crowded outbox dead-letters the newest copies, or reports them as dropped", async () => {
  const { TopicArn, log } = await newTopic();
  const [plain, redriven, letters] = [await newQueue(), await newQueue(), await newQueue()];
  await subscribe(TopicArn, plain);
  await subscribe(TopicArn, redriven, redriveTo(letters));
  await whileOffline([plain, redriven], async () => {
    await root.sns("Publish", inputOf(TopicArn, "0"));
    await stage.world.runFor(10_000);
    for (let count = 1; count < 14; count++) await root.sns("Publish", inputOf(TopicArn, String(count)));
    await stage.world.runFor(35_000);
    expect(await findingsOn(log)).toContainEqual(
      expect.objectContaining({ kind: "largest-holders", what: expect.stringContaining("delayed SNS copies") }),
    );
  });
  expect(await bodiesIn(letters)).toEqual(["12", "13"]);
  for (const queue of [plain, redriven])
    expect([...(await bodiesIn(queue)), ...(await bodiesIn(queue))]).toHaveLength(12);
  const findings = (await findingsOn(log)).map(({ what }) => what);
  for (const outcome of ["dropped 2", "dead-lettered 2"])
    expect(findings).toContainEqual(expect.stringContaining(outcome));
});
