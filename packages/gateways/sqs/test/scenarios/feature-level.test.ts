// A cluster that may still go back to the previous release stores no SNS topic and no cooldown.

import { expect, onTestFinished, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { SqsClient } from "../driver.ts";

test("SNS topics and the cooldowns of sqs.strict wait for feature level 6, and queues do not", async () => {
  const stage = await Stage.start(1, { "feature.level.max": 5, "sqs.strict": true }, ["sqs"]);
  const client = new SqsClient(stage.world.node("client").ports, "n1:9324");
  onTestFinished(() => client.destroy());
  expect(await stage.run(client.call("CreateQueue", { QueueName: "orders" }))).toHaveProperty("QueueUrl");
  for (const _repeat of [1, 2]) await stage.run(client.call("PurgeQueue", { QueueUrl: "orders" }));
  await expect(stage.run(client.callSns("CreateTopic", { Name: "orders" }))).rejects.toThrow("feature level 6");
});
