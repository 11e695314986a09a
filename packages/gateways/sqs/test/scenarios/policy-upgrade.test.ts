// Earlier releases stored a policy's denies without applying them, so health announces them first.

import { expect, onTestFinished, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

const stage = await Stage.start(1, { "feature.level.max": 6, "access.control": "enforce" }, ["sqs"]);

test("below feature level 7 a deny fails no call, and health names it", async () => {
  const user = await stage.user("user");
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant({ principal: `User:${user}`, operation: "all", resourceType, resourceName: "*" });
  const key = await stage.run(stage.varve.admin.security.createAccessKey(user));
  await stage.settle();
  const client = new SqsClient(stage.world.node("client").ports, "n1:9324", key);
  onTestFinished(() => client.destroy());
  const deny = { Effect: "Deny", Principal: "*", Action: "sqs:SendMessage" };
  const Policy = JSON.stringify({ Statement: [deny, { ...deny, Principal: { Federated: "partner" } }] });
  await stage.run(client.call("CreateQueue", { QueueName: "orders", Attributes: { Policy } }));
  await stage.run(client.send("orders", "tea"));
  const { findings = [] } = await stage.run(stage.varve.admin.describeHealth());
  expect(findings.filter(({ kind }) => kind === "unapplied-deny").map(({ what }) => what)).toEqual([
    `the Policy of orders denies sqs:SendMessage to ${user}, whose calls will fail from feature level 7`,
    'the Policy of orders has a Deny with the principal "partner", which is not applied',
  ]);
});
