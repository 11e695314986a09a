// MirrorMaker 2 copies a topic and a group from Apache Kafka into Varve.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { expect, onTestFinished, test } from "vitest";
import { startKafkaBroker } from "../peers/kafka/broker.ts";
import { formatProperties, startJava, whyNoKafka } from "../peers/kafka/jvm.ts";
import { describeWithCluster, eventually, logOnFailure, slowStart } from "../system/kafka-clients/cluster.ts";
import { kafkajsAdmin, kafkajsDriver } from "../system/kafka-clients/drivers/kafkajs.ts";
import { numbered, produce, sdkRead, valuesOf, varied, withOffsets } from "../system/kafka-clients/records.ts";

const topic = "orders";
const group = "billing";
const retention = { name: "retention.ms", value: "86400000" };

describeWithCluster({ name: "MirrorMaker 2", skipReason: whyNoKafka() }, (cluster) => {
  async function startSource(): Promise<string> {
    const listener = cluster.address("spare", 1);
    const broker = await startKafkaBroker({
      directory: join(cluster.directory, "kafka"),
      listener,
      controllers: [cluster.address("spare", 2)],
      properties: { "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0 },
    });
    logOnFailure("Kafka", broker);
    onTestFinished(() => broker.stop("SIGKILL"));
    return listener;
  }

  function untilConfigured(key: string, value: string): Promise<void> {
    return eventually(async () =>
      expect(await cluster.sdk.admin.describeConfigs(topic)).toContainEqual(expect.objectContaining({ key, value })),
    );
  }

  test("copies records, topic settings and group offsets, and the group resumes on Varve", async () => {
    const brokers = [await startSource()];
    const [source, target] = [kafkajsDriver({ brokers }), kafkajsDriver(cluster)];
    const admin = await kafkajsAdmin(brokers);
    await admin.createTopics({
      topics: [{ topic, numPartitions: 2, configEntries: [retention] }],
      waitForLeaders: false,
      timeout: 60_000,
    });
    await eventually(() => admin.fetchTopicOffsets(topic));
    const consumer = await source.join(topic, group, "eager");
    const untilConsumed = (offset: number) =>
      eventually(async () => {
        const [committed] = await admin.fetchOffsets({ groupId: group });
        expect(committed!.partitions).toContainEqual(expect.objectContaining({ partition: 0, offset: String(offset) }));
      });
    // Kafka's log starts at offset 10 and Varve's at 0, so the group's offset must be translated.
    await produce(source, topic, [...numbered(100, 110), ...varied], { codec: "gzip" });
    await untilConsumed(30);
    await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: "10" }] });

    const overrides = formatProperties({
      "kafka.bootstrap.servers": brokers[0]!,
      "varve.bootstrap.servers": cluster.bootstrap,
      "varve.plugin.discovery": "service_load",
      "varve.offset.flush.interval.ms": 500,
      "sync.topic.configs.interval.seconds": 1,
    });
    const config = join(cluster.directory, "mm2.properties");
    writeFileSync(config, readFileSync(join(import.meta.dirname, "mm2.properties"), "utf8") + overrides);
    const mirror = await startJava("org.apache.kafka.connect.mirror.MirrorMaker", [config, "--clusters", "varve"]);
    logOnFailure("MirrorMaker", mirror);
    onTestFinished(() => mirror.stop("SIGKILL"));
    await eventually(() => cluster.sdk.admin.describeTopic(topic), slowStart);
    await untilConfigured(retention.name, retention.value);
    await eventually(async () => expect(await sdkRead(cluster, topic)).toEqual(withOffsets(varied)));
    expect((await cluster.sdk.admin.describeTopic(topic)).partitions).toHaveLength(2);

    const configEntries = [{ ...retention, value: "172800000" }];
    await admin.alterConfigs({
      validateOnly: false,
      resources: [{ type: kafkajs.ConfigResourceTypes.TOPIC, name: topic, configEntries }],
    });
    await untilConfigured(retention.name, "172800000");

    await produce(source, topic, numbered(20, 25));
    await untilConsumed(35);
    await consumer.close();
    await eventually(async () => expect(await cluster.committed(group)).toEqual([25]));
    await mirror.stop("SIGTERM");

    const resumed = await target.join(topic, group, "eager");
    await produce(target, topic, numbered(25, 30));
    await eventually(async () => expect((await resumed.state()).values).toEqual(valuesOf(numbered(25, 30))));
    expect(await sdkRead(cluster, topic)).toEqual(withOffsets([...varied, ...numbered(20, 30)]));
  });
});
