// Three worker processes share 40,000 keyed jobs while workers and brokers are killed.

import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";
import { audit, isDelayed, isPoison, jobs, keys } from "./queue-audit.ts";

const faults = ["worker", "leader", "coordinator", "both"] as const;
const patiently = { timeout: 180_000, interval: 100 };

function startWorker(args: readonly string[]) {
  const child = spawn(process.execPath, [join(import.meta.dirname, "queue-worker.ts"), ...args], {
    stdio: ["pipe", "inherit", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  return {
    pid: child.pid!,
    async kill() {
      child.kill("SIGKILL");
      expect(await exited).toEqual([null, "SIGKILL"]);
    },
    async stop() {
      child.stdin.end();
      expect(await exited).toEqual([0, null]);
    },
  };
}

async function produce(varve: Varve, from: number, count: number): Promise<void> {
  await using producer = varve.producer({ lingerMs: 5 });
  for (let number = from; number < from + count; number += 1) {
    const plain = { key: `k${number % keys}`, value: `${number}` };
    const record = isDelayed(number) ? await varve.delayed("jobs", plain, { delayMs: randomInt(5_000) }) : plain;
    if (!producer.post("jobs", record)) await producer.ready();
  }
}

test("every job is accepted or dead-lettered, in order per key, never early and never after its accept", {
  timeout: 600_000,
}, async ({ signal }) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-queues-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const errors: string[] = [];
  const cluster = await LocalCluster.open({
    folder: directory,
    brokers: 3,
    areRolesApart: false,
    port: 0,
    // With one state partition, its leader is the coordinator.
    program: {
      file: process.execPath,
      args: [program],
      environment: {
        ...bareEnvironment(),
        VARVE_LOG_LEVEL: "error",
        VARVE_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: "1",
      },
    },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => void (await cluster.stop(60_000)));
  const { supervisor, bootstrap } = cluster;
  supervisor.start();
  await supervisor.whenServing(signal);
  await using varve = await connect(bootstrap);
  const { admin } = varve;
  await admin.createTopic({ name: "jobs", partitions: 6 });

  const path = join(directory, "events");
  writeFileSync(path, "");
  const workers = Array.from({ length: 3 }, () => startWorker([bootstrap, path]));
  const partitionsOf = async (topic: string) => (await admin.describeTopic(topic)).partitions;
  const killBroker = async (role: "leader" | "coordinator") => {
    const coordinator = (await partitionsOf("__share_group_state"))[0]!.leader!;
    const leader = (await partitionsOf("jobs")).find((partition) => partition.leader !== coordinator)?.leader;
    const victim = role === "leader" ? (leader ?? coordinator) : coordinator;
    await supervisor.kill(victim);
    supervisor.start([victim]);
    await supervisor.whenServing(signal);
    const replicas = async () => [...(await partitionsOf("jobs")), ...(await partitionsOf("__share_group_state"))];
    await expect
      .poll(async () => (await replicas()).every(({ inSyncReplicas }) => inSyncReplicas.length === 3), patiently)
      .toBe(true);
  };
  const killWorker = async () => {
    await workers.shift()!.kill();
    workers.push(startWorker([bootstrap, path]));
  };

  const perFault = jobs / faults.length;
  for (const [round, fault] of faults.entries()) {
    const clientIds = async () =>
      (await admin.queues.describe("workers")).members.map(({ clientId }) => Number(clientId));
    await expect.poll(clientIds, patiently).toContain(workers[0]!.pid);
    const produced = produce(varve, round * perFault, perFault);
    // A job writes about 24 bytes, so the fault comes early in this round's jobs.
    await expect
      .poll(() => statSync(path).size, { ...patiently, interval: 10 })
      .toBeGreaterThan((round + 0.2) * perFault * 24);
    await Promise.all([
      produced,
      fault !== "worker" && killBroker(fault === "leader" ? "leader" : "coordinator"),
      (fault === "worker" || fault === "both") && killWorker(),
    ]);
  }
  const depths = async () => (await admin.queues.describe("workers")).partitions.map(({ status }) => status?.depth);
  await expect.poll(depths, patiently).toEqual([0, 0, 0, 0, 0, 0]);
  await Promise.all(workers.map((worker) => worker.stop()));

  const letters = varve.consume("dlq.workers", { from: "earliest", until: "end" });
  const deadLetters = new Set(await Array.fromAsync(letters, (letter) => Number(letter.text())));
  expect(audit(readFileSync(path), deadLetters)).toEqual({ lost: 0, afterAccept: 0, early: 0, outOfOrder: 0 });
  expect([...deadLetters].filter((number) => !isPoison(number))).toEqual([]);
  expect(errors).toEqual([]);
});
