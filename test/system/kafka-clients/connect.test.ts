// Two Kafka Connect workers in distributed mode, with their group and internal topics on Varve.

import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startJava, whyNoKafka } from "../../peers/kafka/jvm.ts";
import type { Subprocess } from "../../peers/subprocess.ts";
import { describeWithCluster, eventually, logOnFailure, slowStart } from "./cluster.ts";
import { writeGuideConfig } from "./guide.ts";
import { sdkRead, valuesOf } from "./records.ts";

describeWithCluster({ name: "Kafka Connect", skipReason: whyNoKafka() }, (cluster) => {
  async function startWorker(id: number): Promise<Subprocess> {
    const config = writeGuideConfig(cluster.directory, "worker.properties", {
      "bootstrap.servers": cluster.bootstrap,
      listeners: `http://${cluster.address("spare", id)}`,
      "plugin.discovery": "service_load",
      "heartbeat.interval.ms": 300,
      "offset.flush.interval.ms": 300,
      "scheduled.rebalance.max.delay.ms": 0,
    });
    const worker = await startJava("org.apache.kafka.connect.cli.ConnectDistributed", [config]);
    logOnFailure(`worker ${id}`, worker);
    onTestFinished(() => worker.stop("SIGKILL"));
    await eventually(() => rest(id, "health"), slowStart);
    return worker;
  }

  async function rest(workerId: number, path: string, body?: object) {
    const request = body && {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    };
    const response = await fetch(`http://${cluster.address("spare", workerId)}/${path}`, request);
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    return JSON.parse(text);
  }

  function untilTasksRunOn(workerIds: readonly number[]): Promise<void> {
    return eventually(async () => {
      const tasks = await Promise.all(["source", "sink"].map((name) => rest(2, `connectors/${name}/tasks/0/status`)));
      expect(tasks).toMatchObject([{ state: "RUNNING" }, { state: "RUNNING" }]);
      expect(tasks.map((task) => task.worker_id).sort()).toEqual(workerIds.map((id) => cluster.address("spare", id)));
    });
  }

  test("copies a file through a topic while its tasks move from one worker to another", async () => {
    const topic = await cluster.createTopic();
    const [input, output] = [join(cluster.directory, "input.txt"), join(cluster.directory, "output.txt")];
    const lines: string[] = [];
    async function copy(line: string): Promise<void> {
      lines.push(line);
      appendFileSync(input, `${line}\n`);
      await eventually(async () => {
        expect(readFileSync(output, "utf8")).toBe(readFileSync(input, "utf8"));
        expect(await cluster.committed("connect-sink")).toEqual([lines.length]);
        expect(valuesOf(await sdkRead(cluster, "connect-offsets"))).toContain(
          `{"position":${readFileSync(input).length}}`,
        );
      });
    }

    const first = await startWorker(1);
    // Connect responds with 409 during a rebalance.
    await eventually(() =>
      rest(1, "connectors/source/config", { "connector.class": "FileStreamSource", file: input, topic }),
    );
    await eventually(() =>
      rest(1, "connectors/sink/config", { "connector.class": "FileStreamSink", file: output, topics: topic }),
    );
    await copy("one worker");

    await startWorker(2);
    await untilTasksRunOn([1, 2]);
    await copy("two workers");

    await first.stop("SIGTERM");
    await untilTasksRunOn([2, 2]);
    await copy("the leader has left");
    expect(valuesOf(await sdkRead(cluster, topic))).toEqual(lines);
  });
});
