// Three simulated nodes with enforced ACLs, and the calls that SNS scenarios share.

import type { AclOperation } from "@varve/model";
import { afterEach, expect } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

export const queueArn = (name: string) => `arn:aws:sqs:eu-west-1:000000000000:${name}`;
export const textOf = (xml: string, element: string) => new RegExp(`<${element}>(.*?)</`).exec(xml)![1]!;

export const dropped = (cause: string) => [
  { kind: "sns-undelivered", what: expect.stringMatching(`dropped 1 .*${cause}`) },
];
export const redriveTo = (queue: string) => ({
  RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn(queue) }),
});
export const denying = (statement: object) =>
  JSON.stringify({ Statement: [{ Effect: "Deny", Principal: "*", Resource: "*", ...statement }] });

export async function startSnsScene() {
  const stage = await Stage.start(3, { "access.control": "enforce", "gateway.trusted.proxies": ["192.0.2.0/24"] }, [
    "sqs",
  ]);
  const { security } = stage.varve.admin;
  const clients: SqsClient[] = [];
  afterEach(() => {
    for (const client of clients.splice(0)) client.destroy();
  });

  async function userWith(...acls: [operation: AclOperation, topic: string][]) {
    const user = await stage.user("user");
    await stage.grant(
      ...acls.flatMap(([operation, resourceName]) =>
        (["topic", "group"] as const).map((resourceType) => ({
          principal: `User:${user}`,
          operation,
          resourceType,
          resourceName,
        })),
      ),
    );
    const key = await stage.run(security.createAccessKey(user));
    await stage.settle();
    const connect = (node: number, host = "client") => {
      clients.push(new SqsClient(stage.world.node(host).ports, `n${node}:9324`, key));
      return clients.at(-1)!;
    };
    return {
      user,
      connect,
      sns: (action: string, input = {}, node = 1) => stage.run(connect(node).callSns(action, input)),
      sqs: (action: string, input = {}) => stage.run(connect(1).call(action, input)),
    };
  }

  const root = await userWith(["all", "*"]);

  async function newTopic(suffix = "") {
    const Name = stage.name("topic") + suffix;
    const fifo = suffix && { "Attributes.entry.1.key": "FifoTopic", "Attributes.entry.1.value": "true" };
    return { Name, log: `sns.${Name}`, TopicArn: textOf(await root.sns("CreateTopic", { Name, ...fifo }), "TopicArn") };
  }

  async function newQueue(suffix = "", Attributes = {}) {
    const QueueName = stage.name("queue") + suffix;
    await root.sqs("CreateQueue", { QueueName, Attributes: { ...(suffix && { FifoQueue: "true" }), ...Attributes } });
    return QueueName;
  }

  async function subscribe(TopicArn: string, queue: string, attributes = {}, as = root) {
    const entries = Object.entries({ RawMessageDelivery: "true", ...attributes }).flatMap(([key, value], at) => [
      [`Attributes.entry.${at + 1}.key`, key],
      [`Attributes.entry.${at + 1}.value`, value],
    ]);
    const input = { TopicArn, Protocol: "sqs", Endpoint: queueArn(queue), ...Object.fromEntries(entries) };
    return textOf(await as.sns("Subscribe", input, 2), "SubscriptionArn");
  }

  async function bodiesIn(QueueUrl: string): Promise<string[]> {
    const { Messages = [] } = await root.sqs("ReceiveMessage", {
      QueueUrl,
      MaxNumberOfMessages: 10,
      WaitTimeSeconds: 1,
    });
    return Messages.map(({ Body }) => Body);
  }

  async function findingsOn(topic: string) {
    const { findings = [] } = await stage.run(stage.varve.admin.describeHealth());
    return findings.filter(({ resources }) => resources.some(({ name }) => name === topic));
  }

  return { stage, security, root, userWith, newTopic, newQueue, subscribe, bodiesIn, findingsOn };
}
