// Sends records through three real nodes that keep 4% of them on disk, while leaders are killed and
// the object store fails. Then replays them by the SDK, by kcat, and from a restore into a new cluster.

import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { expect, onTestFinished } from "vitest";
import { json, runCommand } from "../processes/command.ts";
import { bareEnvironment, varve as program } from "../processes/server-process.ts";

export interface TestStore {
  /** Points a node at the store. */
  readonly environment: Readonly<Record<string, string>>;
  setDown(isDown: boolean): void;
}

const topic = "history";
const valueBytes = 10_000;
const totalBytes = Number(process.env.VARVE_TEST_TIERED_MB ?? 20) * 1e6;
const localBytes = totalBytes * 0.04;
const segmentBytes = Math.ceil(localBytes / 4);
const recordsPerSend = Math.max(1, Math.min(400, Math.floor(segmentBytes / valueBytes / 2)));
/** Only catches hangs. */
export const timeoutMs: number = 900_000 + totalBytes / 2_000;
const patiently = { timeout: timeoutMs / 5, interval: 100 };

export async function passThrough(store: TestStore, signal: AbortSignal): Promise<void> {
  const cluster = await startNodes(3, store, signal);
  const { supervisor } = cluster;
  await using varve = await connect(cluster.bootstrap);
  const { admin } = varve;
  const config = { "segment.bytes": segmentBytes, "local.retention.bytes": localBytes, "remote.storage.enable": true };
  await expect
    .poll(() => admin.createTopic({ name: topic, partitions: 1, config }, { ifNotExists: true }), patiently)
    .toBeDefined();
  const partition = async () => (await admin.describeSizes([topic]))[0]?.partitions[0];
  const writer = new Writer(varve);

  const inSync = () => expect.poll(async () => (await partition())?.inSyncReplicas.length, patiently).toBe(3);
  /** Kills the leader in the middle of the writes up to `share`. */
  const writeThroughKill = async (share: number) => {
    await inSync();
    const leader = (await partition())!.leader!;
    await writer.writeUpTo(share - 0.1);
    await Promise.all([writer.writeUpTo(share), supervisor.kill(leader)]);
    supervisor.start([leader]);
  };
  await writeThroughKill(0.3);
  await expect.poll(async () => (await partition())?.tier?.localStartOffset, patiently).toBeGreaterThan(0);
  // A replica that has fallen behind the local start needs the store to rejoin.
  await inSync();
  store.setDown(true);
  await writeThroughKill(0.55);
  const findings = async () => (await admin.describeHealth()).findings?.map(({ kind }) => kind);
  await expect.poll(findings, patiently).toContain("remote-storage-failing");
  expect((await partition())?.bytes).toBeGreaterThan(0.2 * totalBytes);
  store.setDown(false);
  await writeThroughKill(0.8);
  await writer.writeUpTo(1);
  const written = writer.digest();

  // Closes the segment of the last record above, so that a restore has it too.
  await varve.send(
    topic,
    Array.from({ length: segmentBytes / valueBytes + 1 }, () => ({ value: new Uint8Array(valueBytes) })),
  );
  await varve.send(topic, { value: new Uint8Array(valueBytes) });
  await expect
    .poll(async () => (await partition())?.tier?.remoteEndOffset, patiently)
    .toBeGreaterThanOrEqual(writer.count);
  await expect.poll(async () => (await partition())?.diskBytes, patiently).toBeLessThan(3 * 2 * localBytes);
  // Only the leader reports these figures, and leadership may be returning to the first replica.
  const described = async () => (await runCommand(["topic", "desc", topic, "--bootstrap", cluster.bootstrap])).out;
  await expect.poll(described, patiently).toMatch(/B remote\n[\s\S]*LOCAL +REMOTE/);
  expect(await digestBySdk(varve, writer.count)).toBe(written);
  expect(await digestByKcat(cluster.kafkaBootstrap!, writer.count)).toBe(written);

  const [source] = await admin.archive.list();
  const archivedEnd = async () => (await admin.archive.describe(source!)).partitions[0]?.endOffset;
  await expect.poll(archivedEnd, patiently).toBeGreaterThanOrEqual(writer.count);
  await Promise.all(supervisor.nodeIds.map((nodeId) => supervisor.kill(nodeId)));
  const successor = await startNodes(1, store, signal);
  const restored = await runCommand(["topic", "restore", topic, "--format=json", "--bootstrap", successor.bootstrap]);
  expect(restored, restored.err).toMatchObject({ code: 0 });
  expect(json(restored.out)).toMatchObject({ name: topic, partitions: [{ startOffset: 0, gaps: [] }] });
  await using reader = await connect(successor.bootstrap);
  expect(await digestBySdk(reader, writer.count)).toBe(written);
}

/** Its digest covers each record's offset and value. */
class Writer {
  count = 0;
  readonly #varve: Varve;
  readonly #hash = createHash("sha256");

  constructor(varve: Varve) {
    this.#varve = varve;
  }

  async writeUpTo(share: number): Promise<void> {
    while (this.count * valueBytes < share * totalBytes) {
      const records = Array.from({ length: recordsPerSend }, () => ({ value: randomBytes(valueBytes) }));
      await this.#varve.send(topic, records);
      for (const { value } of records) this.#hash.update(`${this.count++}:`).update(value);
    }
  }

  digest(): string {
    return this.#hash.digest("hex");
  }
}

async function digestBySdk(varve: Varve, count: number): Promise<string> {
  const hash = createHash("sha256");
  for await (const { offset, value } of varve.consume(topic, { from: { offset: 0 }, until: "end" }))
    if (offset < count) hash.update(`${offset}:`).update(value!);
  return hash.digest("hex");
}

async function digestByKcat(brokers: string, count: number): Promise<string> {
  const hash = createHash("sha256");
  const args = ["-b", brokers, "-C", "-t", topic, "-o", "0", "-c", String(count), "-e", "-q", "-f", "%o:%s"];
  const kcat = spawn("kcat", [...args, "-X", "check.crcs=true"], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void kcat.kill("SIGKILL"));
  kcat.stdout.on("data", (bytes: Buffer) => hash.update(bytes));
  expect(await once(kcat, "close")).toEqual([0, null]);
  return hash.digest("hex");
}

async function startNodes(brokers: number, store: TestStore, signal: AbortSignal): Promise<LocalCluster> {
  const folder = mkdtempSync(join(tmpdir(), "varve-tiered-"));
  const errors: string[] = [];
  const settings = {
    VARVE_LOG_LEVEL: "error",
    VARVE_JOURNAL_FILE_BYTES: "8MiB",
    VARVE_CATALOG_TOPIC_NUM_PARTITIONS: "1",
  };
  const environment = { ...bareEnvironment(), ...settings, ...store.environment };
  const cluster = await LocalCluster.open({
    folder,
    brokers,
    areRolesApart: false,
    port: 0,
    kafkaPort: 0,
    program: { file: process.execPath, args: [program], environment },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => {
    await cluster.stop(0);
    rmSync(folder, { recursive: true, force: true });
    expect(errors).toEqual([]);
  });
  cluster.supervisor.start();
  await cluster.supervisor.whenServing(signal);
  return cluster;
}
