// Three simulated nodes with SQS, and queues that are called through any of them.

import { afterEach } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

export const arnOf = (name: string) => `arn:aws:sqs:us-east-1:000000000000:${name}`;
export const bodiesOf = (messages) => messages.map(({ Body }) => Body);
export const fifo = { FifoQueue: "true" };
export const inGroup = (MessageDeduplicationId: string, MessageGroupId = "group") => ({
  MessageGroupId,
  MessageDeduplicationId,
});

export async function startScene() {
  const stage = await Stage.start(3, {}, ["sqs"]);
  const { world } = stage;
  const clients: SqsClient[] = [];
  afterEach(() => {
    for (const client of clients.splice(0)) client.destroy();
  });

  function connect(node: number): SqsClient {
    const client = new SqsClient(world.node("client").ports, `n${node}:9324`);
    clients.push(client);
    return client;
  }

  async function newQueue(attributes: Record<string, string> = {}, name = stage.name("queue")) {
    if (attributes.FifoQueue && !name.endsWith(".fifo")) name += ".fifo";
    await stage.run(connect(1).call("CreateQueue", { QueueName: name, Attributes: attributes }));
    const begin = (action: string, input = {}, node = 1) => connect(node).call(action, { QueueUrl: name, ...input });
    const call = (action: string, input = {}, node = 1) => stage.run(begin(action, input, node));
    return {
      name,
      begin,
      call,
      send: (MessageBody: string, input = {}, node = 1) => call("SendMessage", { MessageBody, ...input }, node),
      async receive(input = {}, node = 2) {
        const all = { MaxNumberOfMessages: 10, AttributeNames: ["All"], MessageAttributeNames: ["All"], ...input };
        return (await call("ReceiveMessage", all, node)).Messages ?? [];
      },
      remove: ({ ReceiptHandle }, node = 3) => call("DeleteMessage", { ReceiptHandle }, node),
      leader: async () => (await stage.run(stage.varve.admin.describeTopic(name))).partitions[0]!.leader!,
    };
  }

  return { stage, world, connect, newQueue };
}
