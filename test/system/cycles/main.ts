// Runs fault cycles against real processes under load and checks the history; exits with 1 on a
// violation. Needs root, `ip`, `iptables` and `unshare`.
// With `--kafka`, librdkafka produces and consumes through the Kafka listener.

import process from "node:process";
import type { NodeId } from "@varve/model";
import { countOf, parseFlags } from "../../support/flags.ts";
import { Load } from "../load.ts";
import { NamespacedCluster } from "./cluster.ts";
import { brokers } from "./layout.ts";
import { librdkafkaClients, whyNoLibrdkafka } from "./librdkafka.ts";
import { inOwnNetwork, Network } from "./network.ts";
import { TopicChanges } from "./topic-changes.ts";

/** Bounded because the checker holds a whole history in memory. */
const cyclesPerHistory = 10;
const cycleMsMin = 10_000;
/** Covers faults both shorter and longer than the session timeout. */
const [faultMsMin, faultMsMax] = [2_000, 9_000];
/** These timeouts only catch hangs. */
const progressMsMax = 60_000;
const healedMsMax = 120_000;
const operationsPerSecondMin = 100;

const { values: flags } = parseFlags(
  "node test/system/cycles/main.ts [--cycles N] [--first N] [--kafka] [--kills-only]",
  {
    options: {
      cycles: { type: "string", default: "100" },
      first: { type: "string", default: "0" },
      kafka: { type: "boolean", default: false },
      "kills-only": { type: "boolean", default: false },
    },
  },
);

type Target = "leader" | "follower" | "controller" | "controllers" | "all";
type Kind = "killed" | "paused" | "cut off" | "deaf" | "mute";

const kinds: readonly Kind[] = flags["kills-only"] ? ["killed"] : ["killed", "paused", "cut off", "deaf", "mute"];
const plan: readonly { readonly target: Target; readonly kind: Kind }[] = [
  ...kinds.flatMap((kind) =>
    (["leader", "follower", "controller", "controllers"] as const).map((target) => ({ target, kind })),
  ),
  { target: "all", kind: "killed" },
];

const faultNames: Readonly<Record<Kind, string>> = {
  killed: "process-death",
  paused: "stall",
  "cut off": "isolate",
  deaf: "isolate",
  mute: "isolate",
};

async function targetsOf(
  target: Target,
  cluster: NamespacedCluster,
  load: Load,
  partition: number,
): Promise<readonly NodeId[]> {
  const leader = await load.leaderOf(partition);
  switch (target) {
    case "leader":
      return [leader];
    case "follower":
      return [cluster.brokers.find((nodeId) => nodeId !== leader)!];
    case "controller":
      return [await load.controller()];
    case "controllers": {
      // Two of three controllers, so the quorum is lost.
      const active = await load.controller();
      return [active, cluster.controllers.find((nodeId) => nodeId !== active)!];
    }
    case "all":
      return cluster.nodes;
  }
}

async function inject(kind: Kind, cluster: NamespacedCluster, nodes: readonly NodeId[]): Promise<void> {
  if (kind === "killed") await Promise.all(nodes.map((nodeId) => cluster.supervisor.kill(nodeId)));
  for (const nodeId of nodes) {
    if (kind === "paused") cluster.supervisor.pause(nodeId);
    if (kind === "cut off" || kind === "deaf") cluster.deafen(nodeId);
    if (kind === "cut off" || kind === "mute") cluster.mute(nodeId);
  }
}

async function heal(kind: Kind, cluster: NamespacedCluster, nodes: readonly NodeId[]): Promise<void> {
  if (kind === "killed") return cluster.start(nodes);
  if (kind === "paused") for (const nodeId of nodes) cluster.supervisor.resume(nodeId);
  else cluster.healNetwork();
}

/**
 * Injects and heals one fault.
 * @returns the violations.
 */
async function cycle(number: number, cluster: NamespacedCluster, load: Load): Promise<readonly string[]> {
  const { target, kind } = plan[number % plan.length]!;
  const nodes = await targetsOf(target, cluster, load, number % 3);
  const startedMs = performance.now();
  const operationsBefore = load.operations;
  for (const nodeId of nodes) load.fault(faultNames[kind], nodeId);
  await inject(kind, cluster, nodes);
  await sleep(faultMsMin + Math.random() * (faultMsMax - faultMsMin));
  const meanwhile = load.operations - operationsBefore;
  const endedMs = performance.now();
  await heal(kind, cluster, nodes);
  const gapMs = await load.progress(progressMsMax);
  await load.healed(healedMsMax);
  const healedMs = performance.now();
  const brokenMs = healedMs - startedMs;
  // Keep at least half of each cycle healthy, since some faults stop all progress.
  await sleep(Math.max(cycleMsMin - brokenMs, brokenMs));
  const tookMs = performance.now() - startedMs;
  const rate = ((load.operations - operationsBefore) / tookMs) * 1_000;
  print(
    `${String(number + 1).padStart(3)} ${target} (${nodes.join(", ")}) ${kind} for ${seconds(endedMs - startedMs)}: ${meanwhile} operations meanwhile, ` +
      `written to ${seconds(gapMs)} and healthy ${seconds(healedMs - endedMs)} after it, ${Math.round(rate)} operations/s over ${seconds(tookMs)}`,
  );
  return rate < operationsPerSecondMin
    ? [`cycle ${number + 1}: ${Math.round(rate)} operations a second are too few to show anything`]
    : [];
}

/**
 * Runs `count` cycles on a new cluster.
 * @returns the violations.
 */
async function runCycles(first: number, count: number, hasSeparateRoles: boolean): Promise<readonly string[]> {
  const controllers = hasSeparateRoles ? [101, 102, 103] : brokers;
  const network = new Network([...new Set([...brokers, ...controllers])]);
  const errors: string[] = [];
  const cluster = new NamespacedCluster(network, {
    controllers,
    flags: ["--log-level=error"],
    onLine: (nodeId, text) => errors.push(`node ${nodeId}: ${text}`),
  });
  try {
    await cluster.start();
    const clients = flags.kafka ? librdkafkaClients(cluster.kafkaBootstrap) : undefined;
    const load = await Load.start({ bootstrap: cluster.bootstrap, replicationFactor: 3, clients });
    await load.progress(progressMsMax);
    const changes = await TopicChanges.start(cluster.bootstrap);
    const violations: string[] = [];
    for (let number = first; number < first + count; number += 1)
      violations.push(...(await cycle(number, cluster, load)));
    violations.push(...(await changes.end()), ...(await load.end()), ...errors);
    acked += load.acked;
    print(
      `    ${load.acked} records acknowledged, ${changes.completed} topic changes completed, ${violations.length} violations`,
    );
    return violations;
  } finally {
    await cluster.stop();
    network.close();
  }
}

let acked = 0;

async function main(): Promise<number> {
  const missing = flags.kafka ? whyNoLibrdkafka() : undefined;
  if (missing !== undefined) {
    print(missing);
    return 1;
  }
  const [cycles, first] = [countOf("cycles", flags.cycles), countOf("first", flags.first)];
  const violations: string[] = [];
  for (let done = 0; done < cycles; done += cyclesPerHistory) {
    // Alternate between combined and separate roles.
    const hasSeparateRoles = (done / cyclesPerHistory) % 2 === 1;
    print(hasSeparateRoles ? "--- three brokers, three controllers" : "--- three combined nodes");
    const found = await runCycles(first + done, Math.min(cyclesPerHistory, cycles - done), hasSeparateRoles);
    for (const what of found.slice(0, 20)) print(what);
    violations.push(...found);
  }
  print(`cycles: ${cycles} played, ${acked} records acknowledged, ${violations.length} violations`);
  return violations.length === 0 ? 0 : 1;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1_000).toFixed(1)} s`;
}

function sleep(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.max(0, durationMs)));
}

process.exit(inOwnNetwork() ?? (await main()));
