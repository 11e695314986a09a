// AWS's SDK sends to and receives from a FIFO queue while nodes and consumers are killed.

import { expect, test } from "vitest";
import {
  messageCount,
  queueKillsMsMax,
  runQueueServiceKills,
} from "../../../../../test/support/protocols/queue-service-kills.ts";
import { sqsClient } from "./sdk.ts";

const QueueName = "orders.fifo";
const QueueUrl = `http://127.0.0.1/000000000000/${QueueName}`;

test(`${messageCount} messages are delivered in order and stored once`, { timeout: queueKillsMsMax }, () =>
  runQueueServiceKills({
    protocol: "sqs",
    isDeduplicated: true,
    async create({ protocolAddresses }) {
      const sqs = sqsClient(protocolAddresses.sqs[0]!);
      await sqs.createQueue({ QueueName, Attributes: { FifoQueue: "true", VisibilityTimeout: "2" } });
      sqs.destroy();
      return QueueName;
    },
    producer(address) {
      const sqs = sqsClient(address);
      return {
        async send(MessageGroupId, bodies) {
          const Entries = bodies.map((MessageBody, at) => ({
            Id: String(at),
            MessageBody,
            MessageGroupId,
            MessageDeduplicationId: MessageBody.replace(" ", "-"),
          }));
          expect((await sqs.sendMessageBatch({ QueueUrl, Entries })).Failed).toEqual([]);
        },
        kill: () => sqs.destroy(),
      };
    },
    consumer(address) {
      const sqs = sqsClient(address);
      return {
        async receive() {
          const input = { QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 1 };
          const { Messages = [] } = await sqs.receiveMessage({ ...input, MessageSystemAttributeNames: ["All"] });
          return Messages.map(({ Body, Attributes, ReceiptHandle }) => ({
            body: Body!,
            copyId: Attributes!.SequenceNumber!,
            ReceiptHandle,
          }));
        },
        async ack(deliveries) {
          const Entries = deliveries.map(({ ReceiptHandle }, at) => ({ Id: String(at), ReceiptHandle }));
          const { Successful = [] } = await sqs.deleteMessageBatch({ QueueUrl, Entries });
          return Entries.map(({ Id }) => Successful.some((entry) => entry.Id === Id));
        },
        kill: () => sqs.destroy(),
      };
    },
  }),
);
