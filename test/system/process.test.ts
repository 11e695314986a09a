// A server as a process on a real disk: fsync before ack, shutdown, a second process, a disk that is full.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterError, connect } from "@varve/client";
import { defaults, type ServerConfig, serverConfigTable } from "@varve/model";
import { type Disk, DiskError, type DiskFile, type Ports } from "@varve/runtime";
import { nodeCompression, nodeLogger, nodeMetrics, nodePorts } from "@varve/runtime/node";
import { startServer } from "@varve/server";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { afterEach, expect, test } from "vitest";
import { bareEnvironment, startServer as startProcess, varve } from "../support/processes/server-process.ts";
import { SyncProof } from "../support/workload/sync-proof.ts";

const disposals: (() => unknown)[] = [];
afterEach(async () => {
  for (const dispose of disposals.splice(0).reverse()) await dispose();
});

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "varve-system-"));
  disposals.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** The production composition over Node's ports, some of them watched or bounded by the test. */
async function serve(change: (ports: Ports) => Ports, settings: Partial<ServerConfig> = {}) {
  const config = { ...defaults(serverConfigTable), listener: ["127.0.0.1:0"], "http.listener": "", ...settings };
  const network = await loadGrpcNetwork();
  const logger = nodeLogger({ level: "error", descriptor: 2 });
  const ports = nodePorts({
    dataFolder: temporaryDirectory(),
    compression: nodeCompression,
    logger,
    metrics: nodeMetrics(),
  });
  const changed = change({ ...ports, network });
  const hooks = {
    fatal: (reason: string, error: Error) => {
      throw new Error(`${reason}: ${error.message}`);
    },
  };
  const server = await startServer(
    config,
    { ...changed, loadNetwork: async () => changed.network },
    hooks,
    new AbortController().signal,
  );
  disposals.push(() => server.stop());
  const client = await connect(server.address);
  disposals.push(() => client[Symbol.asyncDispose]());
  return client;
}

test.each([
  { path: "the journal", valueBytes: 400, batchBytes: 4_096 },
  { path: "direct commits", valueBytes: 8_000, batchBytes: 131_072 },
])("under load through $path, every batch is written and then fsynced before its ack", async (load) => {
  const proof = new SyncProof(() => 1);
  const metrics = nodeMetrics();
  const client = await serve((ports) => ({
    ...ports,
    metrics,
    disk: proof.disk(ports.disk, "here"),
    network: proof.network(ports.network),
  }));
  await client.admin.createTopic({ name: "proven", partitions: 4 });
  const records = Array.from({ length: 3_000 }, (_, at) => ({
    key: `k${at % 50}`,
    value: `${at} `.padEnd(load.valueBytes, "y"),
  }));
  await using producer = client.producer({ lingerMs: 0, batchBytes: load.batchBytes });
  await Promise.all(records.map((record) => producer.send("proven", record)));
  expect(proof.violations).toEqual([]);
  expect(proof.proven).toBeGreaterThan(100);
  const hasDirectCommits = /^varve_journal_direct_rounds_total [1-9]/m.test((await metrics.expose()).text);
  expect(hasDirectCommits).toBe(load.path === "direct commits");
});

test("SIGTERM with a connected client responds to every write once and exits with 0", async () => {
  const server = await startProcess();
  const client = await connect(server.address);
  await client.admin.createTopic({ name: "orders" });
  const sends = Array.from({ length: 500 }, (_, at) => client.send("orders", { value: String(at) }));
  const stored = await Promise.all(sends);
  expect(new Set(stored.map(({ offset }) => offset)).size).toBe(500);
  await client[Symbol.asyncDispose]();
  expect(await server.stop()).toBe(0);
});

test("a second process on the same data directory fails with the reason", async () => {
  const server = await startProcess();
  disposals.push(() => server.stop());
  const args = [varve, "server", "--data-dir", server.directory, "--listener", "127.0.0.1:0", "--http-listener", ""];
  const second = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "pipe"], env: bareEnvironment() });
  let stderrText = "";
  second.stderr.on("data", (piece: Buffer) => {
    stderrText += piece.toString();
  });
  const [code] = await once(second, "exit");
  expect(code).toBe(73);
  expect(stderrText).toMatch(/in use|another process/);
});

test("another node's directory and a newer format are rejected", async () => {
  const server = await startProcess();
  await server.kill();
  disposals.push(() => rmSync(server.directory, { recursive: true, force: true }));
  const identity = join(server.directory, "meta.properties");
  const written = readFileSync(identity, "utf8");
  for (const changed of [written.replace("node.id=1", "node.id=7"), written.replace(/^version=\d+/m, "version=9")]) {
    expect(changed).not.toBe(written);
    writeFileSync(identity, changed);
    await expect(server.start()).rejects.toThrow(/ended with 73/);
  }
  writeFileSync(identity, written);
  await server.start();
  await server.kill();
});

test("a nearly full disk rejects writes but serves reads, and writes resume when space is freed", async () => {
  const quota = new Quota(64_000_000);
  const settings = { "disk.free.bytes": 16_000_000, "journal.files": 2, "journal.file.bytes": 1_048_576 };
  const client = await serve((ports) => ({ ...ports, disk: quota.disk(ports.disk) }), settings);
  await client.admin.createTopic({ name: "big" });
  const value = new Uint8Array(100_000);
  let stored = 0;
  const errorCodes: string[] = [];
  await using producer = client.producer({ deliveryTimeoutMs: 1_000 });
  while (errorCodes.length === 0 && stored < 2_000) {
    await producer.send("big", { value }).then(
      () => {
        stored += 1;
      },
      (error: unknown) => errorCodes.push((error as ClusterError).code),
    );
  }
  expect(errorCodes).toEqual(["KAFKA_STORAGE_ERROR"]);
  expect(quota.wasFull).toBe(false);
  const count = async () => {
    let records = 0;
    for await (const batch of client.consume("big", { from: "earliest", until: "end" }).batches())
      records += [...batch].length;
    return records;
  };
  expect(await count()).toBeGreaterThanOrEqual(stored);
  quota.capacityBytes *= 4;
  await expect
    .poll(
      () =>
        producer.send("big", { value }).then(
          () => "stored",
          () => "refused",
        ),
      { timeout: 60_000, interval: 500 },
    )
    .toBe("stored");
  expect(await count()).toBeGreaterThan(stored);
});

/** A disk that has the given capacity in bytes. */
class Quota {
  capacityBytes: number;
  wasFull = false;
  #usedBytes = 0;

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
  }

  disk(disk: Disk): Disk {
    const bounded: Pick<Disk, "open" | "space"> = {
      open: async (path, mode) => this.#file(await disk.open(path, mode)),
      space: async () => ({
        totalBytes: this.capacityBytes,
        freeBytes: Math.max(0, this.capacityBytes - this.#usedBytes),
      }),
    };
    return new Proxy(disk, {
      get: (target, name) => {
        if (name === "open" || name === "space") return bounded[name];
        const member: unknown = Reflect.get(target, name);
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  }

  #file(file: DiskFile): DiskFile {
    const take = (path: string, bytes: number) => {
      if (bytes > this.capacityBytes - this.#usedBytes) {
        this.wasFull = true;
        throw new DiskError("no-space", path, "the disk is full");
      }
      this.#usedBytes += Math.max(0, bytes);
    };
    return {
      get path() {
        return file.path;
      },
      get size() {
        return file.size;
      },
      writeSync: (bytes, position) => {
        take(file.path, position + bytes.length - file.size);
        file.writeSync(bytes, position);
      },
      write: async (bytes, position) => {
        take(file.path, position + bytes.length - file.size);
        await file.write(bytes, position);
      },
      read: (into, position) => file.read(into, position),
      truncate: (length) => file.truncate(length),
      sync: () => file.sync(),
      close: () => file.close(),
    };
  }
}
