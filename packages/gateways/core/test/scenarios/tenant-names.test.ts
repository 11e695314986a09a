// Two tenants with rights on their own prefixes use each other's names, through several gateways.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { simulatedHashing, superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { managementClient } from "../../../amqp-management/test/driver.ts";
import { PubSubClient } from "../../../pubsub/test/driver.ts";
import { PulsarClient } from "../../../pulsar/test/driver.ts";
import { SqsClient } from "../../../sqs/test/driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" }, ["sqs", "pubsub", "pulsar", "amqp", "management"]);
const { ports } = stage.world.node("client");
const { admin } = stage.varve;

async function tenant(name: string) {
  await stage.run(admin.security.createUser(name, password));
  const all = { principal: `User:${name}`, operation: "all", patternType: "prefixed" } as const;
  await stage.grant(
    ...["", "sns."].map((start) => ({ ...all, resourceType: "topic" as const, resourceName: start + name })),
    ...["sqs.", "pubsub."].map((start) => ({ ...all, resourceType: "group" as const, resourceName: start + name })),
  );
  const { brokers } = await stage.run(admin.describeCluster());
  const options = { ports: { ...ports, hashing: simulatedHashing }, auth: { ...superUser, username: name, password } };
  return {
    admin: (await stage.run(connect(brokers[0]!.address, { ...options, onWarning() {} }))).admin,
    aws: new SqsClient(ports, "n1:9324", await stage.run(admin.security.createAccessKey(name))),
    pubsub: new PubSubClient(ports.network, "n1:8085", { id: name, secret: password }),
    pulsar: new PulsarClient(ports, "n1:6650", { id: name, secret: password }),
    rabbit: managementClient(stage, 1, name),
  };
}

const [shop, bill] = [await tenant("shop"), await tenant("bill")];
const outcomeOf = (call: Promise<unknown>) =>
  stage.run(
    call.then(
      () => "ok",
      (error: Error) => error.message,
    ),
  );

/** Expects each call to be denied, and in the same words before and after `create`. */
async function expectHidden(calls: Record<string, () => Promise<string>>, create: () => Promise<unknown>) {
  const outcomes = async () => {
    const all: Record<string, string> = {};
    for (const [name, call] of Object.entries(calls)) all[name] = await call();
    return all;
  };
  const whileMissing = await outcomes();
  await create();
  expect(await outcomes()).toEqual(whileMissing);
  expect(Object.entries(whileMissing).filter(([, text]) => !text.includes("User:shop lacks"))).toEqual([]);
}

test.each([
  { "pulsar.topic.name": "persistent://bill/prod/invoices" },
  { "pulsar.topic.name": "bill/prod/a:b" },
  { "pulsar.topic.name": "bill-ledger" },
  { "pulsar.namespace": "bill/prod" },
])("a topic cannot take another tenant's Pulsar name with %o", async (config) => {
  const name = stage.name("shop.mine");
  const denial = /lacks the create permission on topic .?bill/;
  expect(await outcomeOf(shop.admin.createTopic({ name, config }))).toMatch(denial);
  await stage.run(shop.admin.createTopic({ name, config: { "pulsar.topic.name": `shop/eu/${name}` } }));
  expect(await outcomeOf(shop.admin.alterConfigs(name, { set: config }))).toMatch(denial);
});

test("the right to create any topic does not let a user read another's Pulsar name", async () => {
  const maker = await tenant("maker");
  await stage.grant({ principal: "User:maker", operation: "create", resourceType: "topic", resourceName: "*" });
  const config = { "pulsar.topic.name": "bill/prod/refunds" };
  expect(await outcomeOf(maker.admin.createTopic({ name: "maker.mine", config }))).toContain("lacks the read");
  expect(await outcomeOf(maker.admin.createTopic({ name: "bill.refunds", config }))).toBe("ok");
});

test("a stored alias across tenants stays, and health names it with its grant", async () => {
  const config = { "pulsar.topic.name": "persistent://bill/prod/old" };
  await stage.run(admin.createTopic({ name: "shop.old", config }));
  expect(await outcomeOf(shop.admin.alterConfigs("shop.old", { set: { ...config, "retention.ms": 1e6 } }))).toBe("ok");
  const { findings = [] } = await stage.run(admin.describeHealth());
  expect(findings.filter(({ kind }) => kind === "shared-name")).toMatchObject([
    { severity: "warning", what: expect.stringMatching(/shop\.old.*bill\/prod\/old.*User:shop/) },
  ]);
});

test("adopting a topic needs create on it", async () => {
  await stage.run(bill.aws.create("bill-ledger"));
  await stage.grant({
    principal: "User:shop",
    operation: "describe",
    resourceType: "topic",
    resourceName: "bill-ledger",
  });
  const topic = { name: "projects/bill/topics/bill-ledger" };
  expect(await outcomeOf(shop.pubsub.call("CreateTopic", topic))).toContain("lacks the create");
  expect(await outcomeOf(bill.pubsub.call("CreateTopic", topic))).toBe("ok");
});

test("a grant that covers only a name's hashed topic does not let a user take the name", async () => {
  const neighbor = await tenant("stock-");
  await stage.run(admin.createTopic({ name: "stock", config: { "cleanup.policy": "compact" } }));
  const topic = { name: "projects/any/topics/stock" };
  expect(await outcomeOf(neighbor.pubsub.call("CreateTopic", topic))).toContain("lacks the create");
  expect((await neighbor.rabbit("PUT /queues/%2F/stock")).status).toBe(401);
});

test.each(["delete", "compact"])(
  "SQS denies alike whether a queue exists, beside a topic with the policy %s",
  (policy) => {
    const name = `bill-${policy}`;
    const SourceArn = `arn:aws:sqs:eu-west-1:000000000000:${name}`;
    const inputs = {
      CreateQueue: { QueueName: name },
      GetQueueUrl: { QueueName: name },
      GetQueueAttributes: {},
      SetQueueAttributes: { Attributes: { DelaySeconds: "1" } },
      SendMessage: { MessageBody: "a" },
      ReceiveMessage: {},
      DeleteMessage: { ReceiptHandle: "a" },
      PurgeQueue: {},
      TagQueue: { Tags: { a: "b" } },
      RemovePermission: { Label: "a" },
      ListDeadLetterSourceQueues: {},
      StartMessageMoveTask: { SourceArn },
      DeleteQueue: {},
    };
    const calls = Object.entries(inputs).map(([action, input]) => [
      action,
      () => outcomeOf(shop.aws.call(action, { QueueUrl: name, ...input })),
    ]);
    return expectHidden(Object.fromEntries(calls), async () => {
      await stage.run(admin.createTopic({ name, config: { "cleanup.policy": policy } }));
      await stage.run(bill.aws.create(name));
    });
  },
);

test("SNS denies alike whether a topic exists", () => {
  const TopicArn = "arn:aws:sns:eu-west-1:000000000000:bill-news";
  const inputs = {
    CreateTopic: { Name: "bill-news" },
    GetTopicAttributes: { TopicArn },
    SetTopicAttributes: { TopicArn, AttributeName: "DisplayName", AttributeValue: "a" },
    Publish: { TopicArn, Message: "a" },
    Subscribe: { TopicArn, Protocol: "sqs", Endpoint: "arn:aws:sqs:eu-west-1:000000000000:shop-in" },
    Unsubscribe: { SubscriptionArn: `${TopicArn}:00000000-0000-0000-0000-000000000000` },
    ListSubscriptionsByTopic: { TopicArn },
    ListTagsForResource: { ResourceArn: TopicArn },
    UntagResource: { ResourceArn: TopicArn, "TagKeys.member.1": "a" },
    DeleteTopic: { TopicArn },
  };
  const calls = Object.entries(inputs).map(([action, input]) => [
    action,
    () => outcomeOf(shop.aws.callSns(action, input)),
  ]);
  return expectHidden(Object.fromEntries(calls), () => stage.run(bill.aws.callSns("CreateTopic", inputs.CreateTopic)));
});

test("Pub/Sub denies alike whether a topic or a subscription exists", async () => {
  const [topic, subscription] = ["projects/bill/topics/bill-events", "projects/bill/subscriptions/audit"];
  await stage.run(shop.pubsub.call("CreateTopic", { name: "projects/shop/topics/shop-events" }));
  const inputs = {
    CreateTopic: { name: topic },
    GetTopic: { topic },
    Publish: { topic, messages: [{ data: new Uint8Array(1) }] },
    DeleteTopic: { topic },
    CreateSubscription: { name: subscription, topic: "projects/shop/topics/shop-events" },
    GetSubscription: { subscription },
    Pull: { subscription, maxMessages: 1 },
    DetachSubscription: { subscription },
    DeleteSubscription: { subscription },
  };
  const calls = Object.entries(inputs).map(([method, input]) => [
    method,
    () => outcomeOf(shop.pubsub.call(method, input)),
  ]);
  await expectHidden(Object.fromEntries(calls), async () => {
    await stage.run(bill.pubsub.call("CreateTopic", { name: topic }));
    await stage.run(bill.pubsub.call("CreateSubscription", { name: subscription, topic }));
  });
});

test.each(["orders", "a:b"])("Pulsar's denial does not show the topic that the name %s has", (local) => {
  const name = `persistent://bill/prod/${local}`;
  const calls = {
    produce: () => outcomeOf(shop.pulsar.producer(name)),
    consume: () => outcomeOf(shop.pulsar.consumer(name, 1)),
  };
  const topic = { name: stage.name("bill.chosen"), config: { "pulsar.topic.name": name } };
  return expectHidden(calls, () => stage.run(bill.admin.createTopic(topic)));
});

test("AMQP denies alike whether a virtual host, a queue or an exchange exists", () => {
  const lines = ["PUT /vhosts/bill", "PUT /queues/bill/q", "PUT /queues/%2F/bill-q", "PUT /exchanges/%2F/bill-x"];
  const bodyOf = (line: string) => (line.includes("exchanges") ? { type: "fanout" } : "");
  const calls = [...lines, "DELETE /queues/%2F/bill-q/contents"].map((line) => [
    line,
    async () => JSON.stringify((await shop.rabbit(line, bodyOf(line))).json),
  ]);
  return expectHidden(Object.fromEntries(calls), async () => {
    for (const line of lines) expect((await bill.rabbit(line, bodyOf(line))).status).toBe(201);
  });
});

test("a tenant still learns that a name of its own is missing", async () => {
  expect(await outcomeOf(shop.aws.call("GetQueueUrl", { QueueName: "shop-none" }))).toContain("QueueDoesNotExist");
  expect((await shop.rabbit("PUT /queues/shop/q")).status).toBe(404);
});
