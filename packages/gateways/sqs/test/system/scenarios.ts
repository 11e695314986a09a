// What AWS's SDK and sqs-consumer observe of an SQS server. Each scenario spreads its calls over three
// clients, and returns what it saw. They run against Varve and against ElasticMQ.

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { Message, SendMessageCommandInput, SQS } from "@aws-sdk/client-sqs";
import { Consumer } from "sqs-consumer";

export interface Scenario {
  /** @param name is for its queues, and starts no other scenario's. */
  run(clients: readonly [SQS, SQS, SQS], name: string): Promise<unknown>;
  readonly expected: unknown;
}

const fifo = { FifoQueue: "true" };
const all = { MessageSystemAttributeNames: ["All" as const], MessageAttributeNames: ["All"] };
const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at));
const bodiesOf = (messages: readonly Message[]) => messages.map(({ Body }) => Body);
const arnOf = (name: string) => `arn:aws:sqs:us-east-1:000000000000:${name}`;

/** For each call, "ok" or the name of its error. */
async function outcomes(calls: Record<string, () => Promise<unknown>>): Promise<Record<string, string>> {
  const results: Record<string, string> = {};
  for (const [name, call] of Object.entries(calls))
    results[name] = await call().then(
      () => "ok",
      (error) => error.name,
    );
  return results;
}

async function create(sqs: SQS, QueueName: string, Attributes = {}): Promise<{ QueueUrl: string }> {
  return { QueueUrl: (await sqs.createQueue({ QueueName, Attributes })).QueueUrl! };
}

async function receive(sqs: SQS, queue: { QueueUrl: string }, options = {}): Promise<Message[]> {
  const input = { ...queue, ...all, MaxNumberOfMessages: 10, WaitTimeSeconds: 10, ...options };
  return (await sqs.receiveMessage(input)).Messages ?? [];
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  "a message keeps its body and attributes": {
    async run([one, two, three], name) {
      const queue = await create(one, name);
      const polling = receive(two, queue);
      const sent = await one.sendMessage({
        ...queue,
        MessageBody: "grüße <&>\r\n😀",
        MessageAttributes: {
          text: { DataType: "String.label", StringValue: "ä" },
          Count: { DataType: "Number", StringValue: "-1.5" },
          bytes: { DataType: "Binary", BinaryValue: Uint8Array.of(0, 255) },
        },
        MessageSystemAttributes: { AWSTraceHeader: { DataType: "String", StringValue: "Root=1-a-b" } },
      });
      const [message] = await polling;
      await three.deleteMessage({ ...queue, ReceiptHandle: message!.ReceiptHandle });
      return {
        body: message!.Body,
        isSame: message!.MessageId === sent.MessageId,
        digests: [sent.MD5OfMessageAttributes, message!.MD5OfMessageAttributes],
        types: Object.fromEntries(Object.entries(message!.MessageAttributes!).map(([key, it]) => [key, it.DataType])),
        bytes: [...message!.MessageAttributes!.bytes!.BinaryValue!],
        system: Object.keys(message!.Attributes!).sort(),
      };
    },
    expected: {
      body: "grüße <&>\r\n😀",
      isSame: true,
      digests: ["c1284591919d332292567db4336b9a1d", "c1284591919d332292567db4336b9a1d"],
      types: { text: "String.label", Count: "Number", bytes: "Binary" },
      bytes: [0, 255],
      system: [
        "AWSTraceHeader",
        "ApproximateFirstReceiveTimestamp",
        "ApproximateReceiveCount",
        "SenderId",
        "SentTimestamp",
      ],
    },
  },

  "a receive returns the attributes that it names": {
    async run([one, two], name) {
      const queue = await create(one, name, { VisibilityTimeout: "0" });
      const value = { DataType: "String", StringValue: "v" };
      await one.sendMessage({
        ...queue,
        MessageBody: "a",
        MessageAttributes: { "a.b": value, "a.c": value, d: value },
      });
      const seen = [];
      for (const MessageAttributeNames of [[], ["d"], ["a.*"], [".*"]]) {
        const [message] = await receive(two, queue, { MessageAttributeNames, MaxNumberOfMessages: 1 });
        seen.push([
          Object.keys(message!.MessageAttributes ?? {})
            .sort()
            .join(),
          "MD5OfMessageAttributes" in message!,
        ]);
      }
      return seen;
    },
    expected: [
      ["", false],
      ["d", true],
      ["a.b,a.c", true],
      ["a.b,a.c,d", true],
    ],
  },

  "batches succeed and fail by entry": {
    async run([one, two, three], name) {
      const queue = await create(one, name);
      const Entries = ["good", "bad\0"].map((MessageBody, at) => ({ Id: `${at}`, MessageBody }));
      const sent = await one.sendMessageBatch({ ...queue, Entries });
      const handlesOf = ([message]: Message[]) => [
        { Id: "0", ReceiptHandle: message!.ReceiptHandle, VisibilityTimeout: 0 },
        { Id: "1", ReceiptHandle: "nonsense", VisibilityTimeout: 5 },
      ];
      const changed = await three.changeMessageVisibilityBatch({
        ...queue,
        Entries: handlesOf(await receive(two, queue)),
      });
      const deleted = await one.deleteMessageBatch({ ...queue, Entries: handlesOf(await receive(two, queue)) });
      return [sent, changed, deleted].map(({ Successful, Failed }) => [Successful?.[0]?.Id, Failed?.[0]?.Code]);
    },
    expected: [
      ["0", "InvalidMessageContents"],
      ["0", "ReceiptHandleIsInvalid"],
      ["0", "ReceiptHandleIsInvalid"],
    ],
  },

  "queues are listed in pages, tagged, changed and deleted": {
    async run([one, two, three], name) {
      const { QueueUrl } = await one.createQueue({ QueueName: `${name}a`, tags: { team: "a", old: "x" } });
      for (const suffix of "bc") await create(one, name + suffix);
      await two.tagQueue({ QueueUrl, Tags: { team: "b" } });
      await two.untagQueue({ QueueUrl, TagKeys: ["old"] });
      await two.setQueueAttributes({ QueueUrl, Attributes: { VisibilityTimeout: "7" } });
      const first = await three.listQueues({ QueueNamePrefix: name, MaxResults: 2 });
      const second = await one.listQueues({ QueueNamePrefix: name, MaxResults: 2, NextToken: first.NextToken });
      const { Attributes } = await three.getQueueAttributes({ QueueUrl, AttributeNames: ["All"] });
      const { Tags } = await three.listQueueTags({ QueueUrl });
      await one.deleteQueue({ QueueUrl });
      return {
        pages: [first, second].map(({ QueueUrls }) => QueueUrls!.length),
        Tags,
        attributes: [
          Attributes!.VisibilityTimeout,
          Attributes!.MessageRetentionPeriod,
          Attributes!.QueueArn === arnOf(`${name}a`),
        ],
        ...(await outcomes({ deleted: () => two.getQueueUrl({ QueueName: `${name}a` }) })),
      };
    },
    expected: { pages: [2, 1], Tags: { team: "b" }, attributes: ["7", "345600", true], deleted: "QueueDoesNotExist" },
  },

  "bad queue requests get their errors": {
    async run([one, two], name) {
      const queue = await create(one, name, { DelaySeconds: "1" });
      const redriveTo = (target: string) => ({
        RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arnOf(target), maxReceiveCount: 1 }),
      });
      await create(one, `${name}closed`, { RedriveAllowPolicy: '{"redrivePermission":"denyAll"}' }).catch(() => {});
      return outcomes({
        repeated: () => create(two, name, { DelaySeconds: "1" }),
        different: () => create(two, name, { DelaySeconds: "2" }),
        name: () => create(two, "a b"),
        suffix: () => create(two, `${name}a`, fifo),
        flag: () => create(two, `${name}b.fifo`),
        attribute: () => create(two, `${name}c`, { Color: "red" }),
        range: () => create(two, `${name}d`, { VisibilityTimeout: "43201" }),
        fifoOnly: () => create(two, `${name}e`, { ContentBasedDeduplication: "true" }),
        noTarget: () => create(two, `${name}f`, redriveTo("absent")),
        targetType: () => create(two, `${name}g.fifo`, { ...fifo, ...redriveTo(name) }),
        targetDenies: () => create(two, `${name}h`, redriveTo(`${name}closed`)),
        permission: () => two.addPermission({ ...queue, Label: "a", AWSAccountIds: ["111122223333"], Actions: ["*"] }),
      });
    },
    expected: {
      repeated: "ok",
      different: "QueueNameExists",
      name: "InvalidParameterValue",
      suffix: "InvalidParameterValue",
      flag: "InvalidParameterValue",
      attribute: "InvalidAttributeName",
      range: "InvalidAttributeValue",
      fifoOnly: "InvalidAttributeName",
      noTarget: "InvalidParameterValue",
      targetType: "InvalidParameterValue",
      targetDenies: "InvalidParameterValue",
      permission: "ok",
    },
  },

  "bad messages get their errors": {
    async run([one, two], name) {
      const [queue, ordered] = [await create(one, name), await create(one, `${name}.fifo`, fifo)];
      const send = (input: Partial<SendMessageCommandInput>) => () =>
        two.sendMessage({ ...queue, MessageBody: "a", ...input });
      const batch =
        (ids: string[], MessageBody = "a") =>
        () =>
          two.sendMessageBatch({ ...queue, Entries: ids.map((Id) => ({ Id, MessageBody })) });
      const attribute = (key: string, DataType: string) =>
        send({ MessageAttributes: { [key]: { DataType, StringValue: "x" } } });
      return outcomes({
        largest: send({ MessageBody: "\n".repeat(1_048_576) }),
        larger: send({ MessageBody: "x".repeat(1_048_577) }),
        empty: send({ MessageBody: "" }),
        character: send({ MessageBody: "\uffff" }),
        delay: send({ DelaySeconds: 901 }),
        number: attribute("a", "Number"),
        type: attribute("a", "Text"),
        reserved: attribute("AWS.a", "String"),
        control: attribute("varve.deliver.at", "String"),
        standardGroup: send({ MessageGroupId: "a" }),
        noGroup: send({ ...ordered, MessageDeduplicationId: "a" }),
        noId: send({ ...ordered, MessageGroupId: "a" }),
        noEntries: batch([]),
        eleven: batch(numbers(11)),
        sameIds: batch(["a", "a"]),
        badId: batch(["a b"]),
        longBatch: batch(["a", "b"], "x".repeat(600_000)),
        limit: () => receive(two, queue, { MaxNumberOfMessages: 11 }),
        wait: () => receive(two, queue, { WaitTimeSeconds: 21 }),
        noQueue: send({ QueueUrl: `${queue.QueueUrl}absent` }),
      });
    },
    expected: {
      largest: "ok",
      larger: "InvalidParameterValue",
      empty: "MissingParameter",
      character: "InvalidMessageContents",
      delay: "InvalidParameterValue",
      number: "InvalidParameterValue",
      type: "InvalidParameterValue",
      reserved: "InvalidParameterValue",
      control: "InvalidParameterValue",
      standardGroup: "ok",
      noGroup: "MissingParameter",
      noId: "InvalidParameterValue",
      noEntries: "EmptyBatchRequest",
      eleven: "TooManyEntriesInBatchRequest",
      sameIds: "BatchEntryIdsNotDistinct",
      badId: "InvalidBatchEntryId",
      longBatch: "BatchRequestTooLong",
      limit: "InvalidParameterValue",
      wait: "InvalidParameterValue",
      noQueue: "QueueDoesNotExist",
    },
  },

  "a FIFO queue keeps its order, and deduplicates past a deletion": {
    async run([one, two, three], name) {
      const queue = await create(one, `${name}.fifo`, { ...fifo, ContentBasedDeduplication: "true" });
      const send = (sqs: SQS, MessageBody: string) => sqs.sendMessage({ ...queue, MessageBody, MessageGroupId: "g" });
      const original = await send(one, "a");
      for (const body of "bac") await send(two, body);
      const first = await receive(three, queue, { MaxNumberOfMessages: 2 });
      const blocked = await receive(one, queue, { WaitTimeSeconds: 0 });
      for (const { ReceiptHandle } of first) await two.deleteMessage({ ...queue, ReceiptHandle });
      const duplicate = await send(three, "a");
      return {
        received: [first, blocked, await receive(one, queue)].map(bodiesOf),
        sameId: duplicate.MessageId === original.MessageId,
        sameNumber: first[0]!.Attributes!.SequenceNumber === duplicate.SequenceNumber,
      };
    },
    expected: { received: [["a", "b"], [], ["c"]], sameId: true, sameNumber: true },
  },

  "a message that keeps failing goes to the dead-letter queue, and back": {
    async run([one, two, three], name) {
      const dead = await create(one, `${name}dead`);
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arnOf(`${name}dead`), maxReceiveCount: 2 });
      const queue = await create(one, name, { RedrivePolicy });
      const sent = await one.sendMessage({ ...queue, MessageBody: "a" });
      const counts = [];
      for (const WaitTimeSeconds of [10, 10, 0]) {
        for (const { ReceiptHandle, Attributes } of await receive(two, queue, { WaitTimeSeconds })) {
          counts.push(Attributes!.ApproximateReceiveCount);
          await three.changeMessageVisibility({ ...queue, ReceiptHandle, VisibilityTimeout: 0 });
        }
      }
      const [letter] = await receive(three, dead, { VisibilityTimeout: 0, MaxNumberOfMessages: 1 });
      const sources = (await two.listDeadLetterSourceQueues(dead)).queueUrls!.map((url) => url.endsWith(`/${name}`));
      await one.startMessageMoveTask({ SourceArn: arnOf(`${name}dead`) });
      return {
        counts,
        sameId: letter!.MessageId === sent.MessageId,
        sources,
        back: bodiesOf(await receive(two, queue)),
      };
    },
    expected: { counts: ["1", "2"], sameId: true, sources: [true], back: ["a"] },
  },

  "sqs-consumer retries a failure, extends a slow message and empties the queue": {
    async run([one, two, three], name) {
      const queue = await create(one, name);
      await one.sendMessageBatch({ ...queue, Entries: numbers(10).map((Id) => ({ Id, MessageBody: Id })) });
      const handled: string[] = [];
      const consumer = Consumer.create({
        sqs: two,
        queueUrl: queue.QueueUrl,
        batchSize: 4,
        visibilityTimeout: 30,
        heartbeatInterval: 1,
        terminateVisibilityTimeout: true,
        async handleMessage(message) {
          const isFirst = !handled.includes(message.Body!);
          handled.push(message.Body!);
          if (message.Body === "3" && isFirst) throw new Error("try again");
          if (message.Body === "5") await sleep(1_200);
          return message;
        },
      });
      // A heartbeat fails if the message's deletion overtakes it.
      consumer.on("error", () => {});
      const done = Promise.withResolvers<void>();
      let processed = 0;
      consumer.on("message_processed", () => ++processed === 10 && done.resolve());
      consumer.start();
      await done.promise;
      const stopped = once(consumer, "stopped");
      consumer.stop({ abort: true });
      await stopped;
      const { Attributes } = await three.getQueueAttributes({ ...queue, AttributeNames: ["All"] });
      const left = [Attributes!.ApproximateNumberOfMessages, Attributes!.ApproximateNumberOfMessagesNotVisible];
      return { handled: handled.sort().join(""), left };
    },
    expected: { handled: "01233456789", left: ["0", "0"] },
  },
};
