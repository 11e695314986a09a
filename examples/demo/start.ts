// `npm start`: writes real input to a three-node cluster while a leader is killed, reads it with a
// consumer group while a member is killed, replays it into a second topic, runs a queue whose
// worker is killed, and aggregates the input in a pipeline that is killed. Each step is checked.
// In a terminal the cluster stays up until Ctrl-C and keeps its data in .data; elsewhere it uses a
// temporary directory and exits.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import {
  adminCredentials,
  curlExample,
  exitCodes,
  failureOf,
  failureText,
  grouped,
  NodeLines,
  openSecurity,
  reachingFlags,
  remarkedCommand,
  shellWord,
  sized,
} from "../../packages/cli/src/index.ts";
import {
  ClusterError,
  connect,
  type PartitionOffset,
  type Producer,
  type Varve,
} from "../../packages/client/src/index.ts";
import { diffTopics, runReplay } from "../../packages/replay/src/index.ts";
import {
  adminFlags,
  killCommand,
  LocalCluster,
  protocolAddressesOf,
} from "../../packages/tools/local-cluster/src/index.ts";
import { programOf } from "../../scripts/program.mjs";
import { ConsumerPair, groupId } from "./consumer-pair.ts";
import { bold, dim, isTerminal, partitionList, report, say, watch } from "./demo-report.ts";
import { showAggregate } from "./exact-aggregate.ts";
import { inventory } from "./inventory.ts";
import { LeaderLoss } from "./leader-loss.ts";
import { queueGroupId, showQueue } from "./queue-takeover.ts";
import { Sums } from "./sums.ts";

const brokers = 3;
const topic = "inventory";
const copyTopic = "inventory.copy";
const partitions = 3;
/** Written after the consumer is killed, so that the other one has work to take over. */
const recordsAfterKill = 300;
/** The leader is killed after this many records, about a third of the input. */
const recordsBeforeLoss = 3_000;
/** From a record's send to its consumer, also across a kill. It leaves time for a failover on a busy machine. */
const delayMsMax = 20_000;
const stopMsMax = 60_000;
const root = join(import.meta.dirname, "../..");

const seconds = (sinceMs: number) => (performance.now() - sinceMs) / 1000;

/** Starts the nodes and prints their errors. After the demo it prints their exits and restarts too. */
class Nodes {
  #lines: NodeLines | undefined;
  showsAllEvents = false;

  async start(folder: string, shutdown: AbortController): Promise<LocalCluster> {
    const startedMs = performance.now();
    const { args, environment } = programOf(root, "varve");
    const cluster = await LocalCluster.open({
      folder,
      brokers: undefined,
      areRolesApart: false,
      openSecurity,
      port: isTerminal ? 7070 : 0,
      kafkaPort: "auto",
      gatewayPort: "auto",
      program: {
        file: process.execPath,
        args,
        environment: {
          ...environment,
          VARVE_LOG_LEVEL: "error",
          VARVE_SHUTDOWN_GRACE_MS: "5s",
          ...(process.env as Record<string, string>),
        },
      },
      isPretty: isTerminal,
      tell: (nodeId, event) => {
        if (this.showsAllEvents || event.kind === "line") this.#lines?.tell(nodeId, event);
      },
      say: (line) => process.stderr.write(`${line}\n`),
    });
    const { layout, supervisor, bootstrap, kafkaBootstrap, gatewayUrl } = cluster;
    this.#lines = new NodeLines(layout, isTerminal, (line) => process.stderr.write(`${line}\n`));
    process.once("exit", () => supervisor.killAll());
    const { stopRequested } = cluster;
    const stop = () => shutdown.abort(stopRequested.reason);
    if (stopRequested.aborted) stop();
    stopRequested.addEventListener("abort", stop);
    supervisor.start();
    try {
      await supervisor.whenServing(shutdown.signal);
    } catch (error) {
      await cluster.stop(stopMsMax);
      throw error;
    }
    const processes = `${layout.nodes.length} nodes, one process each`;
    report(
      "cluster",
      `${bold(bootstrap)} · ${processes} · data in ${folder} ${dim(`(up in ${grouped(performance.now() - startedMs)} ms)`)}`,
    );
    if (kafkaBootstrap !== undefined) report("kafka", `${bold(kafkaBootstrap)} · bootstrap servers for Kafka clients`);
    for (const [name, addresses] of Object.entries(protocolAddressesOf(layout)))
      report(name, bold(addresses.join(",")));
    if (gatewayUrl !== undefined) report("console", `${bold(gatewayUrl)} · also the HTTP API`);
    return cluster;
  }
}

/**
 * Creates the topic if needed.
 * @returns each partition's end offset.
 */
async function prepareTopic({ admin }: Varve): Promise<readonly PartitionOffset[]> {
  try {
    await admin.createTopic({ name: topic, partitions, replicationFactor: brokers });
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== "TOPIC_ALREADY_EXISTS") throw error;
  }
  const ends = await admin.listOffsets(topic, "latest");
  const existing = ends.reduce((sum, { offset }) => sum + (offset ?? 0), 0);
  const what = `${topic}, ${ends.length} partitions, each on ${brokers} nodes`;
  report("topic", `${what}${existing > 0 ? `, with ${grouped(existing)} records from earlier runs` : ""}`);
  return ends;
}

async function writeInventory(producer: Producer, loss: LeaderLoss, signal: AbortSignal): Promise<Sums> {
  const sums = new Sums();
  const ackMs: number[] = [];
  let fileBytes = 0;
  let failure: Error | undefined;
  let killing: ReturnType<LeaderLoss["killLeader"]> | undefined;
  const startedMs = performance.now();
  const unwatch = watch("written", () => `${grouped(sums.records)} files, ${sized(fileBytes)}`);
  try {
    for await (const { key, value, bytes } of inventory(join(root, "node_modules"))) {
      signal.throwIfAborted();
      sums.add(key, value);
      fileBytes += bytes;
      const sentMs = performance.now();
      const hasCapacity = producer.post(topic, { key, value }, (error, receipt) => {
        failure ??= error;
        if (receipt === undefined) return;
        ackMs.push(performance.now() - sentMs);
        loss.acked(receipt.partition);
      });
      if (sums.records === recordsBeforeLoss) killing = loss.killLeader(signal);
      if (!hasCapacity) await producer.ready({ signal });
      if (failure !== undefined) throw failure;
    }
    killing ??= loss.killLeader(signal);
    await producer.flush({ signal });
    if (failure !== undefined) throw failure;
  } finally {
    unwatch();
  }
  const { nodeId, partitions: led } = await killing;
  report(
    "killed",
    `node ${nodeId}, leader of ${partitionList(led)}, by SIGKILL during writes: failover took ${bold(`${grouped(loss.gapMs)} ms`)}`,
  );
  ackMs.sort((one, other) => one - other);
  const quantile = (part: number) =>
    `${(ackMs[Math.min(ackMs.length - 1, Math.floor(part * ackMs.length))] ?? 0).toFixed(1)} ms`;
  const tookS = seconds(startedMs);
  report(
    "written",
    `${grouped(sums.records)} records: every file of ${sums.packages} npm packages, ${sized(fileBytes)} read and hashed ${dim(
      `(${tookS.toFixed(1)} s, ${grouped(sums.records / tookS)} records/s; ack latency with fsync: p50 ${quantile(0.5)}, p99 ${quantile(0.99)})`,
    )}`,
  );
  return sums;
}

async function readBack(varve: Varve, starts: readonly PartitionOffset[], signal: AbortSignal): Promise<Sums> {
  const from = starts.map(({ partition, offset }) => ({ topic, partition, from: { offset: offset ?? 0 } }));
  const sums = new Sums();
  const startedMs = performance.now();
  const decoder = new TextDecoder();
  for await (const batch of varve.consume(from, { until: "end", signal }).batches()) {
    batch.forEach(({ key, value }) => {
      sums.add(key === null ? "" : decoder.decode(key), value ?? "");
    });
  }
  const tookS = seconds(startedMs);
  report(
    "read",
    `${grouped(sums.records)} records, ${sized(sums.bytes)} ${dim(`(${grouped(tookS * 1000)} ms, ${grouped(sums.records / tookS)} records/s)`)}`,
  );
  return sums;
}

function check(written: Sums, read: Sums): boolean {
  const [before, after] = [written.digest(), read.digest()];
  const isSame = before === after && written.records === read.records;
  if (isSame)
    report(
      "checked",
      `count, order within each package, SHA-256 of all records: ${bold("identical")} ${dim(`(${before.slice(0, 16)}…)`)}`,
    );
  else
    report(
      "checked",
      `MISMATCH: ${written.records} records went in with ${before}, ${read.records} came out with ${after}`,
    );
  return isSame;
}

async function showTakeover(varve: Varve, consumers: ConsumerPair, signal: AbortSignal): Promise<void> {
  const { victim, survivor } = consumers;
  await consumers.untilCaughtUp();
  const [a, b] = [victim, survivor].map(
    (member) => `${grouped(member.records)} records of ${partitionList(member.partitions)}`,
  );
  report("shared", `consumer A read ${a}, consumer B ${b}`);
  const records = [];
  for await (const { value } of inventory(join(root, "node_modules"))) {
    if (records.push({ value, partition: records.length % partitions }) === recordsAfterKill) break;
  }
  const killedMs = performance.now();
  await consumers.killVictim();
  await varve.send(topic, records, { signal });
  await consumers.untilCaughtUp();
  const took = bold(`${grouped(performance.now() - killedMs)} ms`);
  report(
    "killed",
    `consumer A by SIGKILL, then wrote ${records.length} more records: B took over ${partitionList(victim.partitions)} after ${took}`,
  );
  report(
    "consumed",
    `all ${grouped(consumers.distinctRecords)} records, ${grouped(consumers.duplicates)} of them twice; the group's lag is 0`,
  );
}

function checkDelays({ delaysMs }: ConsumerPair): boolean {
  const [medianMs, longestMs] = [delaysMs[delaysMs.length >> 1]!, delaysMs.at(-1)!];
  const isPrompt = longestMs <= delayMsMax;
  const verdict = `${isPrompt ? "within" : "NOT within"} the bound of ${grouped(delayMsMax)} ms`;
  report(
    "delay",
    `from send to consumer, through both kills: at most ${bold(`${grouped(longestMs)} ms`)}, ${verdict} ${dim(`(p50 ${grouped(medianMs)} ms)`)}`,
  );
  return isPrompt;
}

/** Replays this run's records. They keep their timestamps, so one time selects them in both topics. */
async function showReplay(varve: Varve, sinceMs: number, signal: AbortSignal): Promise<boolean> {
  const from = { timestamp: sinceMs };
  const startedMs = performance.now();
  const { written } = await runReplay(varve, { topic, from, to: { topic: copyTopic } }, { signal });
  report(
    "replayed",
    `${grouped(written)} records into ${copyTopic} ${dim(`(${grouped(performance.now() - startedMs)} ms)`)}`,
  );
  const { equal, missing, extra, changed, reordered } = await diffTopics(
    varve,
    { topic, from },
    { topic: copyTopic, from },
    { signal },
  );
  report(
    "diff",
    `${equal ? bold("empty") : "NOT empty"}: ${missing} missing, ${extra} extra, ${changed} changed, ${reordered} reordered`,
  );
  return equal;
}

/** @returns whether every check passed. */
async function demonstrate(cluster: LocalCluster, signal: AbortSignal): Promise<boolean> {
  const { bootstrap, security } = cluster;
  const sinceMs = Date.now();
  const credentials = cluster.security === undefined ? {} : await adminCredentials(cluster.security, signal);
  const varve = await connect(bootstrap, { ...credentials, signal });
  const starts = await prepareTopic(varve);
  const program = { file: process.execPath, ...programOf(root, "varve") };
  const connectionFlags = ["--bootstrap", bootstrap, ...(security === undefined ? [] : adminFlags(security))];
  const consumers = new ConsumerPair({ program, connectionFlags, varve, topic, starts, signal });
  try {
    await consumers.untilSharing();
    report("group", `${groupId}, with consumers A and B, one process each`);
    const loss = new LeaderLoss(cluster, varve, topic);
    const written = await writeInventory(varve.producer({ lingerMs: 5 }), loss, signal);
    const startedMs = performance.now();
    await loss.restart(signal);
    report(
      "restarted",
      `the node is up, and its replicas are in sync ${dim(`(${grouped(performance.now() - startedMs)} ms)`)}`,
    );
    if (!check(written, await readBack(varve, starts, signal))) return false;
    await showTakeover(varve, consumers, signal);
    if (!checkDelays(consumers)) return false;
  } finally {
    await consumers.stop();
  }
  const isEqual = await showReplay(varve, sinceMs, signal);
  const isDone = await showQueue(varve, { root, bootstrap, credentials, replicationFactor: brokers, signal });
  const isExact = await showAggregate(varve, { root, bootstrap, credentials, topic, signal });
  await varve.close();
  return isEqual && isDone && isExact;
}

function printNextSteps({ bootstrap, kafkaBootstrap, gatewayUrl, supervisor, security }: LocalCluster): void {
  const to = reachingFlags({ bootstrap, security }, new Map(Object.entries(process.env as Record<string, string>)));
  const kcat =
    security === undefined
      ? `kcat -b ${kafkaBootstrap?.split(",")[0]}`
      : `kcat -F ${shellWord(security.kcatConfigFile)}`;
  // In PowerShell, plain `npm` is a script that may not receive the `--`.
  const varve = `${process.platform === "win32" ? "npm.cmd" : "npm"} run -s varve --`;
  say("\n  In a second terminal:");
  say(`    ${varve} topic desc ${topic}${to}`);
  say(`    ${varve} consume ${topic} --count 3 --format json${to}`);
  say(`    ${varve} group why ${groupId}${to}`);
  say(`    ${varve} queue desc ${queueGroupId}${to}`);
  say(`    ${varve} topic create notes${to}`);
  say(`    echo hello | ${varve} produce notes${to}`);
  if (kafkaBootstrap !== undefined) say(remarkedCommand("    ", `${kcat} -C -t ${topic} -c 3`, "or any Kafka client"));
  if (gatewayUrl !== undefined) say(`    ${curlExample(gatewayUrl, topic, security)}`);
  say(
    remarkedCommand("    ", killCommand(supervisor.pidOf(supervisor.nodeIds[0]!)!), "kill a node and watch it restart"),
  );
  if (gatewayUrl !== undefined) say(`\n  The console is at ${bold(gatewayUrl)}`);
  say("\n  Press Ctrl-C to stop.");
}

async function main(): Promise<number> {
  const shutdown = new AbortController();
  const ended = once(shutdown.signal, "abort");
  const end = (reason: string) => {
    if (shutdown.signal.aborted) process.exit(exitCodes.interrupted.code);
    shutdown.abort(new Error(reason));
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => end(signal));
  // The launcher was killed.
  process.on("disconnect", () => end("disconnect"));
  say(
    `\n  ${bold("Varve")} · an append-only log; every write is fsynced on its in-sync replicas before it is acknowledged\n`,
  );
  const isTemporary = !isTerminal && process.env.VARVE_DATA_DIR === undefined;
  const folder = isTemporary ? mkdtempSync(join(tmpdir(), "varve-")) : (process.env.VARVE_DATA_DIR ?? ".data");
  const nodes = new Nodes();
  let cluster: LocalCluster | undefined;
  try {
    cluster = await nodes.start(folder, shutdown);
    const isSame = await demonstrate(cluster, shutdown.signal);
    if (isTerminal && isSame) {
      printNextSteps(cluster);
      nodes.showsAllEvents = true;
      await ended;
    }
    return isSame ? 0 : exitCodes.failed.code;
  } catch (error) {
    if (shutdown.signal.aborted) return isTerminal ? 0 : exitCodes.interrupted.code;
    const failure = failureOf(error, "up");
    if (failure === undefined) throw error;
    process.stderr.write(`${failureText(failure)}\n`);
    return failure.exitCode;
  } finally {
    nodes.showsAllEvents = false;
    await cluster?.stop(stopMsMax);
    if (isTemporary) rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    say(`\n  stopped; everything is synced${isTemporary ? " (temporary directory removed)" : ""}`);
  }
}

void main().then((code) => process.exit(code));
