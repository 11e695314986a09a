// Runs a `varve bench` command: validates the workload, connects the clients and prints the result.

import process from "node:process";
import type { Varve } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import type { BenchmarkProgress, Workload } from "../../load/index.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { counted, sized } from "../../terminal/table.ts";
import type { WriteFlags } from "./flags.ts";
import { figuresOf, progressLine, resultText } from "./print.ts";

/** The topic settings that a benchmark sets itself, because its disk limit depends on them. */
const managedSettings = ["segment.bytes", "cleanup.policy", "retention.bytes", "retention.ms"];

export async function runBench(mode: Workload["mode"], invocation: Invocation<WriteFlags>): Promise<number> {
  // A static import would put the load generator in the chunk that every command loads.
  const { Benchmark, diskBytesMin, withTemporaryTopic } = await import("../../load/index.ts");
  const { flags, output, say, signal } = invocation;
  const workload = workloadOf(mode, invocation);
  validate(workload, diskBytesMin(workload));
  const isText = flags.format === "text";
  const redraws = isText && !flags.quiet && process.stderr.isTTY === true;
  const redraw = (line: string) => redraws && process.stderr.write(`\r\u001b[K${line}`);
  let exitCode: number = exitCodes.ok.code;

  function onProgress(progress: BenchmarkProgress): void {
    const { phase } = progress;
    const figures = figuresOf(workload, progress);
    if (redraws) redraw(progressLine(phase, figures));
    else if (!flags.quiet)
      say(isText ? progressLine(phase, figures) : JSON.stringify({ progress: { phase, ...figures } }));
  }

  function onLeftBehind(topic: string, { message }: Error): void {
    const warning = `could not delete ${topic} (${message}); run \`varve topic remove ${topic} --yes\``;
    say(isText ? `varve: ${warning}` : JSON.stringify({ warning, topic }));
    exitCode = exitCodes.partial.code;
  }

  await withCluster(invocation, ({ admin }) =>
    withTemporaryTopic(admin, workload, onLeftBehind, async ({ name: topic, replicationFactor }) => {
      const layout = `${counted(flags.partitions, "partition")}, replication factor ${replicationFactor}`;
      if (isText && !flags.quiet)
        say(`${topic}: ${layout}, ${counted(flags.clients, "client")}, values of ${sized(flags.size)}`);
      const running = withClients(invocation, (clients) =>
        new Benchmark({ clients, topic, workload, signal, onProgress }).run(),
      );
      const figures = figuresOf(workload, await running.finally(() => redraw("")));
      if (isText) output.print(resultText(workload, figures));
      else output.json({ workload: { ...workload, replicationFactor, clients: flags.clients }, ...figures });
    }),
  );
  return exitCode;
}

function withClients<T>(
  invocation: Invocation<WriteFlags>,
  work: (clients: readonly Varve[]) => Promise<T>,
  connected: readonly Varve[] = [],
): Promise<T> {
  if (connected.length === invocation.flags.clients) return work(connected);
  return withCluster(invocation, (client) => withClients(invocation, work, [...connected, client]));
}

function workloadOf(mode: Workload["mode"], { flags }: Invocation<WriteFlags>): Workload {
  return {
    mode,
    valueBytes: flags.size,
    rate: flags.rate,
    partitions: flags.partitions,
    replicationFactor: flags["replication-factor"],
    topicConfig: parseTopicSettings("--config", flags.config),
    acks: flags.acks,
    compression: flags.compression,
    lingerMs: flags.linger,
    batchBytes: flags["batch-bytes"],
    warmupMs: flags.warmup,
    durationMs: flags.duration,
    diskBytes: flags.disk,
    timeoutMs: flags.timeout,
  };
}

function validate({ topicConfig, diskBytes }: Workload, diskBytesMin: number): void {
  const problems = managedSettings
    .filter((key) => key in topicConfig)
    .map((key) => `--config cannot set ${key}; --disk limits the topic's size`);
  if (diskBytes < diskBytesMin) {
    problems.push(
      `--disk must be at least ${Math.ceil(diskBytesMin / 2 ** 20)}MiB with these --partitions, --size and --batch-bytes`,
    );
  }
  if (problems.length > 0) throw new UsageError(problems);
}
