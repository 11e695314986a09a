// Two publishers share one group of an SNS FIFO topic. It feeds two queues, and a third whose policy denies sending.

import { queueHeaders } from "@varve/model";
import { SqsClient, sqs } from "../../../../packages/gateways/sqs/test/driver.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { listenerOf } from "./raw-clients.ts";
import { arnOf, subscribeRaw } from "./sns-driver.ts";
import { visit } from "./visit.ts";

const Policy = JSON.stringify({
  Statement: [{ Effect: "Deny", Principal: "*", Action: "sqs:SendMessage", Resource: "*" }],
});

export const snsFifo: Workload = {
  name: "sns-fifo",
  guarantee: "both queues have each confirmed message once, in the order of the sequence numbers, and a deny holds",
  config: (host) => listenerOf(sqs, host),
  start: runOf,
};

function runOf(context: RunContext): WorkloadRun {
  const { name, costs } = context;
  const topic = `${name}.fifo`;
  const TopicArn = arnOf("sns", topic);
  const queues = [`${name}-a.fifo`, `${name}-b.fifo`, `${name}-denied.fifo`] as const;
  const denied = queues[2];
  const ledger = new Ledger(context, { expires: true });
  const sequenceNumbers = new Map<string, string>();

  const ofOrder: typeof problem = (what, values) => (costs.mayReorderKeys ? [] : problem(what, values));

  async function publish(client: Client, Message: string): Promise<void> {
    const input = { TopicArn, Message, MessageGroupId: "g", MessageDeduplicationId: Message };
    const attempt = () => onAnyNode(client, (node) => node.callSns("Publish", input));
    // Some failed publishes are repeated, and others stay as the fault has left them.
    const response = await (client.random.chance(0.7) ? attempt().catch(attempt) : attempt());
    sequenceNumbers.set(Message, /<SequenceNumber>(\d+)</.exec(response)![1]!);
  }

  /** A lost message's sequence number can be used again, so only those of kept ones are compared. */
  function checkQueue(values: readonly string[]): string[] {
    const kept = new Set(ledger.kept.map(({ value }) => value));
    const numbers = values.filter((value) => kept.has(value)).map((value) => sequenceNumbers.get(value)!);
    const backwards = numbers.filter((number, at) => at > 0 && number <= numbers[at - 1]!);
    return [...ledger.checkStored(values), ...ofOrder("sequence numbers go backwards", backwards)];
  }

  /** A switch of clusters may leave an unconfirmed message in one queue only, but reorders none. */
  function compare(one: readonly string[], other: readonly string[]): string[] {
    const recent = ledger.entries
      .filter(({ sentMs }) => !costs.hasSwitchedSince(sentMs) && !costs.hasPausedSince(sentMs))
      .map(({ value }) => value);
    const partial = recent.filter((value) => one.includes(value) !== other.includes(value));
    const common = other.filter((value) => one.includes(value));
    const moved = one.filter((value) => other.includes(value)).filter((value, at) => value !== common[at]);
    return [...problem("messages are in one queue only", partial), ...ofOrder("messages differ in their place", moved)];
  }

  return {
    setUp: (client) =>
      onAnyNode(client, async (node) => {
        await node.callSns("CreateTopic", {
          Name: topic,
          "Attributes.entry.1.key": "FifoTopic",
          "Attributes.entry.1.value": "true",
        });
        for (const QueueName of queues) {
          await node.call("CreateQueue", {
            QueueName,
            Attributes: { FifoQueue: "true", ...(QueueName === denied && { Policy }) },
          });
          await subscribeRaw(node, topic, QueueName);
        }
      }),
    async write(client) {
      const direct = { QueueUrl: denied, MessageBody: "direct", MessageGroupId: "g", MessageDeduplicationId: "direct" };
      const publishes = [1, 2].map(() => ledger.write((value) => publish(client, value)));
      await Promise.allSettled([
        ...publishes,
        client.login && onAnyNode(client, (node) => node.call("SendMessage", direct)),
      ]);
      await Promise.all(publishes);
    },
    async check(client) {
      const [one = [], other = [], third = []] = await Promise.all(queues.map((queue) => messagesIn(client, queue)));
      // Without enforced ACLs a policy is only stored.
      const ofPolicy = client.login === undefined ? checkQueue(third) : problem("messages have passed a deny", third);
      return [...checkQueue(one), ...checkQueue(other), ...compare(one, other), ...ofPolicy];
    },
    remove: (client) =>
      onAnyNode(client, async (node) => {
        await node.callSns("DeleteTopic", { TopicArn });
        for (const queue of queues) await node.delete(queue);
      }),
  };
}

function onAnyNode<Result>(client: Client, work: (node: SqsClient) => Promise<Result>): Promise<Result> {
  return visit(client, (tcp) =>
    work(new SqsClient({ ...client.ports, tcp }, client.address("sqs"), client.login?.accessKey)),
  );
}

/** The bodies in a queue's topic, without the records that the queue skips for their job ids. */
async function messagesIn({ varve }: Client, queue: string): Promise<string[]> {
  const byJobId = new Map<string, string>();
  for await (const record of varve.consume(queue, { from: "earliest", until: "end" })) {
    const jobId = String(record.headers.find(({ key }) => key === queueHeaders.jobId)?.value);
    if (!byJobId.has(jobId)) byJobId.set(jobId, record.text()!);
  }
  return [...byJobId.values()];
}
