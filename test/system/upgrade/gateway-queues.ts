// Creates, uses and deletes SQS and AMQP queues on every node, whichever version coordinates or leads them.

import type { CreatedAccessKey } from "@varve/client";
import amqp from "amqplib";
import { expect, onTestFinished } from "vitest";
import { sqsClient } from "../../../packages/gateways/sqs/test/system/sdk.ts";
import { type GatewayAddresses, passwordOf } from "./secured-cluster.ts";

const patiently = { timeout: 60_000, interval: 200 };
/** A queue's name decides its coordinator, so several names reach both versions. */
const queuesPerNode = 3;

export async function useGatewayQueues(nodes: readonly GatewayAddresses[], key: CreatedAccessKey): Promise<void> {
  for (const [node, addresses] of nodes.entries()) {
    const names = Array.from({ length: queuesPerNode }, (_, at) => `node${node + 1}-${at}`);
    await Promise.all(names.flatMap((name) => [useSqs(addresses.sqs, key, name), useAmqp(addresses.amqp, name)]));
  }
}

async function useSqs(address: string, key: CreatedAccessKey, name: string): Promise<void> {
  const sqs = sqsClient(address, { maxAttempts: 5, credentials: { accessKeyId: key.id, secretAccessKey: key.secret } });
  onTestFinished(() => sqs.destroy());
  const Attributes = { FifoQueue: "true", ContentBasedDeduplication: "true", VisibilityTimeout: "20" };
  const { QueueUrl } = await sqs.createQueue({ QueueName: `${name}.fifo`, Attributes });
  await sqs.setQueueAttributes({ QueueUrl, Attributes: { VisibilityTimeout: "40" } });
  await sqs.sendMessage({ QueueUrl, MessageBody: name, MessageGroupId: "one" });
  const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
  expect(Messages).toMatchObject([{ Body: name }]);
  await sqs.deleteMessage({ QueueUrl, ReceiptHandle: Messages[0]!.ReceiptHandle });
  await sqs.deleteQueue({ QueueUrl });
}

async function useAmqp(address: string, name: string): Promise<void> {
  const connection = await amqp.connect(`amqp://admin:${encodeURIComponent(passwordOf("admin"))}@${address}`);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue(`${name}-dead`);
  await channel.assertQueue(name, {
    deadLetterExchange: "",
    deadLetterRoutingKey: `${name}-dead`,
    arguments: { "x-single-active-consumer": true },
  });
  const letters: string[] = [];
  await channel.consume(name, (message) => message && channel.reject(message, false));
  await channel.consume(`${name}-dead`, (letter) => letter && letters.push(String(letter.content)), { noAck: true });
  channel.sendToQueue(name, Buffer.from(name));
  await expect.poll(() => letters, patiently).toContain(name);
  for (const queue of [name, `${name}-dead`]) await channel.deleteQueue(queue);
  await connection.close();
}
