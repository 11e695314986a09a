// Real nodes keep the last copy of a record: after the restore of an old backup, and with two corrupt replicas.

import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../support/processes/server-process.ts";

/** Only catch hangs. */
const timeout = 300_000;
const patiently = { timeout: 120_000, interval: 100 };

test("a node that is restored from an old backup continues from its newer bucket", { timeout }, async ({ signal }) => {
  const cluster = await openCluster(1, true);
  const [data, backup] = [join(cluster.folder, "node-1"), join(cluster.folder, "backup")];
  const config = { "remote.storage.enable": true, "local.retention.bytes": 1, "segment.bytes": 20_000 };
  await whileRunning(cluster, signal, async (varve) => {
    await varve.admin.createTopic({ name: "t", partitions: 1, config });
    await write(varve, 0, 60);
  });
  cpSync(data, backup, { recursive: true });
  const remoteEnd = await whileRunning(cluster, signal, async (varve) => {
    await write(varve, 60, 200);
    const tier = async () => (await varve.admin.describeSizes(["t"]))[0]?.partitions[0]?.tier;
    await expect.poll(async () => (await tier())?.pendingBytes, patiently).toBe(0);
    return (await tier())!.remoteEndOffset;
  });
  expect(remoteEnd).toBeGreaterThan(150);
  rmSync(data, { recursive: true });
  renameSync(backup, data);
  await whileRunning(cluster, signal, async (varve) => {
    await write(varve, 200, 260);
    expect(await read(varve)).toEqual([...range(0, remoteEnd), ...range(200, 260)]);
  });
});

test("two replicas that are corrupt in different places repair each other", { timeout }, async ({ signal }) => {
  const cluster = await openCluster(2, false);
  const { topicId } = await whileRunning(cluster, signal, async (varve) => {
    const config = { "segment.bytes": 20_000, "min.insync.replicas": 2 };
    const topic = await varve.admin.createTopic({ name: "t", partitions: 1, replicationFactor: 2, config });
    await write(varve, 0, 100);
    return topic;
  });
  const segments = [1, 2].map((nodeId) => {
    const directory = join(cluster.folder, `node-${nodeId}`, `${topicId}-0`);
    const names = readdirSync(directory).filter((name) => name.endsWith(".log"));
    const path = join(directory, names.sort()[2 * nodeId - 1]!);
    const original = readFileSync(path);
    writeFileSync(path, original.with(500, original[500]! ^ 1));
    return { path, original };
  });
  await whileRunning(cluster, signal, async (varve) => {
    await write(varve, 100, 110);
    expect(await read(varve)).toEqual(range(0, 110));
    for (const { path, original } of segments)
      await expect.poll(() => readFileSync(path).equals(original), patiently).toBe(true);
  });
});

async function openCluster(brokers: number, isTiered: boolean): Promise<LocalCluster> {
  const folder = mkdtempSync(join(tmpdir(), "varve-last-copy-"));
  const settings = { VARVE_JOURNAL_FILE_BYTES: "8MiB", VARVE_CATALOG_TOPIC_NUM_PARTITIONS: "1" };
  const cluster = await LocalCluster.open({
    folder,
    brokers,
    isTiered,
    areRolesApart: false,
    port: 0,
    program: { file: process.execPath, args: [program], environment: { ...bareEnvironment(), ...settings } },
    isPretty: false,
    tell: () => {},
    say: () => {},
  });
  onTestFinished(async () => {
    await cluster.stop(0);
    rmSync(folder, { recursive: true, force: true });
  });
  return cluster;
}

/** Starts the nodes, runs `act`, and stops them cleanly. */
async function whileRunning<Result>(
  { supervisor, bootstrap }: LocalCluster,
  signal: AbortSignal,
  act: (varve: Varve) => Promise<Result>,
): Promise<Result> {
  supervisor.start();
  await supervisor.whenServing(signal);
  try {
    await using varve = await connect(bootstrap);
    return await act(varve);
  } finally {
    await supervisor.stop(supervisor.nodeIds, 60_000);
  }
}

function range(from: number, below: number): number[] {
  return Array.from({ length: below - from }, (_, at) => from + at);
}

/** Writes numbered records of 1 kB, five to a batch. */
async function write(varve: Varve, from: number, below: number): Promise<void> {
  for (let next = from; next < below; next += 5) {
    const records = range(next, next + 5).map((number) => ({ value: String(number).padEnd(1_000) }));
    await varve.send("t", records);
  }
}

function read(varve: Varve): Promise<number[]> {
  return Array.fromAsync(varve.consume("t", { from: "earliest", until: "end" }), (record) => Number(record.text()));
}
