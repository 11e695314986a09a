// Takes real nodes through gray failures that have several steps, or that need more than three nodes.
// Needs what main.ts needs, except librdkafka.

import assert from "node:assert/strict";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import { Subprocess } from "../../peers/subprocess.ts";
import { formatTally, nothing } from "../../runner/tally.ts";
import { parseFlags, usageError } from "../../support/flags.ts";
import { bareEnvironment, varve as script } from "../../support/processes/server-process.ts";
import { NamespacedCluster } from "../cycles/cluster.ts";
import { clientAddress, inOwnNetwork, whyNoNamespaces } from "../cycles/network.ts";
import { Machines } from "./machines/machines.ts";
import { until } from "./trial.ts";

interface Stage {
  readonly machines: Machines;
  readonly cluster: NamespacedCluster;
  readonly varve: Varve;
  /** The nodes, with the active controller last. */
  readonly ids: readonly number[];
  readonly logs: readonly string[];
  /** Writes to each partition of the topic "t" at this interval, until the story ends. */
  keepWriting(intervalMs: number): void;
}

const partitionsOf = async ({ varve }: Stage, topic = "t") => (await varve.admin.describeTopic(topic)).partitions;
const seatsOf = async (stage: Stage, id: number) =>
  (await partitionsOf(stage)).filter(({ inSyncReplicas }) => inSyncReplicas.includes(id)).length;

/** Waits for a condition, and prints how long that took. */
async function awaited(what: string, withinMs: number, condition: () => Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  assert(await until(condition, withinMs), `not within ${withinMs} ms: ${what}`);
  print(`  ${what}: ${((performance.now() - startMs) / 1_000).toFixed(1)} s`);
}

async function demoteForSlowDisk(stage: Stage, syncDelayMs: number, intervalMs: number): Promise<number> {
  const slow = stage.ids[0]!;
  stage.machines.set(slow, { syncDelayMs });
  stage.keepWriting(intervalMs);
  await awaited("the slow node leaves the ISRs", 60_000, async () => (await seatsOf(stage, slow)) === 0);
  return slow;
}

const stories: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  async "slow-restart"(stage) {
    const { machines, cluster, ids } = stage;
    machines.set(ids[0]!, { syncDelayMs: 35 });
    stage.keepWriting(4);
    await sleep(2_000);
    await cluster.supervisor.stop([ids[0]!], 60_000);
    await sleep(1_000);
    cluster.supervisor.start([ids[0]!]);
    await awaited("the restarted node is in every ISR", 11_000, async () => (await seatsOf(stage, ids[0]!)) === 3);
  },

  async "slow-readmission"(stage) {
    const slow = await demoteForSlowDisk(stage, 120, 20);
    await stage.varve.admin.settings.alter({ set: { "auto.demotion.enable": "false" } });
    await awaited("the readmitted node is in every ISR", 15_000, async () => (await seatsOf(stage, slow)) === 3);
  },

  async "slow-recall"(stage) {
    await demoteForSlowDisk(stage, 600, 250);
    await stage.cluster.supervisor.stop([stage.ids[1]!], 60_000);
    assert(!stage.logs.some((line) => line.includes("stopping although it is not safe")), "the stop was not safe");
    for (const { inSyncReplicas } of await partitionsOf(stage)) assert.equal(inSyncReplicas.length, 2);
  },

  async "second-copy"(stage) {
    const config = { "min.insync.replicas": 1 };
    await stage.varve.admin.createTopic({ name: "pairs", partitions: 6, replicationFactor: 2, config });
    await demoteForSlowDisk(stage, 200, 100);
    await stage.cluster.supervisor.kill(stage.ids[1]!);
    await awaited("every partition has a live leader", 30_000, async () =>
      (await partitionsOf(stage, "pairs")).every(({ leader }) => leader !== undefined && leader !== stage.ids[1]),
    );
  },

  async "client-packets"({ machines, cluster, ids }) {
    machines.network.dropMatching(ids[0]!, [`INPUT -s ${clientAddress} -m length --length 1401:65535`]);
    const args = [script, "cluster", "health", "--format=json", `--bootstrap=${cluster.bootstrap}`];
    const command = new Subprocess(process.execPath, args, bareEnvironment());
    assert.equal(await command.exited, 0);
    const named = JSON.parse(command.stdout).findings.filter(({ next }: { next: string }) => next.includes("MTU"));
    assert.partialDeepStrictEqual(named, [{ kind: "address-unreachable", brokerId: ids[0] }]);
    assert.equal(named.length, 1);
  },

  async "hung-disks"(stage) {
    // A producer's first send needs the controller's disk, and would never reach the brokers.
    await stage.varve.send("t", { value: "v" });
    stage.keepWriting(100);
    for (const id of stage.ids) stage.machines.set(id, { syncsHang: true });
    await sleep(5_000);
    for (let round = 0; round < 4; round++) {
      const health = await stage.varve.admin.describeHealth();
      const problems = healthProblems(health);
      assert.match(problems[0]!.what, /disk/, `round ${round}: ${JSON.stringify(health)}`);
      assert.deepEqual(
        problems.filter(({ what, next }) => what.endsWith(" down") || next.startsWith("start")),
        [],
      );
      await sleep(1_000);
    }
  },

  async "five-two-pairs"(stage) {
    const { varve, machines, ids } = stage;
    const [a, b, c, d] = ids as [number, number, number, number];
    const moves = [
      [a, c, d],
      [c, a, b],
    ].map((replicas, partition) => ({ topic: "t", partition, replicas }));
    await varve.admin.reassignPartitions(moves);
    await sleep(5_000);
    await varve.admin.electLeaders(moves, "preferred");
    assert.partialDeepStrictEqual(await partitionsOf(stage), [{ leader: a }, { leader: c }]);
    for (const one of [a, b])
      for (const other of [c, d]) {
        machines.network.drop(one, other);
        machines.network.drop(other, one);
      }
    let isAcked = false;
    const writes = Promise.all([0, 1].map((partition) => varve.send("t", { value: "v", partition })));
    writes.then(() => (isAcked = true)).catch(() => {});
    await awaited("both sides' partitions take writes", 25_000, async () => isAcked);
  },
};

const usage = `node test/system/gray-failures/stories.ts [${Object.keys(stories).join(" | ")}]… [--logs]`;
const { values: flags, positionals } = parseFlags(usage, {
  allowPositionals: true,
  options: { logs: { type: "boolean", default: false } },
});

async function play(name: string): Promise<void> {
  const brokers = name.startsWith("five-") ? [1, 2, 3, 4, 5] : [1, 2, 3];
  await using owned = new AsyncDisposableStack();
  const machines = owned.use(new Machines(brokers));
  const logs: string[] = [];
  const cluster = new NamespacedCluster(machines.network, {
    brokers,
    variablesOf: (nodeId) => machines.variablesOf(nodeId),
    onLine(nodeId, text) {
      logs.push(text);
      if (flags.logs) print(`node ${nodeId}: ${text}`);
    },
  });
  owned.defer(async () => {
    machines.heal();
    await Promise.all(brokers.map((nodeId) => cluster.supervisor.kill(nodeId)));
    await cluster.stop();
  });
  await cluster.start();
  const varve = await connect(cluster.bootstrap, { onWarning() {} });
  owned.defer(() => varve.close({ signal: AbortSignal.abort() }).catch(() => {}));
  await varve.admin.createTopic({ name: "t", partitions: 3, replicationFactor: 3 });
  const { controllerId } = await varve.admin.describeCluster();
  const ids = [...brokers.filter((id) => id !== controllerId), controllerId];
  function keepWriting(intervalMs: number): void {
    const write = () => [0, 1, 2].map((partition) => varve.send("t", { value: "v", partition }).catch(() => {}));
    owned.use(setInterval(write, intervalMs));
  }
  await stories[name]!({ machines, cluster, varve, ids, logs, keepWriting });
  assert.deepEqual(cluster.crashes, []);
}

async function main(): Promise<number> {
  const tally = { ...nothing };
  for (const name of positionals.length > 0 ? positionals : Object.keys(stories)) {
    print(name);
    const error = await play(name).catch((cause: unknown) => cause);
    if (error !== undefined) print(`FAILED: ${error}`);
    tally[error === undefined ? "passed" : "failed"] += 1;
  }
  print(formatTally(tally));
  return tally.failed === 0 ? 0 : 1;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

const obstacle = positionals.every((name) => Object.hasOwn(stories, name)) ? whyNoNamespaces() : `usage: ${usage}`;
if (obstacle !== undefined) usageError(obstacle);
process.exit(inOwnNetwork() ?? (await main()));
