// A policy that was stored unchecked, before ACLs were enforced or below feature level 7.

import { expect, onTestFinished, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" }, ["sqs"]);

async function restart(mode: "permissive" | "enforce"): Promise<void> {
  await stage.stop(1);
  await stage.run(stage.boot(1, { "access.control": mode }));
  await stage.world.runFor(5_000);
}

test("a stored policy's denies apply once ACLs are enforced, and health names an unsupported one", async () => {
  const user = await stage.user("user");
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant({ principal: `User:${user}`, operation: "all", resourceType, resourceName: "*" });
  const key = await stage.run(stage.varve.admin.security.createAccessKey(user));
  await restart("permissive");
  const client = new SqsClient(stage.world.node("client").ports, "n1:9324", key);
  onTestFinished(() => client.destroy());
  const deny = { Effect: "Deny", Principal: "*", Action: "sqs:SendMessage" };
  const Policy = JSON.stringify({ Statement: [deny, { ...deny, Principal: { Federated: "partner" } }] });
  await stage.run(client.call("CreateQueue", { QueueName: "orders", Attributes: { Policy } }));
  await stage.run(client.send("orders", "tea"));
  await restart("enforce");
  const later = new SqsClient(stage.world.node("later").ports, "n1:9324", key);
  onTestFinished(() => later.destroy());
  await expect(stage.run(later.send("orders", "tea"))).rejects.toThrow(`denies sqs:SendMessage to ${user}`);
  const { findings = [] } = await stage.run(stage.varve.admin.describeHealth());
  expect(findings.filter(({ kind }) => kind === "unapplied-deny").map(({ what }) => what)).toEqual([
    'the Policy of orders has a Deny with the principal "partner", which is not applied',
  ]);
});
