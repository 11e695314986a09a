// Runs jobs with Kafka's Java client, in a JVM of its own.

import { join } from "node:path";
import { startJava } from "../../../test/peers/kafka/jvm.ts";
import { cipherSuite } from "../tls.ts";
import { type Client, clientOf, workload } from "./client.ts";

/** The throughput collector leaves the brokers the most CPU. */
const jvmOptions = ["-Xms512m", "-Xmx512m", "-XX:+UseParallelGC"];

export async function startJavaClient(): Promise<Client> {
  const subprocess = await startJava(join(import.meta.dirname, "Worker.java"), [], jvmOptions);
  return clientOf("Java", subprocess, ({ defaults, ...job }) =>
    Object.entries({ ...workload, cipherSuite, ...job, ...defaults })
      .flat()
      .join("\t"),
  );
}
