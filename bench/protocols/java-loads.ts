// The load generators for RabbitMQ, Artemis and Pulsar: one publisher and one consumer of persistent 1 KiB messages on one queue.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { installArtemis } from "../../test/peers/artemis.ts";
import { fetchJars } from "../../test/peers/kafka/jvm.ts";
import { pulsarClassPath } from "../../test/peers/pulsar/standalone.ts";
import { Subprocess } from "../../test/peers/subprocess.ts";

/** Each run starts a JVM, whose first seconds are not counted. */
const warmUpSeconds = 6;
/** The optimizing compiler would take one of two cores for longer than a run lasts. */
const clientJvm = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms512m", "-Xmx512m"];

export interface PerfTestResult {
  /** The lower of the confirmed and the received rate. */
  readonly perSecond: number;
  /** From publish to delivery: the median of each second's 99th percentile. */
  readonly p99Ms: number;
}

/** AMQP 0-9-1 on a quorum queue, with confirms and manual acks. @param rate undefined for the peak. */
export async function perfTest(port: number, queue: string, seconds: number, rate?: number): Promise<PerfTestResult> {
  const jars = await fetchJars(readFileSync(join(import.meta.dirname, "perf-test/pom.xml")));
  using resources = new DisposableStack();
  const directory = resources.adopt(mkdtempSync(join(tmpdir(), "varve-bench-")), (path) =>
    rmSync(path, { recursive: true }),
  );
  const table = join(directory, "seconds.csv");
  const args = [
    ...["--uri", `amqp://guest:guest@127.0.0.1:${port}`, "--queue", queue, "--quorum-queue", "--flag", "persistent"],
    ...["--size", "1024", "--confirm", "1000", "--qos", "1000", "--multi-ack-every", "100"],
    ...["--time", String(warmUpSeconds + seconds), "--output-file", table],
    ...(rate === undefined ? [] : ["--rate", String(Math.round(rate))]),
  ];
  await java(["-cp", join(jars, "*"), "com.rabbitmq.perf.PerfTest", ...args]);
  const [names, ...lines] = readFileSync(table, "utf8")
    .trim()
    .split("\n")
    .map((line) => line.split(","));
  const column = (prefix: string) => {
    const at = names!.findIndex((name) => name.startsWith(prefix));
    return lines.slice(warmUpSeconds).map((line) => Number(line[at]));
  };
  const p99s = column("99th p. consumer").sort((a, b) => a - b);
  return {
    perSecond: Math.min(meanOf(column("confirmed")), meanOf(column("received"))),
    p99Ms: p99s[p99s.length >> 1]! / 1_000,
  };
}

/** Qpid JMS, with 1,000 sends in flight. @returns the lower of the completed and the received rate. */
export async function artemisPerf(port: number, queue: string, seconds: number): Promise<number> {
  const home = await installArtemis();
  const output = await java([
    ...[
      `-Dartemis.home=${home}`,
      "-cp",
      join(home, "lib/artemis-boot.jar"),
      "org.apache.activemq.artemis.boot.Artemis",
    ],
    ...["perf", "client", "--protocol", "AMQP", "--url", `amqp://127.0.0.1:${port}`, "--persistent"],
    ...["--message-size", "1024", "--max-pending", "1000", "--duration", String(warmUpSeconds + seconds)],
    `queue://${queue}`,
  ]);
  const rateOf = (label: string) => {
    const matches = output.matchAll(new RegExp(`^--- ${label}: +(\\d+) msg/sec`, "gm"));
    return meanOf(Array.from(matches, ([, rate]) => Number(rate)).slice(warmUpSeconds));
  };
  return Math.min(rateOf("completed"), rateOf("received"));
}

/** @returns the lower of the confirmed and the received rate. */
export async function pulsarLoad(port: number, topic: string, seconds: number): Promise<number> {
  const program = ["-cp", await pulsarClassPath("client"), join(import.meta.dirname, "PulsarLoad.java")];
  const output = await java([...program, `127.0.0.1:${port}`, topic, "1024", String(warmUpSeconds), String(seconds)]);
  const [, confirmed, received] = /^rates (\S+) (\S+)$/m.exec(output) ?? [];
  return meanOf([Math.min(Number(confirmed), Number(received))]);
}

async function java(args: readonly string[]): Promise<string> {
  await using child = new Subprocess("java", [...clientJvm, ...args]);
  return await child.output();
}

function meanOf(values: readonly number[]): number {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  if (Number.isNaN(mean)) throw new Error("the load generator reported no rate");
  return mean;
}
