// Four member processes share 200,000 keyed records while members and the coordinator are killed.

import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";

const records = 200_000;
const keys = 1_000;
const faults = ["kill", "coordinator", "stop", "kill", "both", "stop", "kill", "coordinator"] as const;
const patiently = { timeout: 180_000, interval: 200 };

function startMember(args: readonly string[]) {
  const child = spawn(process.execPath, [join(import.meta.dirname, "group-member.ts"), ...args], {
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
    if (!producer.post("orders", { key: `k${number % keys}`, value: `${number}` })) await producer.ready();
  }
}

/** A record may be delivered again only if the member that last handled it was killed. */
function audit(deliveries: Buffer, killed: ReadonlySet<number>) {
  const handledBy = new Uint32Array(records);
  const lastOfKey = Array.from({ length: keys }, (_, key) => key - keys);
  const found = { missing: records, outOfOrder: 0, duplicatesWithoutKill: 0 };
  for (let at = 0; at < deliveries.length; at += 8) {
    const number = deliveries.readUInt32LE(at);
    if (number > lastOfKey[number % keys]! + keys) found.outOfOrder += 1;
    const pid = deliveries.readUInt32LE(at + 4);
    if (handledBy[number] === 0) found.missing -= 1;
    else if (handledBy[number] === pid || !killed.has(handledBy[number]!)) found.duplicatesWithoutKill += 1;
    lastOfKey[number % keys] = number;
    handledBy[number] = pid;
  }
  return found;
}

test.for(["consume", "run"])(
  "%s delivers every record, in order per key, and repeats only after a kill",
  { timeout: 600_000 },
  async (mode, { signal }) => {
    const directory = mkdtempSync(join(tmpdir(), "varve-groups-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const errors: string[] = [];
    const cluster = await LocalCluster.open({
      folder: directory,
      brokers: 3,
      areRolesApart: false,
      port: 0,
      // With one offsets partition, its leader is the coordinator.
      program: {
        file: process.execPath,
        args: [program],
        environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error", VARVE_OFFSETS_TOPIC_NUM_PARTITIONS: "1" },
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
    await admin.createTopic({ name: "orders", partitions: 12 });

    const path = join(directory, "deliveries");
    const members = Array.from({ length: 4 }, () => startMember([bootstrap, mode, path]));
    const killed = new Set<number>();
    const offsetsPartition = async () => (await admin.describeTopic("__consumer_offsets")).partitions[0]!;
    const killCoordinator = async () => {
      const { leader } = await offsetsPartition();
      await supervisor.kill(leader!);
      await delay(randomInt(1_500));
      supervisor.start([leader!]);
      await supervisor.whenServing(signal);
      await expect.poll(async () => (await offsetsPartition()).inSyncReplicas, patiently).toHaveLength(3);
    };
    const replaceMember = async (how: "kill" | "stop") => {
      const [member] = members.splice(randomInt(members.length), 1);
      if (how === "kill") killed.add(member!.pid);
      await member![how]();
      members.push(startMember([bootstrap, mode, path]));
    };

    const perFault = records / faults.length;
    for (const [round, fault] of faults.entries()) {
      const clientIds = async () =>
        (await admin.groups.describe("workers")).members.map(({ settings }) => Number(settings.clientId));
      await expect.poll(clientIds, patiently).toEqual(expect.arrayContaining(members.map(({ pid }) => pid)));
      await produce(varve, round * perFault, perFault);
      await delay(randomInt(500));
      await Promise.all([
        (fault === "coordinator" || fault === "both") && killCoordinator(),
        fault !== "coordinator" && replaceMember(fault === "stop" ? "stop" : "kill"),
      ]);
    }
    await expect.poll(async () => (await admin.groups.lag("workers")).lag, patiently).toBe(0);
    await Promise.all(members.map((member) => member.stop()));

    const deliveries = readFileSync(path);
    console.log(`${mode}: ${deliveries.length / 8 - records} duplicates after ${killed.size} member kills`);
    expect(audit(deliveries, killed)).toEqual({ missing: 0, outOfOrder: 0, duplicatesWithoutKill: 0 });
    expect(errors).toEqual([]);
  },
);
