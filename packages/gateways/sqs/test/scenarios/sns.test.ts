// SNS under access control and through faults, on simulated nodes.

import { entryNameOf, homeTopicOf } from "@varve/gateway";
import { expect, test } from "vitest";
import { denying, dropped, queueArn, redriveTo, startSnsScene, textOf } from "./sns-scene.ts";

const { stage, security, root, userWith, newTopic, newQueue, subscribe, bodiesIn, findingsOn } = await startSnsScene();

test("a publisher needs only the topic, and a subscriber the topic and the queue for as long as it lasts", async () => {
  const [{ TopicArn, Name, log }, queue] = [await newTopic(), await newQueue()];
  const publisher = await userWith(["write", log]);
  const reader = await userWith(["read", log]);
  const subscriber = await userWith(["read", log], ["write", queue]);
  for (const user of [publisher, reader])
    await expect(subscribe(TopicArn, queue, {}, user)).rejects.toThrow("AuthorizationError");
  const SubscriptionArn = await subscribe(TopicArn, queue, {}, subscriber);
  for (const [action, input] of Object.entries({
    Publish: { TopicArn, Message: "denied" },
    Unsubscribe: { SubscriptionArn },
    DeleteTopic: { TopicArn },
    SetTopicAttributes: { TopicArn, AttributeName: "DisplayName", AttributeValue: "mine" },
    CreateTopic: { Name: "another" },
  }))
    await expect(reader.sns(action, input)).rejects.toThrow("AuthorizationError");
  const stranger = await userWith(["read", "other"]);
  for (const action of ["ListTopics", "ListSubscriptions"]) {
    expect(await reader.sns(action)).toContain(Name);
    expect(await stranger.sns(action)).not.toContain(Name);
  }

  await publisher.sns("Publish", { TopicArn, Message: "permitted" }, 3);
  await stage.run(security.deleteUser(subscriber.user));
  await stage.settle();
  await publisher.sns("Publish", { TopicArn, Message: "without the login" }, 3);
  await stage.run(security.deleteAcls({ principal: `User:${subscriber.user}` }));
  await stage.settle();
  await publisher.sns("Publish", { TopicArn, Message: "revoked" }, 3);
  expect(await findingsOn(log)).toMatchObject(dropped("may not read"));
  await subscribe(TopicArn, queue);
  await publisher.sns("Publish", { TopicArn, Message: "new owner" }, 3);
  expect(await bodiesIn(queue)).toEqual(["permitted", "without the login", "new owner"]);
});

test("an owner that may no longer read the topic gets no dead letters either", async () => {
  const [{ TopicArn, log }, queue, letters] = [await newTopic(), await newQueue(), await newQueue()];
  const subscriber = await userWith(["read", log], ["write", queue], ["write", letters]);
  await subscribe(TopicArn, queue, redriveTo(letters), subscriber);
  await stage.run(security.deleteAcls({ principal: `User:${subscriber.user}`, resourceName: log }));
  await stage.settle();
  await root.sns("Publish", { TopicArn, Message: "secret" });
  for (const name of [queue, letters]) expect(await bodiesIn(name)).toEqual([]);
});

test("a topic's administrator ends a subscription without access to its queue", async () => {
  const [{ TopicArn, log }, queue] = [await newTopic(), await newQueue()];
  const administrator = await userWith(["write", log], ["alter-configs", log]);
  await administrator.sns("Unsubscribe", { SubscriptionArn: await subscribe(TopicArn, queue) });
  await administrator.sns("Publish", { TopicArn, Message: "tea" });
  expect(await bodiesIn(queue)).toEqual([]);
});

test("a queue's size limit drops only its own copy, which health reports", async () => {
  const { TopicArn, log } = await newTopic(".fifo");
  const [large, small] = [await newQueue(".fifo"), await newQueue(".fifo", { MaximumMessageSize: "1024" })];
  for (const queue of [large, small]) await subscribe(TopicArn, queue);
  const input = { TopicArn, Message: "x".repeat(2_000), MessageGroupId: "g", MessageDeduplicationId: "1" };
  const [first, duplicate] = [await root.sns("Publish", input, 2), await root.sns("Publish", input, 3)];
  for (const element of ["MessageId", "SequenceNumber"])
    expect(textOf(duplicate, element)).toBe(textOf(first, element));
  expect(await bodiesIn(large)).toEqual([input.Message]);
  expect(await bodiesIn(small)).toEqual([]);
  expect(await findingsOn(log)).toMatchObject(dropped(`${small}.*MaximumMessageSize`));
});

test.each([{ "max.message.bytes": 1_024 }, { "cleanup.policy": "compact" }, { "message.timestamp.before.max.ms": 0 }])(
  "a queue whose topic rejects a copy by %o fails no publish",
  async (set) => {
    const [{ TopicArn, log }, queue, letters] = [await newTopic(), await newQueue(), await newQueue()];
    await subscribe(TopicArn, queue, redriveTo(letters));
    await stage.run(stage.varve.admin.alterConfigs(queue, { set }));
    await stage.settle();
    const { leader } = (await stage.run(stage.varve.admin.describeTopic(queue))).partitions[0]!;
    const Message = "x".repeat(2_000);
    // A copy can arrive within the millisecond of its timestamp, so the leader's clock must be ahead.
    const { clock } = stage.world.node(`n${leader}`);
    clock.jump(5);
    await root.sns("Publish", { TopicArn, Message }, (leader! % 3) + 1);
    clock.jump(-5);
    expect(await bodiesIn(letters)).toEqual([Message]);
    expect(await findingsOn(log)).toMatchObject([{ what: expect.stringContaining("dead-lettered 1 ") }]);
  },
);

test.each(["stays", "moves"])(
  "publishes of a group through all nodes reach every queue in sequence, while the topic's leader %s",
  async (leadership) => {
    const { TopicArn, log } = await newTopic(".fifo");
    const queues = [await newQueue(".fifo"), await newQueue(".fifo")];
    for (const queue of queues) await subscribe(TopicArn, queue);
    const published: [sequence: string, body: string][] = [];
    const publisher = async (node: number, id: number) => {
      const client = root.connect(node);
      for (let at = 0; at < 15; at += 1) {
        const Message = `${id}-${at}`;
        const input = { TopicArn, Message, MessageGroupId: "g", MessageDeduplicationId: Message };
        published.push([textOf(await client.callSns("Publish", input), "SequenceNumber"), Message]);
      }
    };
    const publishing = Promise.all([1, 1, 2, 3].map(publisher));
    if (leadership === "moves") {
      const { admin } = stage.varve;
      const { leader } = (await stage.run(admin.describeTopic(log))).partitions[0]!;
      await stage.until(() => published.length >= 5);
      const replicas = [1, 2, 3].filter((node) => node !== leader);
      await stage.run(admin.reassignPartitions([{ topic: log, partition: 0, replicas }]));
    }
    await stage.run(publishing);
    const inSequence = published.toSorted().map(([, body]) => body);
    for (const queue of queues) expect(await stage.stored(queue, "g")).toEqual(inSequence);
  },
);

test("only a standard topic's envelope has the fields of a signature", async () => {
  const [standard, fifo, queue] = [await newTopic(), await newTopic(".fifo"), await newQueue()];
  for (const { TopicArn } of [standard, fifo]) await subscribe(TopicArn, queue, { RawMessageDelivery: "false" });
  await root.sns("Publish", { TopicArn: standard.TopicArn, Message: "a" });
  await root.sns("Publish", {
    TopicArn: fifo.TopicArn,
    Message: "b",
    MessageGroupId: "g",
    MessageDeduplicationId: "1",
  });
  const [first, second] = (await bodiesIn(queue)).map((body) => JSON.parse(body));
  expect(first).toMatchObject({
    SignatureVersion: "1",
    Signature: btoa("unsigned"),
    SigningCertURL: "http://n1:9324/unsigned.pem",
  });
  expect(Object.keys(second).filter((name) => name.startsWith("Sign"))).toEqual([]);
});

test("a queue's policy denies its owner, and only an administrator of ACLs can lift a deny of everything", async () => {
  const QueueUrl = await newQueue("", { Policy: denying({ Action: "sqs:SendMessage" }) });
  const send = () => root.sqs("SendMessage", { QueueUrl, MessageBody: "tea" });
  await expect(send()).rejects.toThrow("AccessDenied");
  const Entries = [{ Id: "a", MessageBody: "tea" }];
  await expect(root.sqs("SendMessageBatch", { QueueUrl, Entries })).rejects.toThrow("AccessDenied");
  expect(await bodiesIn(QueueUrl)).toEqual([]);

  await root.sqs("SetQueueAttributes", { QueueUrl, Attributes: { Policy: denying({ Action: "sqs:*" }) } });
  const lift = { QueueUrl, Attributes: { Policy: "" } };
  await expect(root.sqs("SetQueueAttributes", lift)).rejects.toThrow("Policy");
  const stranger = await userWith(["read", "other"]);
  await expect(stranger.sqs("PurgeQueue", { QueueUrl })).rejects.toThrow(/^AccessDenied(?!.*Policy)/);
  const administrator = await userWith(["all", "*"]);
  await stage.grant({ principal: `User:${administrator.user}`, operation: "alter", resourceType: "cluster" });
  await stage.settle();
  await administrator.sqs("SetQueueAttributes", lift);
  expect(await send()).toHaveProperty("MessageId");
});

test("denies apply to publishes and to their copies", async () => {
  const [wanted, other] = [await newTopic(), await newTopic()];
  const Condition = { ArnNotEquals: { "aws:SourceArn": wanted.TopicArn } };
  const queue = await newQueue("", { Policy: denying({ Action: "sqs:SendMessage", Condition }) });
  for (const { TopicArn, Name } of [wanted, other]) {
    await subscribe(TopicArn, queue);
    await root.sns("Publish", { TopicArn, Message: Name });
  }
  expect(await bodiesIn(queue)).toEqual([wanted.Name]);
  expect(await findingsOn(other.log)).toMatchObject(dropped("Policy"));

  const { TopicArn } = wanted;
  const AttributeValue = denying({ Action: "SNS:Publish" });
  await root.sns("SetTopicAttributes", { TopicArn, AttributeName: "Policy", AttributeValue });
  for (const parameter of ["TopicArn", "TargetArn"])
    await expect(root.sns("Publish", { [parameter]: TopicArn, Message: "a" })).rejects.toThrow("AuthorizationError");
});

test("a move task stops at a destination whose policy denies sending", async () => {
  const [letters, target] = [await newQueue(), await newQueue("", { Policy: denying({ Action: "sqs:Send*" }) })];
  await newQueue("", redriveTo(letters));
  await root.sqs("SendMessage", { QueueUrl: letters, MessageBody: "tea" });
  const SourceArn = queueArn(letters);
  await root.sqs("StartMessageMoveTask", { SourceArn, DestinationArn: queueArn(target) });
  await stage.world.runFor(3_000);
  expect(await root.sqs("ListMessageMoveTasks", { SourceArn })).toMatchObject({ Results: [{ Status: "FAILED" }] });
  expect(await bodiesIn(letters)).toEqual(["tea"]);
});

test("only a trusted proxy can say that a request had TLS", async () => {
  const Condition = { Bool: { "aws:SecureTransport": "false" } };
  const QueueUrl = await newQueue("", { Policy: denying({ Action: "sqs:SendMessage", Condition }) });
  const send = (host: string, scheme: string) =>
    stage.run(
      root.connect(1, host).call("SendMessage", { QueueUrl, MessageBody: "tea" }, { "x-forwarded-proto": scheme }),
    );
  await expect(send("198.51.100.1", "https")).rejects.toThrow("AccessDenied");
  await expect(send("192.0.2.1", "https,http")).rejects.toThrow("AccessDenied");
  expect(await send("192.0.2.1", "https")).toHaveProperty("MessageId");
});

test("a deny that Varve cannot evaluate is rejected", async () => {
  const Policy = denying({ Action: "*", Condition: { StringNotEquals: { "aws:SourceVpce": "vpce-1" } } });
  await expect(newQueue("", { Policy })).rejects.toThrow(/InvalidAttributeValue.*aws:SourceVpce/);
  const input = { TopicArn: (await newTopic()).TopicArn, AttributeName: "Policy", AttributeValue: Policy };
  await expect(root.sns("SetTopicAttributes", input)).rejects.toThrow(/InvalidParameter.*aws:SourceVpce/);
});

test("a deleted queue's messages go to the subscription's dead-letter queue, until it has a successor", async () => {
  const [{ TopicArn }, queue, letters] = [await newTopic(), await newQueue(), await newQueue()];
  await subscribe(TopicArn, queue, redriveTo(letters));
  await root.sqs("DeleteQueue", { QueueUrl: queue });
  await root.sns("Publish", { TopicArn, Message: "dead" }, 2);
  await root.sqs("CreateQueue", { QueueName: queue });
  await root.sns("Publish", { TopicArn, Message: "alive" }, 2);
  expect(await bodiesIn(letters)).toEqual(["dead"]);
  expect(await bodiesIn(queue)).toEqual(["alive"]);
});

test("a message that is too large for a queue goes to the dead-letter queue, or else is dropped", async () => {
  const [{ TopicArn, log }, letters] = [await newTopic(), await newQueue()];
  const queue = await newQueue("", { MaximumMessageSize: "1024" });
  await subscribe(TopicArn, queue, redriveTo(letters));
  const large = "x".repeat(2_000);
  const entries = [large, "small"].flatMap((text, at) => [
    [`PublishBatchRequestEntries.member.${at + 1}.Id`, `m${at}`],
    [`PublishBatchRequestEntries.member.${at + 1}.Message`, text],
  ]);
  await root.sns("PublishBatch", { TopicArn, ...Object.fromEntries(entries) });
  expect(await bodiesIn(queue)).toEqual(["small"]);
  expect(await bodiesIn(letters)).toEqual([large]);
  await root.sqs("DeleteQueue", { QueueUrl: letters });
  await root.sns("Publish", { TopicArn, Message: large });
  expect(await findingsOn(log)).toContainEqual(expect.objectContaining(dropped("MaximumMessageSize")[0]));
});

test("a topic that is created again has no subscriptions", async () => {
  const [{ TopicArn, Name }, queue] = [await newTopic(), await newQueue()];
  await subscribe(TopicArn, queue);
  await root.sns("DeleteTopic", { TopicArn });
  await expect(root.sns("Publish", { TopicArn, Message: "a" }, 2)).rejects.toThrow("NotFound");
  await root.sns("CreateTopic", { Name });
  await root.sns("Publish", { TopicArn, Message: "b" }, 2);
  expect(await bodiesIn(queue)).toEqual([]);
});

test("a topic has at most 100 subscriptions, and a listing comes in pages", async () => {
  const [{ TopicArn }, other] = [await newTopic(), await newTopic()];
  for (let at = 0; at < 100; at += 1) await subscribe(TopicArn, `absent${at}`);
  await expect(subscribe(TopicArn, "absent100")).rejects.toThrow("SubscriptionLimitExceeded");
  const last = await subscribe(other.TopicArn, "absent0");
  const first = await root.sns("ListSubscriptions");
  expect(first.match(/<member>/g)).toHaveLength(100);
  expect(first + (await root.sns("ListSubscriptions", { NextToken: textOf(first, "NextToken") }))).toContain(last);
});

test("what Varve does not do is rejected, and an attribute without effect is stored and logged", async () => {
  const { TopicArn } = await newTopic();
  const set = (AttributeName: string, AttributeValue: string) =>
    root.sns("SetTopicAttributes", { TopicArn, AttributeName, AttributeValue });
  await expect(set("ArchivePolicy", '{"MessageRetentionPeriod":1}')).rejects.toThrow(
    "InvalidParameter: Varve does not support",
  );
  await expect(root.sns("Subscribe", { TopicArn, Protocol: "email", Endpoint: "a" })).rejects.toThrow("protocol sqs");
  await expect(root.sns("AddPermission", { TopicArn })).rejects.toThrow("not an action of SNS");
  await expect(root.sns("Publish", { TopicArn, Message: "x".repeat(262_145) })).rejects.toThrow("InvalidParameter");
  const inert = {
    Policy: "{}",
    KmsMasterKeyId: "alias/key",
    TracingConfig: "Active",
    SQSSuccessFeedbackSampleRate: "5",
  };
  for (const [option, value] of Object.entries(inert)) {
    await set(option, value);
    expect(await root.sns("GetTopicAttributes", { TopicArn })).toContain(`<key>${option}</key><value>${value}<`);
    expect(stage.logs()).toContainEqual(expect.objectContaining({ kind: "SNS topic attribute", option }));
  }
});

test("subscribing a missing queue with a reserved name needs write on the topic that it will get", async () => {
  const { TopicArn, log } = await newTopic();
  const subscriber = await userWith(["read", log], ["write", homeTopicOf(entryNameOf("sqs", "mqtt", "mqtt"))]);
  expect(await subscribe(TopicArn, "mqtt", {}, subscriber)).toContain(TopicArn);
});

test.each(["holds", "grants"])("a group goes on after the death of the node that %s its lock", async (role) => {
  const [{ TopicArn, log }, queue] = [await newTopic(".fifo"), await newQueue(".fifo")];
  await subscribe(TopicArn, queue);
  const leader = (await stage.run(stage.varve.admin.describeTopic(log))).partitions[0]!.leader!;
  const [holder, survivor] = [1, 2, 3].filter((node) => node !== leader) as [number, number];
  const input = (Message: string) => ({ TopicArn, Message, MessageGroupId: "g", MessageDeduplicationId: Message });
  const records = stage.varve.consume(log, { from: "earliest" })[Symbol.asyncIterator]();
  const logged = records.next();
  await stage.settle();
  const first = Promise.allSettled([root.connect(holder).callSns("Publish", input("first"))]);
  await stage.run(logged);
  const victim = role === "holds" ? holder : leader;
  stage.kill(victim);
  await root.sns("Publish", input("second"), survivor);
  await stage.run(Promise.all([first, records.return?.(), stage.boot(victim)]));
  await stage.world.runFor(5_000);
  expect((await bodiesIn(queue)).at(-1)).toBe("second");
});
