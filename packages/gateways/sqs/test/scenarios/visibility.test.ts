// Late changes of visibility, messages that a FIFO consumer gives back, and what a purge clears.

import { afterEach, expect, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

const stage = await Stage.start(3, {}, ["sqs"]);
const clients: SqsClient[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy();
});

const bodiesOf = (messages) => messages.map(({ Body }) => Body);

async function newQueue(isFifo: boolean, VisibilityTimeout: string) {
  const QueueUrl = stage.name("queue") + (isFifo ? ".fifo" : "");
  const call = (node: number, action: string, input = {}) => {
    clients.push(new SqsClient(stage.world.node("client").ports, `n${node}:9324`));
    return stage.run(clients.at(-1)!.call(action, { QueueUrl, ...input }));
  };
  const fifo = isFifo && { FifoQueue: "true", ContentBasedDeduplication: "true" };
  await call(1, "CreateQueue", { QueueName: QueueUrl, Attributes: { VisibilityTimeout, ...fifo } });
  return {
    call,
    send: (MessageBody: string) => call(1, "SendMessage", { MessageBody, ...(isFifo && { MessageGroupId: "g" }) }),
    receive: async () => (await call(2, "ReceiveMessage", { MaxNumberOfMessages: 10 })).Messages ?? [],
    change: ({ ReceiptHandle }, VisibilityTimeout: number) =>
      call(3, "ChangeMessageVisibility", { ReceiptHandle, VisibilityTimeout }),
    remove: ({ ReceiptHandle }) => call(3, "DeleteMessage", { ReceiptHandle }),
  };
}

test.each([false, true])(
  "a late heartbeat hides a message that no receive has taken since (FIFO: %s)",
  async (isFifo) => {
    const queue = await newQueue(isFifo, "1");
    await queue.send("a");
    const [message] = await queue.receive();
    await stage.world.runFor(3_000);
    await queue.change(message, 10);
    await stage.world.runFor(9_000);
    expect(await queue.receive()).toEqual([]);
    await stage.world.runFor(1_500);
    expect(bodiesOf(await queue.receive())).toEqual(["a"]);
    await expect(queue.change(message, 10)).rejects.toThrow("MessageNotInflight");
  },
);

test("a FIFO message that is given back is received at once, and those after an invisible one wait", async () => {
  const queue = await newQueue(true, "25");
  for (const body of ["m1", "m2"]) await queue.send(body);
  const [first, second] = await queue.receive();
  await queue.send("m3");
  await queue.change(first, 0);
  const again = await queue.receive();
  expect(bodiesOf(again)).toEqual(["m1"]);
  await queue.remove(again[0]);
  expect(await queue.receive()).toEqual([]);
  await queue.remove(second);
  expect(bodiesOf(await queue.receive())).toEqual(["m3"]);
});

test.each(["waiting", "in flight", "deleted"])(
  "a purge clears the deduplication id of a message that is %s",
  async (state) => {
    const queue = await newQueue(true, "60");
    for (const _purge of [1, 2]) {
      await queue.send("x");
      const [message] = state === "waiting" ? [] : await queue.receive();
      if (state === "deleted") await queue.remove(message);
      await queue.call(3, "PurgeQueue");
    }
    const { MessageId } = await queue.send("x");
    expect(await queue.send("x")).toMatchObject({ MessageId });
    expect(await queue.receive()).toMatchObject([{ MessageId }]);
  },
);

test.each([30, 0])(
  "a FIFO receive with a timeout of %i s fills its batch group by group",
  async (VisibilityTimeout) => {
    const { call } = await newQueue(true, "60");
    for (const MessageBody of ["a1", "b1", "a2", "c1", "a3", "b2"])
      await call(1, "SendMessage", { MessageBody, MessageGroupId: MessageBody[0] });
    const receive = async (input: object) =>
      (await call(2, "ReceiveMessage", { AttributeNames: ["All"], ...input })).Messages;
    expect(bodiesOf(await receive({ MaxNumberOfMessages: 3, VisibilityTimeout }))).toEqual(["a1", "a2", "a3"]);
    const rest = await receive({ MaxNumberOfMessages: 10 });
    expect(rest.map(({ Body, Attributes }) => `${Body} ${Attributes.ApproximateReceiveCount}`)).toEqual([
      ...["b1 1", "b2 1", "c1 1"],
      ...(VisibilityTimeout === 0 ? ["a1 2", "a2 2", "a3 2"] : []),
    ]);
  },
);

test("the rest of a group that did not fit a receive waits for its first message", async () => {
  const queue = await newQueue(true, "60");
  for (const MessageBody of ["a1", "b1", "b2"])
    await queue.call(1, "SendMessage", { MessageBody, MessageGroupId: MessageBody[0] });
  const { Messages } = await queue.call(2, "ReceiveMessage", { MaxNumberOfMessages: 2 });
  expect(bodiesOf(Messages)).toEqual(["a1", "b1"]);
  expect(await queue.receive()).toEqual([]);
  await queue.remove(Messages[1]);
  expect(bodiesOf(await queue.receive())).toEqual(["b2"]);
});
