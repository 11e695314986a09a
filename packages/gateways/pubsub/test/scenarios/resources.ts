// Topics and subscriptions: their fields, updates, listings and deletion, and requests that are rejected.

import { expect, test } from "vitest";
import { type Fields, methodOf, subscriptionOf, topicOf } from "../driver.ts";
import { idOf, type Scene } from "./scene.ts";

export function resourceScenarios(scene: Scene): void {
  const { stage } = scene;
  const { admin } = stage.varve;
  const hasLog = async (topic: string) =>
    (await stage.run(admin.listTopics())).some(({ name }) => name === idOf(topic));
  const retentionOf = async (topic: string) =>
    (await stage.run(admin.describeConfigs(idOf(topic)))).find(({ key }) => key === "retention.ms")?.value;

  test("a subscription echoes its fields on any node, and an update changes only those of its mask", async () => {
    const [topic, deadLetterTopic] = [await scene.topic(), await scene.topic()];
    const fields = {
      ackDeadlineSeconds: 30,
      labels: { team: "a" },
      enableMessageOrdering: true,
      enableExactlyOnceDelivery: true,
      filter: "attributes:a",
      expirationPolicy: { ttl: { seconds: 86_400 } },
      deadLetterPolicy: { deadLetterTopic, maxDeliveryAttempts: 7 },
      retryPolicy: { minimumBackoff: { seconds: 1, nanos: 5e8 }, maximumBackoff: { seconds: 9 } },
    };
    const name = await scene.subscribe(topic, fields);
    const get = () => scene.call("GetSubscription", { subscription: name }, scene.root(3));
    expect(await get()).toMatchObject({ ...fields, topic, messageRetentionDuration: { seconds: 604_800 } });
    const subscription = { name, ackDeadlineSeconds: 99, deadLetterPolicy: { maxDeliveryAttempts: 8 } };
    const update = (...paths: string[]) => scene.outcome("UpdateSubscription", { subscription, updateMask: { paths } });
    expect(await update("dead_letter_policy.max_delivery_attempts", "retry_policy")).toBe("OK");
    const updated = await get();
    expect(updated).toMatchObject({
      ackDeadlineSeconds: 30,
      deadLetterPolicy: { deadLetterTopic, maxDeliveryAttempts: 8 },
    });
    expect(updated).not.toHaveProperty("retryPolicy");
    for (const paths of [[], ["filter"], ["topic"], ["labels.team"], ["__proto__"]])
      expect(await update(...paths)).toMatch(/^INVALID_ARGUMENT: update_mask/);
    expect(await scene.outcome("CreateSubscription", { name, topic })).toMatch(/^ALREADY_EXISTS/);
    expect(await scene.outcome("CreateTopic", { name: topic })).toMatch(/^ALREADY_EXISTS/);
  });

  test("a topic keeps acked messages as long as it or any subscription asks", async () => {
    const topic = await scene.topic({ messageRetentionDuration: { seconds: 3_600 }, labels: { a: "b" } });
    expect(Number(await retentionOf(topic))).toBe(3_600_000);
    await scene.subscribe(topic, { retainAckedMessages: true, messageRetentionDuration: { seconds: 7_200 } });
    const update = { topic: { name: topic, messageRetentionDuration: { seconds: 600 } } };
    const updated = await scene.call("UpdateTopic", {
      ...update,
      updateMask: { paths: ["message_retention_duration"] },
    });
    expect(updated).toMatchObject({ labels: { a: "b" }, messageRetentionDuration: { seconds: 600 } });
    await stage.settle();
    expect(Number(await retentionOf(topic))).toBe(7_200_000);
  });

  test("projects have their own topics, which are listed in pages", async () => {
    const names = ["paged-a", "paged~b", "paged-c"].map((id) => `projects/paging/topics/${id}`).sort();
    for (const name of [...names, topicOf("paged-a")]) await scene.call("CreateTopic", { name });
    const first = await scene.call("ListTopics", { project: "projects/paging", pageSize: 2 });
    const second = await scene.call("ListTopics", { project: "projects/paging", pageToken: first.nextPageToken });
    expect([first, second].map(({ topics }) => topics.map(({ name }: Fields) => name))).toEqual([
      names.slice(0, 2),
      [names[2]],
    ]);
    expect(second.nextPageToken).toBeUndefined();
    const subscription = await scene.subscribe(names[0]!);
    await scene.publish(topicOf("paged-a"), ["another project's"]);
    expect(await scene.take(subscription)).toEqual([]);
    expect((await scene.call("ListTopicSubscriptions", { topic: names[0] })).subscriptions).toEqual([subscription]);
  });

  test("a deleted topic's backlog stays until its last subscription is deleted", async () => {
    const { topic, subscription } = await scene.backlog(["kept"]);
    await scene.call("DeleteTopic", { topic });
    expect(await scene.outcome("GetTopic", { topic })).toMatch(/^NOT_FOUND/);
    await stage.settle();
    await expect(scene.publish(topic, ["late"])).rejects.toThrow("NOT_FOUND");
    expect((await scene.call("GetSubscription", { subscription })).topic).toBe("_deleted-topic_");
    expect(await scene.take(subscription)).toEqual(["kept"]);
    await scene.call("DeleteSubscription", { subscription });
    await stage.settle();
    expect(await hasLog(topic)).toBe(false);
  });

  test("a topic that is created again shares no message and no subscription with the deleted one", async () => {
    const { topic, subscription: earlier } = await scene.backlog(["old"]);
    await scene.call("DeleteTopic", { topic });
    await scene.call("CreateTopic", { name: topic });
    const later = await scene.subscribe(topic);
    await scene.publish(topic, ["new"]);
    await scene.call("Seek", { subscription: later, time: { seconds: 1 } });
    expect([await scene.take(earlier), await scene.take(later)]).toEqual([["old"], ["new"]]);
    expect((await scene.call("ListTopicSubscriptions", { topic })).subscriptions).toEqual([later]);
    await scene.call("DeleteSubscription", { subscription: earlier });
    expect(await hasLog(topic)).toBe(true);
  });

  test("a user with the documented ACLs manages its own resources, and learns nothing of others", async () => {
    const user = await stage.user("team");
    const acl = { principal: `User:${user}`, patternType: "prefixed" } as const;
    for (const operation of ["create", "read", "write", "delete"] as const)
      await stage.grant({ ...acl, operation, resourceType: "topic", resourceName: user });
    for (const operation of ["read", "delete"] as const)
      await stage.grant({ ...acl, operation, resourceType: "group", resourceName: `pubsub.test.${user}` });
    await stage.settle();
    const client = scene.connect(user);
    const [topic, subscription] = [topicOf(user), subscriptionOf(user)];
    await scene.call("CreateTopic", { name: topic }, client);
    await scene.call("CreateSubscription", { name: subscription, topic, retainAckedMessages: true }, client);
    expect((await scene.call("ListTopics", { project: "projects/test" }, client)).topics).toMatchObject([
      { name: topic },
    ]);
    for (const other of [await scene.topic(), topicOf("absent")])
      expect(await scene.outcome("GetTopic", { topic: other }, client)).toMatch(/^PERMISSION_DENIED/);
    expect(await scene.outcome("DetachSubscription", { subscription }, client)).toMatch(/^PERMISSION_DENIED/);
    await scene.call("DeleteTopic", { topic }, client);
    await scene.call("DeleteSubscription", { subscription }, client);
    await stage.settle();
    expect(await hasLog(topic)).toBe(false);
  });

  test("a detached subscription ends its streams, and rejects pulls", async () => {
    const { topic, subscription } = await scene.backlog([]);
    const stream = scene.root(2).stream(subscription);
    await stage.settle();
    await scene.call("DetachSubscription", { subscription });
    await stage.until(() => stream.status !== undefined);
    expect(stream.status?.status).toBe("FAILED_PRECONDITION");
    await expect(scene.pull(subscription)).rejects.toThrow("is detached");
    expect((await scene.call("ListTopicSubscriptions", { topic })).subscriptions).toEqual([]);
  });

  test("an invalid or unsupported request is rejected with its cause, and changes nothing", async () => {
    const { topic, subscription } = await scene.backlog([]);
    const name = subscriptionOf("rejected");
    const publish = (message: Fields) => ({ topic, messages: [{ data: "AA==" }, message] });
    const messageStoragePolicy = { allowedPersistenceRegions: ["x".repeat(64)] };
    const cases: [string, Fields, RegExp][] = [
      ["CreateTopic", { name: topicOf("goog-a") }, /^INVALID_ARGUMENT.*not a valid id/],
      ["CreateTopic", { name: "orders" }, /^INVALID_ARGUMENT.*projects\/PROJECT/],
      ["CreateTopic", { name: topicOf("abc"), labels: { Upper: "" } }, /^INVALID_ARGUMENT.*label/],
      ["CreateTopic", { name: topicOf("abc"), messageStoragePolicy }, /^INVALID_ARGUMENT.*region/],
      ["CreateTopic", { name: topicOf("abc"), kmsKeyName: "key" }, /^UNIMPLEMENTED/],
      ["CreateTopic", { name: topicOf("abc"), schemaSettings: { schema: "s", encoding: 1 } }, /^INVALID_ARGUMENT/],
      ["CreateSubscription", { name, topic: topicOf("absent") }, /^NOT_FOUND/],
      ["CreateSubscription", { name, topic, ackDeadlineSeconds: 601 }, /^INVALID_ARGUMENT.*ack_deadline/],
      ["CreateSubscription", { name, topic, filter: "data = 1" }, /^INVALID_ARGUMENT.*filter/],
      ["CreateSubscription", { name, topic, deadLetterPolicy: { deadLetterTopic: topic } }, /must differ/],
      ["CreateSubscription", { name, topic, bigqueryConfig: { table: "t" } }, /^UNIMPLEMENTED/],
      ["Publish", publish({}), /^INVALID_ARGUMENT: message 1 has neither/],
      ["Publish", publish({ attributes: { "varve.priority": "9" } }), /^INVALID_ARGUMENT.*reserved/],
      ["Publish", publish({ attributes: { a: "é".repeat(513) } }), /^INVALID_ARGUMENT.*1024 bytes/],
      ["Publish", { topic, messages: Array(1_001).fill({ data: "AA==" }) }, /^INVALID_ARGUMENT.*1000/],
      ["Acknowledge", { subscription, ackIds: ["no ack id"] }, /^INVALID_ARGUMENT.*not an ack id/],
      ["Pull", { subscription }, /^INVALID_ARGUMENT.*max_messages/],
      ["Seek", { subscription }, /^INVALID_ARGUMENT/],
      ["GetSubscription", { subscription: name }, /^NOT_FOUND/],
    ];
    for (const [method, request, expected] of cases) expect(await scene.outcome(method, request)).toMatch(expected);
    expect(await scene.take(subscription)).toEqual([]);
  });

  test("a mutated request gets a response or a client error", async () => {
    const { topic, subscription } = await scene.backlog(["a"]);
    const { ackId } = (await scene.pull(subscription))[0]!;
    const policy = { retryPolicy: { minimumBackoff: { seconds: 1 } }, expirationPolicy: { ttl: { nanos: 1 } } };
    const requests: Record<string, Fields> = {
      Publish: { topic, messages: [{ data: "AA==", attributes: { a: "b" }, orderingKey: "k" }] },
      CreateSubscription: { name: subscription, topic, filter: "attributes:a", ...policy },
      ModifyAckDeadline: { subscription, ackIds: [`${ackId}.s2-1.k0-1-0`], ackDeadlineSeconds: 1 },
      Acknowledge: { subscription, ackIds: [`${ackId}.s2-1.k0-1-0`] },
      Seek: { subscription, time: { seconds: 2 ** 40, nanos: 1 } },
    };
    const random = stage.world.random.stream("mutations");
    for (const [method, request] of Object.entries(requests)) {
      for (let round = 0; round < 40; round += 1) {
        const bytes = Uint8Array.from(methodOf(method).encode(request));
        bytes[bytes.length - 1 - random.integer(0, 24)]! ^= 1 << random.integer(0, 7);
        expect(await scene.outcome(method, bytes)).toMatch(/^(OK|INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS)/);
      }
    }
  });
}
