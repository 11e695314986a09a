// AWS's SDK fans out through SNS to SQS on three real nodes, also while one is killed.

import { setTimeout } from "node:timers/promises";
import { SNS } from "@aws-sdk/client-sns";
import type { Message } from "@aws-sdk/client-sqs";
import { afterAll, expect, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { awsConfig, sqsClient } from "./sdk.ts";

const cluster = await startProtocolCluster({ enable: ["sqs"] });
const addresses = cluster.protocolAddresses.sqs;
const topicClients = addresses.map((address) => new SNS(awsConfig(address)));
const queueClients = addresses.map((address) => sqsClient(address, { maxAttempts: 5 }));
const [sns, otherSns] = topicClients as [SNS, SNS];
afterAll(async () => {
  for (const client of [...topicClients, ...queueClients]) client.destroy();
  await cluster.stop();
});

async function subscribeQueue(TopicArn: string | undefined, QueueName: string, Attributes: Record<string, string>) {
  const sqs = queueClients[2]!;
  const { QueueUrl } = await sqs.createQueue({
    QueueName,
    Attributes: { FifoQueue: `${QueueName.endsWith(".fifo")}` },
  });
  const Endpoint = (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["QueueArn"] })).Attributes!.QueueArn;
  return { QueueUrl, ...(await otherSns.subscribe({ TopicArn, Protocol: "sqs", Endpoint, Attributes })) };
}

/** Receives and deletes until it has `count` messages, and then whatever else is ready. */
async function drain({ QueueUrl }: { QueueUrl?: string }, count: number, sqs = queueClients[0]!): Promise<Message[]> {
  const all: Message[] = [];
  for (;;) {
    const input = { QueueUrl, MaxNumberOfMessages: 10, MessageAttributeNames: ["All"] };
    const { Messages = [] } = await sqs.receiveMessage({ ...input, WaitTimeSeconds: all.length < count ? 20 : 0 });
    if (Messages.length === 0) return all;
    all.push(...Messages);
    const Entries = Messages.map(({ ReceiptHandle }, at) => ({ Id: String(at), ReceiptHandle }));
    await sqs.deleteMessageBatch({ QueueUrl, Entries });
  }
}

test("one queue gets every message in an envelope, and another the raw ones that its filter selects", async () => {
  const Tags = [{ Key: "team", Value: "shop" }];
  const { TopicArn } = await sns.createTopic({ Name: "orders", Tags });
  const all = await subscribeQueue(TopicArn, "orders", {});
  const FilterPolicy = JSON.stringify({ total: [{ numeric: [">", 100] }] });
  const large = await subscribeQueue(TopicArn, "large", { RawMessageDelivery: "true", FilterPolicy });
  const total = (StringValue: string) => ({ total: { DataType: "Number", StringValue } });
  const { MessageId } = await sns.publish({
    TopicArn,
    Subject: "new",
    Message: "<tea>",
    MessageAttributes: total("5"),
  });
  const PublishBatchRequestEntries = [
    { Id: "a", Message: "pot", MessageAttributes: total("500") },
    { Id: "b", Message: JSON.stringify({ default: "other", sqs: "cup" }), MessageStructure: "json" },
  ];
  const batch = await sns.publishBatch({ TopicArn, PublishBatchRequestEntries });
  expect(batch).toMatchObject({ Successful: [{ Id: "a" }, { Id: "b" }], Failed: [] });

  const first = { MessageId, TopicArn, Subject: "new", MessageAttributes: { total: { Type: "Number", Value: "5" } } };
  expect((await drain(all, 3)).map(({ Body }) => JSON.parse(Body!))).toMatchObject([
    { Type: "Notification", Message: "<tea>", ...first },
    { Message: "pot" },
    { Message: "cup" },
  ]);
  expect(await drain(large, 1)).toMatchObject([{ Body: "pot", MessageAttributes: total("500") }]);

  const { SubscriptionArn } = large;
  expect((await sns.getSubscriptionAttributes({ SubscriptionArn })).Attributes).toMatchObject({ FilterPolicy });
  await sns.unsubscribe({ SubscriptionArn });
  expect((await otherSns.listSubscriptionsByTopic({ TopicArn })).Subscriptions).toMatchObject([
    { SubscriptionArn: all.SubscriptionArn, Protocol: "sqs" },
  ]);
  expect(await sns.listTagsForResource({ ResourceArn: TopicArn })).toMatchObject({ Tags });
  await sns.deleteTopic({ TopicArn });
  await expect(sns.getTopicAttributes({ TopicArn })).rejects.toMatchObject({ name: "NotFoundException" });
});

test("two FIFO queues get each message once and in order, although a node is killed", { timeout: 90_000 }, async () => {
  const Attributes = { FifoTopic: "true", ContentBasedDeduplication: "true" };
  const { TopicArn } = await sns.createTopic({ Name: "events.fifo", Attributes });
  const raw = { RawMessageDelivery: "true" };
  const queues = [await subscribeQueue(TopicArn, "a.fifo", raw), await subscribeQueue(TopicArn, "b.fifo", raw)];
  const victim = (await cluster.varve.admin.describeTopic("a.fifo")).partitions[0]!.leader!;
  const bodies = Array.from({ length: 30 }, (_, at) => `event ${at}`);
  // As behind a load balancer, the publisher moves on to the next node after an error.
  let node = victim - 1;
  const publish = async (Message: string): Promise<void> => {
    for (let attempt = 1; ; attempt += 1, node += 1) {
      try {
        return void (await topicClients[node % 3]!.publish({ TopicArn, Message, MessageGroupId: "all" }));
      } catch (error) {
        if (attempt === 50) throw error;
        await setTimeout(200);
      }
    }
  };
  for (const [at, body] of bodies.entries())
    await Promise.all([publish(body), at === 10 && setTimeout(5).then(() => cluster.kill(victim))]);
  for (const queue of queues)
    expect((await drain(queue, bodies.length, queueClients[victim % 3])).map(({ Body }) => Body)).toEqual(bodies);
});
