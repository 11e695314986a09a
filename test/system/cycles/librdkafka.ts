// Drives the load through the Kafka listener with librdkafka, one Python process per client.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import type { Writable } from "node:stream";
import { ClusterError } from "@varve/model";
import type { SentRecord } from "../../support/workload/records.ts";
import { type LoadClients, type LoadConsumer, type LoadProducer, timeoutMs } from "../load-clients.ts";

const python = process.env.VARVE_TEST_PYTHON ?? "python3";

interface DeliveryReport {
  /** Counts the producer's records from 0. */
  readonly number: number;
  readonly offset: number;
  readonly error: string | null;
}

export function whyNoLibrdkafka(): string | undefined {
  return spawnSync(python, ["-c", "import confluent_kafka"]).status === 0
    ? undefined
    : `${python} lacks the confluent-kafka package`;
}

/** @param settings more of librdkafka's properties, for every client. */
export function librdkafkaClients(bootstrap: string, settings: Readonly<Record<string, number>> = {}): LoadClients {
  const json = JSON.stringify(settings);
  return {
    producer: async (topic) => producerOf(start("produce", bootstrap, topic, String(timeoutMs), json)),
    consumer: async (topic, partitionCount) =>
      consumerOf(start("consume", bootstrap, topic, String(partitionCount), json)),
  };
}

interface ClientProcess {
  readonly stdin: Writable;
  readonly lines: Interface;
  readonly stop: () => Promise<void>;
}

function start(...args: readonly string[]): ClientProcess {
  const child = spawn(python, [join(import.meta.dirname, "librdkafka.py"), ...args], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  const stop = async () => {
    child.stdin.end();
    await exited;
  };
  return { stdin: child.stdin, lines: createInterface(child.stdout), stop };
}

function producerOf({ stdin, lines, stop }: ClientProcess): LoadProducer {
  const pending = new Map<number, PromiseWithResolvers<DeliveryReport>>();
  let sentCount = 0;
  lines.on("line", (line) => {
    const report: DeliveryReport = JSON.parse(line);
    pending.get(report.number)!.resolve(report);
    pending.delete(report.number);
  });
  const failPending = () => {
    for (const { reject } of pending.values()) reject(new Error("the librdkafka producer exited"));
  };
  lines.on("close", failPending);
  stdin.on("error", failPending);
  return {
    async send(record) {
      const delivery = Promise.withResolvers<DeliveryReport>();
      pending.set(sentCount++, delivery);
      stdin.write(`${JSON.stringify(record)}\n`, (error) => error && failPending());
      const report = await delivery.promise;
      if (report.error !== null) throw new ClusterError("UNKNOWN_SERVER_ERROR", report.error);
      return report;
    },
    [Symbol.asyncDispose]: stop,
  };
}

function consumerOf({ lines, stop }: ClientProcess): LoadConsumer {
  const batches = lines[Symbol.asyncIterator]();
  const bytesOf = (text: string | null) => (text === null ? null : Buffer.from(text, "latin1"));
  return {
    async take() {
      const line = await batches.next();
      if (line.done) throw new Error("the librdkafka consumer exited");
      const records: readonly (SentRecord & { partition: number; offset: number })[] = JSON.parse(line.value);
      return records.map((record) => ({
        ...record,
        key: bytesOf(record.key),
        value: bytesOf(record.value),
        headers: record.headers.map(([key, value]) => ({ key, value: bytesOf(value) })),
      }));
    },
    [Symbol.asyncDispose]: stop,
  };
}
