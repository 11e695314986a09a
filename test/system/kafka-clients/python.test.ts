// confluent-kafka for Python, with a current librdkafka, against three Varve processes.

import { expect, test } from "vitest";
import { describeWithCluster, eventually } from "./cluster.ts";
import { startPython, whyNoPython } from "./drivers/python.ts";
import { remoteDriver } from "./drivers/remote.ts";
import { numbered, sdkWrite } from "./records.ts";
import { testFollowerReads } from "./scenarios/follower-reads.ts";
import { testScenarios } from "./scenarios/index.ts";
import { testTransactions } from "./scenarios/transactions.ts";

describeWithCluster({ name: "confluent-kafka", skipReason: whyNoPython() }, (cluster) => {
  const driver = remoteDriver("librdkafka", () => startPython(cluster.bootstrap));
  const { call } = driver;

  test("admin creates, grows, configures, truncates and deletes a topic", async () => {
    const topic = "orders";
    await call("create_topic", { topic, partitions: 1 });
    await expect(call("create_topic", { topic, partitions: 1 })).rejects.toThrow("TOPIC_ALREADY_EXISTS");

    await sdkWrite(cluster, topic, numbered(0, 5));
    expect(await call("delete_records", { topic, before: 3 })).toBe(3);

    await call("create_partitions", { topic, partitions: 2 });
    await call("set_config", { topic, name: "segment.ms", value: "60000" });
    await expect(call("set_config", { topic, name: "segment.ms", value: "soon" })).rejects.toThrow("INVALID_CONFIG");
    await eventually(async () => {
      expect(await call("count_replicas", { topic })).toEqual([3, 3]);
      expect(await call("get_config", { topic, name: "segment.ms" })).toBe("60000");
    });

    await call("delete_topic", { topic });
    await eventually(() => expect(call("count_replicas", { topic })).rejects.toThrow("UNKNOWN_TOPIC_OR_PART"));
  });

  test.for(["eager", "consumer"] as const)(
    "admin lists, describes, seeks and deletes a group (%s)",
    async (protocol) => {
      const [topic, group] = [await cluster.createTopic(), `billing-${protocol}`];
      const member = await driver.join(topic, group, protocol);
      const expected = { type: protocol === "eager" ? "CLASSIC" : "CONSUMER", state: "STABLE", assignments: [[0]] };
      await eventually(async () => expect(await call("describe_group", { group })).toEqual(expected));
      expect(await call("list_groups", {})).toContain(group);
      await expect(call("delete_group", { group })).rejects.toThrow("NON_EMPTY_GROUP");
      await member.close();
      await cluster.untilEmpty(group);

      await call("set_offset", { group, topic, offset: 2 });
      expect(await cluster.committed(group)).toEqual([2]);
      await call("delete_group", { group });
      expect(await call("list_groups", {})).not.toContain(group);
    },
  );

  testFollowerReads(cluster, driver);
  testTransactions(cluster, driver);
  testScenarios(cluster, driver);
});
