// The Java client and Kafka's console tools against three Varve processes, all in one JVM.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startJava, whyNoKafka } from "../../peers/kafka/jvm.ts";
import { describeWithCluster, eventually } from "./cluster.ts";
import { remoteDriver } from "./drivers/remote.ts";
import { numbered, sdkWrite } from "./records.ts";
import { testFollowerReads } from "./scenarios/follower-reads.ts";
import { testScenarios } from "./scenarios/index.ts";
import { testShareGroups } from "./scenarios/share-groups.ts";
import { testShellTools } from "./scenarios/shell-tools.ts";
import { testStreams } from "./scenarios/streams.ts";
import { testTransactions } from "./scenarios/transactions.ts";

/** The main class of each `kafka-NAME.sh`. */
const mainClasses: Record<string, string> = {
  "broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
  cluster: "org.apache.kafka.tools.ClusterTool",
  configs: "org.apache.kafka.tools.ConfigCommand",
  "console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
  "console-producer": "org.apache.kafka.tools.ConsoleProducer",
  "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
  "consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
  "delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
  "console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
  "e2e-latency": "org.apache.kafka.tools.EndToEndLatency",
  features: "org.apache.kafka.tools.FeatureCommand",
  groups: "org.apache.kafka.tools.GroupsCommand",
  "streams-application-reset": "org.apache.kafka.tools.StreamsResetter",
  "get-offsets": "org.apache.kafka.tools.GetOffsetShell",
  "leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
  "log-dirs": "org.apache.kafka.tools.LogDirsCommand",
  "metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
  "producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
  "reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
  "share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
  topics: "org.apache.kafka.tools.TopicCommand",
  transactions: "org.apache.kafka.tools.TransactionsCommand",
};

describeWithCluster({ name: "Java", skipReason: whyNoKafka() }, (cluster) => {
  const driver = remoteDriver("java", () =>
    startJava(join(import.meta.dirname, "drivers/Driver.java"), [cluster.bootstrap]),
  );

  /** Returns the tool's output with single spaces between columns. */
  async function tool(commandLine: string, input = ""): Promise<string> {
    const [name, ...argv] = commandLine.split(" ");
    argv.splice(name === "cluster" ? 1 : 0, 0, "--bootstrap-server", cluster.bootstrap);
    return (await driver.call<string>("tool", { name: mainClasses[name!], argv, input })).replaceAll(/[ \t]+/g, " ");
  }

  /** A change reaches the other brokers' metadata after its response. */
  function untilPrinted(commandLine: string, expected: string | RegExp): Promise<void> {
    return eventually(async () => expect(await tool(commandLine)).toMatch(expected));
  }

  function partitionFile(partition: object): string {
    const path = join(cluster.directory, "partitions.json");
    writeFileSync(path, JSON.stringify({ version: 1, partitions: [partition] }));
    return path;
  }

  test("kafka-topics creates, grows, describes and deletes a topic", async () => {
    expect(await tool("topics --create --topic orders --partitions 2 --config retention.ms=60000")).toContain(
      "Created topic orders",
    );
    await expect(tool("topics --create --topic orders")).rejects.toThrow("Topic 'orders' already exists");
    await cluster.untilReplicated("orders");
    await tool("topics --alter --topic orders --partitions 3");
    await untilPrinted(
      "topics --describe --topic orders",
      /PartitionCount: 3 ReplicationFactor: 3 Configs: \S*retention.ms=60000/,
    );
    await tool("topics --delete --topic orders");
    await eventually(async () => expect((await tool("topics --list --exclude-internal")).trim()).toBe(""));
  });

  test("kafka-configs sets and deletes topic settings, and describes a broker", async () => {
    const configs = `configs --topic ${await cluster.createTopic()}`;
    await tool(`${configs} --alter --add-config cleanup.policy=[compact,delete],segment.ms=60000`);
    await untilPrinted(`${configs} --describe`, /cleanup.policy=compact,delete .*segment.ms=60000 /s);
    await tool(`${configs} --alter --delete-config segment.ms`);
    await untilPrinted(`${configs} --describe --all`, " segment.ms=604800000 ");
    expect(await tool("configs --broker 2 --describe --all")).toContain("node.id=2");
  });

  test("kafka-configs changes a topic default, a topic's durability and the log level", async () => {
    const [topic, defaults] = [await cluster.createTopic(), "configs --entity-type brokers --entity-default"];
    await tool(`${defaults} --alter --add-config log.retention.ms=86400000`);
    await tool(`configs --topic ${topic} --alter --add-config durability=replicated`);
    await untilPrinted(
      `configs --topic ${topic} --describe --all`,
      / durability=replicated .* retention.ms=86400000 [^\n]*DYNAMIC_DEFAULT_BROKER_CONFIG:log.retention.ms/s,
    );
    await tool(`${defaults} --alter --delete-config log.retention.ms`);
    await tool("configs --broker-logger 2 --alter --add-config root=WARN");
    expect(await tool("configs --broker-logger 2 --describe")).toContain("root=WARN");
    await tool("configs --broker 2 --alter --delete-config log.level");
  });

  test.for(["classic", "consumer"])(
    "kafka-console-consumer prints what kafka-console-producer wrote (%s)",
    async (protocol) => {
      const topic = await cluster.createTopic();
      await tool(`console-producer --topic ${topic} --reader-property parse.key=true`, "c1\tcafé\nc2\ttea\n");
      const flags = `--from-beginning --max-messages 2 --formatter-property print.key=true --command-property group.protocol=${protocol}`;
      expect(await tool(`console-consumer --topic ${topic} --timeout-ms 90000 ${flags}`)).toContain(
        "c1 café\nc2 tea\n",
      );
    },
  );

  test.for(["eager", "consumer"] as const)(
    "kafka-consumer-groups describes, resets and deletes a group (%s)",
    async (protocol) => {
      const [topic, group] = [await cluster.createTopic(), `billing-${protocol}`];
      const groups = `consumer-groups --timeout 60000 --group ${group}`;
      await sdkWrite(cluster, topic, numbered(0, 5));
      const member = await driver.join(topic, group, protocol);
      await untilPrinted(
        `${groups} --describe`,
        new RegExp(`${group} ${topic} 0 5 5 0 \\S+ /127.0.0.1 consumer-${group}`),
      );
      await untilPrinted(
        "consumer-groups --list --state --type",
        `${group} ${protocol === "eager" ? "Classic" : "Consumer"} Stable`,
      );
      await member.close();
      await cluster.untilEmpty(group);

      await tool(`${groups} --reset-offsets --topic ${topic} --shift-by -3 --execute`);
      expect(await cluster.committed(group)).toEqual([2]);
      await tool(`${groups} --delete-offsets --topic ${topic}`);
      expect(await cluster.committed(group)).toEqual([]);
      expect(await tool(`${groups} --delete`)).toContain("was successful");
    },
  );

  test("kafka-delete-records moves the start that kafka-get-offsets reports", async () => {
    const topic = await cluster.createTopic();
    await sdkWrite(cluster, topic, numbered(0, 5));
    const file = partitionFile({ topic, partition: 0, offset: 3 });
    expect(await tool(`delete-records --offset-json-file ${file}`)).toContain("low_watermark: 3");
    for (const [time, offset] of Object.entries({ earliest: 3, "max-timestamp": 4, latest: 5 })) {
      expect(await tool(`get-offsets --topic ${topic} --time ${time}`)).toBe(`${topic}:0:${offset}\n`);
    }
  });

  test("kafka-reassign-partitions and kafka-leader-election move a partition", async () => {
    const topic = "moved";
    await tool(`topics --create --topic ${topic} --replica-assignment 1:2:3`);
    await sdkWrite(cluster, topic, numbered(0, 5));
    const reassign = `reassign-partitions --reassignment-json-file ${partitionFile({ topic, partition: 0, replicas: [3, 1] })}`;
    expect(await tool(`${reassign} --execute --throttle 5000000`)).toContain("Successfully started");
    await untilPrinted(`${reassign} --verify`, `${topic}-0 is completed`);
    expect(await tool("configs --broker 1 --describe")).not.toContain("throttled.rate");
    await tool(`leader-election --election-type preferred --topic ${topic} --partition 0`);
    await untilPrinted(`topics --describe --topic ${topic}`, "Leader: 3 Replicas: 3,1 ");
  });

  test("the inspection tools describe the cluster, quorum, log directories and producers", async () => {
    const topic = await cluster.createTopic();
    await sdkWrite(cluster, topic, numbered(0, 5));
    expect(await tool("cluster cluster-id")).toContain("AAAAAAAAAAAAAAAAAAAAAQ");
    expect((await tool("broker-api-versions")).match(/ Produce\(0\): 0 to/g)).toHaveLength(3);
    expect(await tool("metadata-quorum describe --status")).toMatch(/LeaderId: [123]\n/);
    expect((await tool(`log-dirs --describe --topic-list ${topic}`)).match(/"size":[1-9]/g)).toHaveLength(3);
    expect(await tool(`transactions describe-producers --topic ${topic} --partition 0`)).toMatch(/^\d+ 0 -1 4 /m);
  });

  test("kafka-transactions lists and describes a transaction, and each commit bumps the epoch", async () => {
    const topic = await cluster.createTopic();
    const producer = await driver.transactionalProducer(topic, "inspected");
    await producer.begin();
    await producer.send(numbered(0, 5));
    expect(await tool("transactions list")).toMatch(/^inspected [123] \d+ Ongoing/m);
    const describe = "transactions describe --transactional-id inspected";
    expect(await tool(describe)).toMatch(new RegExp(`inspected \\d+ 0 Ongoing 60000 \\d+ \\d+ ${topic}-0`));
    expect(await tool(`transactions describe-producers --topic ${topic} --partition 0`)).toMatch(
      /^\d+ 0 -1 4 \d+ 0\b/m,
    );
    await producer.commit();
    await untilPrinted(describe, /inspected \d+ 1 CompleteCommit/);
    await producer.close();
  });

  test("the perf tools write and read 5,000 records", async () => {
    const records = `--topic ${await cluster.createTopic(3)} --num-records 5000`;
    expect(await tool(`producer-perf-test ${records} --record-size 1000 --throughput -1`)).toContain(
      "5000 records sent",
    );
    expect(await tool(`consumer-perf-test ${records} --timeout 90000`)).toContain(", 5000, ");
  });

  testFollowerReads(cluster, driver);
  testTransactions(cluster, driver);
  testShareGroups(cluster, driver, tool);
  testShellTools(cluster, tool);
  testStreams(cluster, driver);
  testScenarios(cluster, driver);
});
