// Runs a `varve bench` command: validates the workload, connects the clients and prints the result.

import process from "node:process";
import type { Admin, Varve } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import type { BenchmarkProgress, Workload } from "../../load/index.ts";
import { parseTopicSettings } from "../../parsing/topic-settings.ts";
import { counted, grouped, sized } from "../../terminal/table.ts";
import { figuresOf, meetsTargets, type Report, reportOf } from "./figures.ts";
import type { EndToEndFlags } from "./flags.ts";
import { progressLine, resultText, searchText } from "./print.ts";

/** The topic settings that a benchmark sets itself, because its disk limit depends on them. */
const managedSettings = ["segment.bytes", "cleanup.policy", "retention.bytes", "retention.ms"];

interface BenchRun {
  readonly workload: Workload & { readonly clients: number };
  readonly report: Report;
}

export async function runBench(mode: Workload["mode"], invocation: Invocation<EndToEndFlags>): Promise<number> {
  // A static import would put the load generator in the chunk that every command loads.
  const { Benchmark, diskBytesMin, highestRate, withTemporaryTopic } = await import("../../load/index.ts");
  const { flags, output, say, signal } = invocation;
  const workload = workloadOf(mode, invocation);
  validate(workload, diskBytesMin(workload));
  const isText = flags.format === "text";
  const redraws = isText && !flags.quiet && process.stderr.isTTY === true;
  const redraw = (line: string) => redraws && process.stderr.write(`\r\u001b[K${line}`);
  let hasLeftBehind = false;

  function onProgress(progress: BenchmarkProgress): void {
    const { phase } = progress;
    const figures = figuresOf(workload, progress);
    if (redraws) redraw(progressLine(phase, figures));
    else if (!flags.quiet)
      say(isText ? progressLine(phase, figures) : JSON.stringify({ progress: { phase, ...figures } }));
  }

  function onLeftBehind(kind: "topic" | "group", name: string, { message }: Error): void {
    const warning = `could not delete ${name} (${message}); run \`varve ${kind} remove ${name} --yes\``;
    say(isText ? `varve: ${warning}` : JSON.stringify({ warning, [kind]: name }));
    hasLeftBehind = true;
  }

  function runOnce(admin: Admin, workload: Workload): Promise<BenchRun> {
    signal.throwIfAborted();
    return withTemporaryTopic(admin, workload, onLeftBehind, async ({ name: topic, replicationFactor }) => {
      const layout = `${counted(flags.partitions, "partition")}, replication factor ${replicationFactor}`;
      const pace = workload.rate === undefined ? "" : `, ${grouped(workload.rate)} records/s`;
      if (isText && !flags.quiet)
        say(`${topic}: ${layout}, ${counted(flags.clients, "client")}, values of ${sized(flags.size)}${pace}`);
      const running = withClients(invocation, (clients) =>
        new Benchmark({ clients, admin, topic, workload, signal, onProgress }).run(),
      );
      const report = reportOf(workload, replicationFactor, await running.finally(() => redraw("")));
      return { workload: { ...workload, replicationFactor, clients: flags.clients }, report };
    });
  }

  /** Prints a run, and returns whether it met its targets. */
  function print({ workload, report }: BenchRun, search?: object): boolean {
    if (isText) output.print(resultText(workload, report));
    else output.json({ workload, ...report, search });
    return meetsTargets(report);
  }

  /** Runs at full speed and then at lower rates, and prints the fastest run that held, or else the slowest. */
  async function search(admin: Admin, p99Ms: number): Promise<boolean> {
    const runs = [await runOnce(admin, { ...workload, p99Ms: undefined })];
    const rate = await highestRate(Math.max(2, runs[0]!.report.recordsPerSecond), async (rate) => {
      runs.push(await runOnce(admin, { ...workload, rate }));
      return meetsTargets(runs.at(-1)!.report);
    });
    // The slowest run that missed shows what the limit was.
    const limit = runs.findLast(({ report }) => !meetsTargets(report)) ?? runs[0]!;
    const isClientLimit = limit.report.client.isSaturated;
    const shown = runs.findLast(({ workload }) => workload.rate === rate) ?? limit;
    const tried = runs.map(({ workload, report }) => ({ rate: workload.rate ?? null, ...report }));
    const isMet = print(shown, { highestRate: rate, isClientLimit, runs: tried });
    if (isText) output.print(searchText(p99Ms, rate, isClientLimit && !shown.report.client.isSaturated));
    return isMet;
  }

  const { rate, p99Ms } = workload;
  const isMet = await withCluster(invocation, async ({ admin }) =>
    rate === undefined && p99Ms !== undefined ? search(admin, p99Ms) : print(await runOnce(admin, workload)),
  );
  return exitCodes[!isMet ? "conditionNotMet" : hasLeftBehind ? "partial" : "ok"].code;
}

function withClients<T>(
  invocation: Invocation<EndToEndFlags>,
  work: (clients: readonly Varve[]) => Promise<T>,
  connected: readonly Varve[] = [],
): Promise<T> {
  if (connected.length === invocation.flags.clients) return work(connected);
  return withCluster(invocation, (client) => withClients(invocation, work, [...connected, client]));
}

function workloadOf(mode: Workload["mode"], { flags }: Invocation<EndToEndFlags>): Workload {
  return {
    mode,
    valueBytes: flags.size,
    rate: flags.rate,
    p99Ms: flags.p99,
    keys: flags.keys,
    group: flags.group,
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

function validate({ topicConfig, diskBytes, p99Ms, lingerMs }: Workload, diskBytesMin: number): void {
  const problems = managedSettings
    .filter((key) => key in topicConfig)
    .map((key) => `--config cannot set ${key}; --disk limits the topic's size`);
  if (diskBytes < diskBytesMin) {
    problems.push(
      `--disk must be at least ${Math.ceil(diskBytesMin / 2 ** 20)}MiB with these --partitions, --size and --batch-bytes`,
    );
  }
  if (p99Ms !== undefined && p99Ms <= lingerMs) problems.push("--p99 must be above --linger, which records wait for");
  if (problems.length > 0) throw new UsageError(problems);
}
