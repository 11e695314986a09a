// Runs jobs with Kafka's ProducerPerformance, ConsumerPerformance and EndToEndLatency.

import { randomBytes, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { startJava } from "../../../scripts/kafka/jvm.ts";
import { type Client, type Job, type JobResult, lineCaller, lingerMs, valueBytes } from "./client.ts";

/** The throughput collector leaves the brokers the most CPU. The locale fixes the number format. */
const jvmOptions = ["-Xms512m", "-Xmx512m", "-XX:+UseParallelGC", "-Duser.language=en", "-Duser.country=US"];

export async function startJavaClient(directory: string): Promise<Client> {
  // With --record-size, the tool would spend its time drawing a random number for every byte.
  const payloadFile = join(directory, "payload.txt");
  writeFileSync(payloadFile, randomBytes(valueBytes / 2).toString("hex"));
  const subprocess = await startJava(join(import.meta.dirname, "ToolRunner.java"), [], jvmOptions);
  const call = lineCaller("Java", subprocess);

  async function run({ kind, bootstrap, topic, records, batchBytes }: Job): Promise<JobResult> {
    /** @returns the numbers that `summary` captures from the tool's output. */
    async function tool(name: string, args: readonly unknown[], summary: RegExp): Promise<number[]> {
      const output = await call([name, "--bootstrap-server", bootstrap, "--topic", topic, "--num-records", records, ...args].join("\t"));
      const match = summary.exec(output);
      if (match === null) throw new Error(`${name} printed no summary: ${output}`);
      return match.slice(1).map(Number);
    }

    function completed([count, recordsPerSecond]: readonly number[]): JobResult {
      if (count! < records) throw new Error(`${kind} completed only ${count} of ${records} records`);
      return { recordsPerSecond: recordsPerSecond! };
    }

    switch (kind) {
      case "produce": {
        const properties = ["acks=all", `batch.size=${batchBytes}`, `linger.ms=${lingerMs}`, "send.buffer.bytes=-1"];
        const args = ["--throughput", -1, "--payload-file", payloadFile, "--command-property", ...properties];
        return completed(await tool("ProducerPerformance", args, /(\d+) records sent, ([\d.]+) records\/sec[^\t]*99\.9th/));
      }
      case "consume": {
        const args = [
          "--group",
          randomUUID(),
          "--timeout",
          60_000,
          "--socket-buffer-size=-1",
          "--command-property",
          "max.poll.records=5000",
        ];
        // The last column is the rate without the time to join the group.
        return completed(await tool("ConsumerPerformance", args, /, (\d+)(?:, [-\d.]+){4}, ([\d.]+)\t$/));
      }
      case "latency": {
        // Its percentiles are truncated to whole milliseconds, so only the mean is of use.
        const [meanMs] = await tool("EndToEndLatency", ["--producer-acks", "all", "--record-size", valueBytes], /Avg latency: ([\d.]+)/);
        return { recordsPerSecond: 1_000 / meanMs!, meanMs: meanMs! };
      }
    }
  }

  return { subprocess, run };
}
