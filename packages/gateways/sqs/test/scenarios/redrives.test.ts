// SQS's dead-letter queues and move tasks, on simulated nodes.

import { describe, expect, test } from "vitest";
import { arnOf, bodiesOf, fifo, inGroup, startScene } from "./scene.ts";

const { stage, world, newQueue } = await startScene();

describe.each([{}, fifo])("redrive with %j", (kind) => {
  const options = (id: string) => ("FifoQueue" in kind ? inGroup(id) : {});

  async function withDeadLetters(...bodies: string[]) {
    const dead = await newQueue(kind);
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arnOf(dead.name), maxReceiveCount: "2" });
    const source = await newQueue({ ...kind, RedrivePolicy, VisibilityTimeout: "1" });
    const MessageAttributes = { count: { DataType: "Number", StringValue: "7" } };
    const sent = [];
    for (const body of bodies) sent.push(await source.send(body, { ...options(body), MessageAttributes }));
    const received = [];
    for (let round = 0; round < 3; round += 1) {
      received.push(...(await source.receive()));
      await world.runFor(1_500);
    }
    expect(received).toHaveLength(2 * bodies.length);
    const task = async () => (await dead.call("ListMessageMoveTasks", { SourceArn: arnOf(dead.name) }, 3)).Results[0];
    return { source, dead, sent, task };
  }

  test("moves a message after its last receive, and a task moves it back", async () => {
    const { source, dead, sent, task } = await withDeadLetters("a");
    const MessageAttributes = { count: { DataType: "Number", StringValue: "7" } };
    expect(await dead.receive({ VisibilityTimeout: 0 })).toMatchObject([
      { MessageId: sent[0].MessageId, MessageAttributes, Attributes: { DeadLetterQueueSourceArn: arnOf(source.name) } },
    ]);
    expect(await dead.call("ListDeadLetterSourceQueues")).toEqual({
      queueUrls: [`http://n1:9324/000000000000/${source.name}`],
    });
    await dead.call("StartMessageMoveTask", { SourceArn: arnOf(dead.name) });
    await stage.settle();
    expect(await task()).toMatchObject({ Status: "COMPLETED", ApproximateNumberOfMessagesMoved: 1 });
    expect(await source.receive()).toMatchObject([{ Body: "a", MessageAttributes }]);
    expect(await dead.receive()).toEqual([]);
  });

  test("a task is not complete while a letter is ready that it cannot get yet", async () => {
    const { source, dead, task } = await withDeadLetters("a");
    const { queues } = stage.varve.admin;
    await stage.run(queues.pause(`sqs.${dead.name}`));
    await dead.call("StartMessageMoveTask", { SourceArn: arnOf(dead.name) });
    await world.runFor(2_500);
    expect(await task()).toMatchObject({ Status: "RUNNING" });
    await stage.run(queues.resume(`sqs.${dead.name}`));
    expect(bodiesOf(await source.receive({ WaitTimeSeconds: 20 }))).toEqual(["a"]);
  });

  test("the admin API leaves the dead letters and the deletion to SQS", async () => {
    const { source, dead } = await withDeadLetters("a");
    const { queues } = stage.varve.admin;
    const groupId = `sqs.${source.name}`;
    expect((await stage.run(queues.describe(groupId))).counts).toMatchObject({ deadLettered: 1, deadLetters: 0 });
    await expect(stage.run(queues.redrive(groupId))).rejects.toThrow("StartMessageMoveTask");
    await expect(stage.run(queues.discard(groupId, "all"))).rejects.toThrow("PurgeQueue");
    await expect(stage.run(queues.delete(groupId))).rejects.toThrow("call DeleteQueue");
    expect([bodiesOf(await source.receive()), bodiesOf(await dead.receive())]).toEqual([[], ["a"]]);
  });

  test("another node cancels a task, which keeps to its rate", async () => {
    const { dead, task } = await withDeadLetters("a", "b", "c", "d");
    const other = await newQueue(kind);
    const start = { SourceArn: arnOf(dead.name), DestinationArn: arnOf(other.name), MaxNumberOfMessagesPerSecond: 1 };
    const handle = await dead.call("StartMessageMoveTask", start);
    await expect(dead.call("StartMessageMoveTask", start, 2)).rejects.toThrow("has an active move task");
    await world.runFor(1_500);
    await dead.call("CancelMessageMoveTask", handle, 2);
    await world.runFor(3_000);
    expect(await task()).toMatchObject({ Status: "CANCELLED", ApproximateNumberOfMessagesMoved: 2 });
    expect([bodiesOf(await other.receive()), bodiesOf(await dead.receive())]).toEqual([
      ["a", "b"],
      ["c", "d"],
    ]);
  });
});

describe("a redrive policy", () => {
  const policyOf = (name: string) => JSON.stringify({ deadLetterTargetArn: arnOf(name), maxReceiveCount: 1 });

  test("keeps a message while its dead-letter queue is missing, and warns only that long", async () => {
    const dead = await newQueue();
    const [source, unused] = [
      await newQueue({ RedrivePolicy: policyOf(dead.name) }),
      await newQueue({ RedrivePolicy: policyOf(dead.name) }),
    ];
    await dead.call("DeleteQueue");
    await source.send("a");
    await source.receive({ VisibilityTimeout: 0 });
    for (const queue of [source, unused]) await queue.call("SetQueueAttributes", { Attributes: { RedrivePolicy: "" } });
    await unused.receive();
    await world.runFor(11_000);
    const { admin } = stage.varve;
    const warningOf = ({ name }) => `the dead-letter topic ${dead.name} of queue sqs.${name} does not exist`;
    const { partitions } = await stage.run(admin.queues.describe(`sqs.${source.name}`));
    expect(partitions[0]!.status!.problems).toMatchObject([{ what: expect.stringContaining(warningOf(source)) }]);
    const health = JSON.stringify(await stage.run(admin.describeHealth()));
    expect([health.includes(warningOf(source)), health.includes(warningOf(unused))]).toEqual([true, false]);
    expect(bodiesOf(await (await newQueue({}, dead.name)).receive({ WaitTimeSeconds: 20 }))).toEqual(["a"]);
  });

  test("is rejected if it closes a loop, or makes a chain so long that its end would drop messages", async () => {
    const last = await newQueue();
    let first = last;
    for (let hop = 0; hop < 8; hop += 1) first = await newQueue({ RedrivePolicy: policyOf(first.name) });
    const extend = (name: string) => last.call("SetQueueAttributes", { Attributes: { RedrivePolicy: policyOf(name) } });
    await expect(extend(first.name)).rejects.toThrow("must not form a loop");
    await expect(extend((await newQueue()).name)).rejects.toThrow("at most 8 dead-letter queues");
    await expect(newQueue({ RedrivePolicy: policyOf(first.name) })).rejects.toThrow("at most 8 dead-letter queues");
  });
});
