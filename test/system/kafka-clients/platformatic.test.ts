// @platformatic/kafka against three Varve processes.

import { Admin, ConfigResourceTypes } from "@platformatic/kafka";
import { expect, onTestFinished, test } from "vitest";
import { describeWithCluster, eventually } from "./cluster.ts";
import { clientOptions, platformaticDriver } from "./drivers/platformatic.ts";
import { numbered, sdkWrite } from "./records.ts";
import { testScenarios } from "./scenarios/index.ts";

describeWithCluster({ name: "@platformatic/kafka" }, (cluster) => {
  const driver = platformaticDriver(cluster);

  function createAdmin(): Admin {
    const admin = new Admin(clientOptions(cluster));
    onTestFinished(() => admin.close());
    return admin;
  }

  test("admin creates, grows, configures, truncates and deletes a topic", async () => {
    const admin = createAdmin();
    const name = "orders";
    expect(await admin.createTopics({ topics: [name], partitions: 2, replicas: 3 })).toMatchObject([
      { name, partitions: 2, replicas: 3 },
    ]);

    await sdkWrite(cluster, name, numbered(0, 5));
    const deleted = await admin.deleteRecords({ topics: [{ name, partitions: [{ partition: 0, offset: 3n }] }] });
    expect(deleted).toEqual([{ name, partitions: [{ partition: 0, lowWatermark: 3n }] }]);

    const resource = { resourceType: ConfigResourceTypes.TOPIC, resourceName: name };
    const config = { name: "segment.ms", value: "60000" };
    await admin.createPartitions({ topics: [{ name, count: 3, assignments: null }] });
    await admin.incrementalAlterConfigs({ resources: [{ ...resource, configs: [{ ...config, configOperation: 0 }] }] });
    await eventually(async () => {
      expect((await cluster.sdk.admin.describeTopic(name)).partitions).toHaveLength(3);
      const described = await admin.describeConfigs({ resources: [{ ...resource, configurationKeys: [config.name] }] });
      expect(described).toMatchObject([{ configs: [config] }]);
    });

    await admin.deleteTopics({ topics: [name] });
    await eventually(async () => expect(await admin.listTopics()).not.toContain(name));
  });

  test("admin lists, describes, seeks and deletes a group", async () => {
    const admin = createAdmin();
    const [name, groupId] = [await cluster.createTopic(), "billing"];
    const member = await driver.join(name, groupId, "eager");
    expect([...(await admin.listGroups()).keys()]).toEqual([groupId]);
    const { members } = (await admin.describeGroups({ groups: [groupId] })).get(groupId)!;
    expect([...members.values()]).toMatchObject([{ clientId: "platformatic" }]);
    await member.close();
    await cluster.untilEmpty(groupId);

    await admin.alterConsumerGroupOffsets({
      groupId,
      topics: [{ name, partitionOffsets: [{ partition: 0, offset: 2n }] }],
    });
    const offsets = await admin.listConsumerGroupOffsets({ groups: [groupId] });
    expect(offsets).toMatchObject([{ topics: [{ name, partitions: [{ committedOffset: 2n }] }] }]);
    await admin.deleteGroups({ groups: [groupId] });
    expect((await admin.listGroups()).size).toBe(0);
  });

  testScenarios(cluster, driver);
});
