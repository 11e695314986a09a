// The limits on one entity and on the catalog's tables, as a node reports them after a restart without any write.

import { catalogEntityLimits } from "@varve/api";
import { connect } from "@varve/client";
import { afterAll, expect, test } from "vitest";
import { managementClient } from "../../../packages/gateways/amqp-management/test/driver.ts";
import { mqtt5 } from "../../../packages/gateways/mqtt/test/driver.ts";
import { SqsClient } from "../../../packages/gateways/sqs/test/driver.ts";
import { Stage } from "../../support/protocols/stage.ts";
import { subscribeRaw } from "../product/workloads/sns-driver.ts";
import { scaled } from "../scaled-limits.ts";
import { simulatedHashing, superUser } from "../security/plan.ts";

const stage = await Stage.start(1, { "access.control": "permissive", "mqtt.retained.messages": 5 }, [
  "mqtt",
  "amqp",
  "management",
  "sqs",
]);
const { admin } = stage.varve;
const limits = scaled(catalogEntityLimits, {
  versionsPerSubject: 5,
  policiesPerHost: 5,
  snsSubscriptionsPerTopic: 5,
  temporaryQueuesPerUser: 5,
});
afterAll(() => limits[Symbol.dispose]());

const four = [1, 2, 3, 4];
const ratioOf = (limit: string) => stage.world.node("n1").ports.metrics.value("varve_limit_fill_ratio", { limit });
const findings = async () => (await stage.run(admin.describeHealth())).findings!.map(({ what }) => what);

test("a topic's ratio follows its partitions, also when it is created again", async () => {
  await stage.run(admin.createTopic({ name: "small", partitions: 2 }));
  for (const partitions of [5, 3, 4]) {
    await stage.run(admin.createTopic({ name: "wide", partitions }));
    expect(ratioOf("topic-partitions")).toBe(partitions / 10_000);
    await stage.run(admin.deleteTopic("wide"));
  }
  expect(ratioOf("topic-partitions")).toBe(2 / 10_000);
});

test("a restart hides no full limit, and each finding names its largest holder", async () => {
  const ports = { ...stage.world.node("operator").ports, hashing: simulatedHashing };
  const [{ address }] = (await stage.run(admin.describeHealth())).brokers;
  await stage.settle();
  const root = await stage.run(connect(address, { ports, auth: superUser }));
  for (let count = 0; count < 8; count += 1) await stage.run(root.admin.security.createAccessKey(superUser.username));
  await stage.run(root.close());
  const sqs = new SqsClient(ports, "n1:9324");
  await stage.run(sqs.callSns("CreateTopic", { Name: "news" }));
  const mqtt = await stage.publisher(mqtt5, { clientId: "sharer", isPersistent: true });
  for (const at of four) {
    const text = JSON.stringify({ type: "record", name: "Row", doc: `${at}`, fields: [] });
    await stage.run(admin.schemas.register("rows-value", { text }));
    await managementClient(stage, 1)(`PUT /policies/%2F/p${at}`, { pattern: "^a", definition: { "max-length": 5 } });
    await stage.run(sqs.create(`q${at}`));
    await stage.run(subscribeRaw(sqs, "news", `q${at}`));
    await mqtt.subscribe("jobs/#", `share${at}`);
    mqtt.publish(`kept/${at}`, "v", { isRetained: true });
  }
  expect(await stage.until(() => mqtt.acks === four.length)).toBe(true);
  const entries = ratioOf("catalog-entries");
  expect(entries).toBeGreaterThan(0);

  await stage.stop(1);
  await stage.run(stage.boot(1));
  await stage.world.runFor(10_000);
  expect(ratioOf("catalog-entries")).toBe(entries);
  const reported = await findings();
  for (const [limit, finding, holder] of [
    ["user-access-keys", "the fullest user has 8 of at most 10 access keys", 'user "root" (8)'],
    ["subject-versions", "the fullest subject has 4 of at most 5", 'subject "rows-value" (4)'],
    ["amqp-policies", "the fullest virtual host has 4 of at most 5", 'virtual host "/" (4)'],
    ["sns-subscriptions", "the fullest SNS topic has 4 of at most 5", 'SNS topic "news" (4)'],
    ["shared-subscriptions", "the fullest user has 4 of at most 5 shared", "shared subscriptions per user, among 1"],
    ["mqtt-retained-messages", "4 of at most 5 retained", "holders of retained messages"],
  ] as const) {
    expect(ratioOf(limit), limit).toBe(0.8);
    expect(reported).toContainEqual(expect.stringContaining(finding));
    expect(reported).toContainEqual(expect.stringContaining(holder));
  }

  await stage.run(admin.schemas.delete("rows-value"));
  await stage.run(admin.schemas.delete("rows-value", { permanent: true }));
  expect(ratioOf("subject-versions")).toBe(0);
});
