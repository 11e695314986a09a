// Real churn through every protocol. In each round, the workloads run once on three real nodes, as a new user and
// under new names. After each round the nodes and this client are measured, and their usage must stay flat.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { Random } from "@varve/sim";
import { portableWorkloads } from "../../sim/product/workloads/index.ts";
import { statefulPipelines } from "../../sim/product/workloads/state.ts";
import { superUser } from "../../sim/security/plan.ts";
import { countOf, parseFlags, usageError } from "../../support/flags.ts";
import { settingsOf } from "../workload-settings.ts";
import { ProbedNode } from "./churn/probed-node.ts";
import { realWorkloads } from "./churn/real-workloads.ts";
import { growthOf, measureUsage, samplesMin, type Usage } from "./churn/usage.ts";
import { type ChurnCluster, live, persist } from "./churn/workload-life.ts";

const usage =
  "node test/system/ageing/churn.ts [--minutes N] [--cpu-percent N] [--with WORKLOAD,…] [--snapshots DIRECTORY]";
const { values } = parseFlags(usage, {
  options: {
    minutes: { type: "string", default: "60" },
    "cpu-percent": { type: "string", default: "20" },
    with: { type: "string" },
    snapshots: { type: "string" },
  },
});
const durationMs = countOf("minutes", values.minutes) * 60_000;
const coreShare = countOf("cpu-percent", values["cpu-percent"]) / 100;
// The prefix keeps a workload's topic apart from its protocol's default topic.
const known = [...portableWorkloads, ...realWorkloads].map((workload) => ({
  ...workload,
  name: `churn-${workload.name}`,
}));
const named = (name: string) =>
  known.find((workload) => workload.name === `churn-${name}`) ?? usageError(`there is no workload ${name}`);
const workloads = values.with?.split(",").map(named) ?? known;
/** These workloads differ only in the SDK's code, and would take a third of a round. So they take turns. */
const alternating = values.with === undefined ? statefulPipelines.map(({ name }) => named(name)) : [];

/** A workload mostly waits, so several run at once. */
const lanes = 6;
/** The longest wait for the CPU share before a run. Idle nodes alone may use more than a small share. */
const pauseMsMax = 30_000;
/** Lets the nodes close the round's connections and delete its logs. */
const settleMs = 5_000;

function cpuSecondsOf(nodes: readonly ProbedNode[]): number {
  const { user, system } = process.cpuUsage();
  return nodes.reduce((sum, node) => sum + node.cpuSeconds(), (user + system) / 1e6);
}

async function runRound(cluster: ChurnCluster, round: number, isOverShare: () => boolean): Promise<void> {
  const resting = alternating.filter((_, at) => at !== round % alternating.length);
  const waiting = workloads.filter((workload) => !resting.includes(workload)).values();
  async function runLane(): Promise<void> {
    for (const workload of waiting) {
      for (const untilMs = performance.now() + pauseMsMax; isOverShare() && performance.now() < untilMs;)
        await delay(200 + cluster.random.below(1_000));
      await live(cluster, workload, round);
    }
  }
  await Promise.all(Array.from({ length: lanes }, runLane));
}

/** One node and the client get a snapshot after every third round. */
function snapshotFileOf(name: string, round: number): string {
  const isDue = values.snapshots !== undefined && round % 3 === 0 && ["node-3", "client"].includes(name);
  return isDue ? resolve(values.snapshots!, `${name}-round${round}.heapsnapshot`) : "";
}

function textOf({ heapBytes, bufferBytes, descriptors }: Usage): string {
  return `${(heapBytes / 2 ** 20).toFixed(2)} + ${(bufferBytes / 2 ** 20).toFixed(1)} MiB, ${descriptors} fds`;
}

/** @returns each process's usage after each round. */
async function churn(cluster: ChurnCluster, nodes: readonly ProbedNode[]): Promise<ReadonlyMap<string, Usage[]>> {
  const measured = [...nodes, { name: "client", usage: async (file: string) => measureUsage(file) }];
  const series = new Map(measured.map(({ name }) => [name, [] as Usage[]]));
  const [startMs, startCpuSeconds] = [performance.now(), cpuSecondsOf(nodes)];
  const elapsedMs = () => performance.now() - startMs;
  const usedShare = () => (1_000 * (cpuSecondsOf(nodes) - startCpuSeconds)) / elapsedMs();
  for (let round = 1; round <= samplesMin || elapsedMs() < durationMs; round += 1) {
    await runRound(cluster, round, () => usedShare() > coreShare);
    await delay(settleMs);
    for (const one of measured) series.get(one.name)!.push(await one.usage(snapshotFileOf(one.name, round)));
    const usages = Array.from(series, ([name, samples]) => `${name} ${textOf(samples.at(-1)!)}`);
    const pace = `${(elapsedMs() / 60_000).toFixed(1)} min, ${Math.round(100 * usedShare())}% of a core`;
    console.log(`round ${round}, ${pace}: ${usages.join("; ")}`);
  }
  return series;
}

async function main(): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "varve-churn-"));
  const remove = () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  stack.defer(remove);
  const settings = await settingsOf(known);
  const nodes = settings.map((own) => stack.use(new ProbedNode(directory, own)));
  process.once("exit", remove);
  await Promise.all(nodes.map(({ started }) => started));
  console.log(`${workloads.length} workloads; nodes ${nodes.map(({ pid }) => pid).join(", ")} in ${directory}`);
  const bootstrap = settings.map(({ listener }) => listener!);
  const resident = await persist("connecting", () => connect(bootstrap, { auth: superUser, onWarning() {} }));
  stack.defer(() => resident.close({ signal: AbortSignal.abort() }).catch(() => {}));
  const series = await churn({ nodes: settings, resident, random: new Random(1) }, nodes);
  const verdicts = [...series].flatMap(([name, samples]) => growthOf(samples).map((growth) => ({ name, ...growth })));
  for (const { name, text, isFlat } of verdicts) console.log(`${isFlat ? "flat " : "GROWS"} ${name}: ${text}`);
  return verdicts.every(({ isFlat }) => isFlat) ? 0 : 1;
}

// The handlers of "exit" end the nodes.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));
// A failed run leaves its clients open.
process.exit(await main());
