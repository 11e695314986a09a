// Starts Apache Kafka with an fsync for every write, and runs Delivery.java against it or against Varve.

import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { startJava, whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { Cluster } from "../versus/cluster.ts";

const properties = {
  "log.flush.interval.messages": 1,
  "transaction.state.log.replication.factor": 1,
  "transaction.state.log.min.isr": 1,
  "transaction.state.log.num.partitions": 8,
  "share.coordinator.state.topic.replication.factor": 1,
  "share.coordinator.state.topic.min.isr": 1,
  "share.coordinator.state.topic.num.partitions": 8,
};

/** Runs one method of Delivery.java on a new topic, and resolves with its figure. */
export type JavaLoad = (method: "commit" | "drain", topic: string, count: number) => Promise<number>;

export async function startKafka(directory: string, resources: AsyncDisposableStack): Promise<JavaLoad> {
  const whyNot = whyNoKafka();
  if (whyNot !== undefined) throw new Error(whyNot);
  const cluster = resources.use(await Cluster.start("Kafka", 1, directory, { properties }));
  return startJavaLoad(cluster.bootstrap("kafka"), resources);
}

/** Starts Delivery.java as a client of any broker that speaks Kafka's protocol. */
export async function startJavaLoad(bootstrap: readonly string[], resources: AsyncDisposableStack): Promise<JavaLoad> {
  const source = join(import.meta.dirname, "Delivery.java");
  const client = resources.use(await startJava(source, bootstrap, ["-Xms512m", "-Xmx512m", "-XX:+UseParallelGC"]));
  const lines = createInterface({ input: client.child.stdout });
  return async (...command) => {
    client.child.stdin.write(`${command.join(" ")}\n`);
    const line = await Promise.race([once(lines, "line"), client.exited]);
    if (!Array.isArray(line)) throw new Error(`the Java client exited: ${client.stderr.slice(-3_000)}`);
    return Number(line[0]);
  };
}
