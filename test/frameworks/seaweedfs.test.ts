// Tiered storage and backups on a real S3 server. Needs VARVE_TEST_PEERS=1, kcat and micromamba, which installs
// SeaweedFS on the first run. VARVE_TEST_TIERED_MB sets the size.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { defaults, serverConfigTable } from "@varve/model";
import { bodyOf, type ObjectStore } from "@varve/runtime";
import { objectStoreContract } from "@varve/runtime/contract";
import { nodeClock } from "@varve/runtime/node";
import { loadObjectStore } from "@varve/server/node";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { listObjects } from "../../packages/base/runtime/test/contract/list-objects.ts";
import { bucket, type SeaweedFs, s3Environment, startSeaweedFs } from "../peers/s3/seaweedfs.ts";
import { startStoreLink } from "../peers/s3/store-link.ts";
import { restoreAfterDisaster } from "../support/backup/disaster.ts";
import { bareEnvironment, startServer, varve } from "../support/processes/server-process.ts";
import { passThrough, timeoutMs } from "../support/tiered/pass-through.ts";

let seaweed: SeaweedFs;
let prefixCount = 0;

beforeAll(async () => {
  seaweed = await startSeaweedFs();
}, 600_000);
afterAll(() => seaweed[Symbol.asyncDispose]());

function emptyStore(name = bucket, changes: Record<string, string> = {}): Promise<ObjectStore> {
  const config = {
    ...defaults(serverConfigTable),
    "remote.storage.url": `s3://${name}/contract-${prefixCount++}`,
    "remote.storage.endpoint": `http://127.0.0.1:${seaweed.port}`,
  };
  return loadObjectStore(config, { ...s3Environment(seaweed.port, ""), ...changes });
}

objectStoreContract("SeaweedFS", async (script) => script(await emptyStore(), nodeClock));

test("a listing continues on the next page", { timeout: 600_000 }, async () => {
  const store = await emptyStore();
  const keys = Array.from({ length: 1_001 }, (_, at) => `a/${at}`);
  for (const key of keys) await store.put(key, bodyOf(new Uint8Array(0)));
  const listed = await Array.fromAsync(listObjects(store, "a/"), ({ key }) => key);
  expect(listed.sort()).toEqual(keys.sort());
});

test("a multipart upload is confirmed by its checksum", { timeout: 600_000 }, async () => {
  const store = await emptyStore();
  const bytes = new Uint8Array(20_000_000).map((_, at) => at % 251);
  expect(await store.put("large", bodyOf(bytes))).toEqual({ isConfirmed: true });
  expect(await store.put("small", bodyOf(bytes.subarray(0, 9)))).toEqual({ isConfirmed: true });
  expect(Buffer.compare(await store.get("large", 0, bytes.length), bytes)).toBe(0);
});

test("a wrong secret or bucket is an outage", async () => {
  const denied = await emptyStore(bucket, { AWS_SECRET_ACCESS_KEY: "wrong" });
  await expect(denied.put("a", bodyOf(new Uint8Array(9)))).rejects.toThrow("403 SignatureDoesNotMatch");
  await expect((await emptyStore("missing")).get("a", 0, 1)).rejects.toMatchObject({ kind: "unavailable" });
});

test("a replay from S3 matches what was written", { timeout: timeoutMs }, async ({ signal }) => {
  using link = await startStoreLink(seaweed.port);
  await passThrough({ environment: s3Environment(link.port, "clusters"), setDown: link.setDown }, signal);
});

test("a backup to S3 is extended, pruned and restored", { timeout: 600_000 }, async () => {
  const [source, target] = [await startServer(), await startServer()];
  onTestFinished(async () => void (await Promise.all([source.stop(), target.stop()])));
  const backup = async (server, line: string, secrets = {}) => {
    const env = {
      ...bareEnvironment(),
      ...s3Environment(seaweed.port, ""),
      VARVE_BOOTSTRAP: server.address,
      ...secrets,
    };
    const args = `${line} s3://${bucket}/backups --store endpoint=http://127.0.0.1:${seaweed.port} --format json`;
    return JSON.parse(
      (await promisify(execFile)(process.execPath, [varve, "backup", ...args.split(" ")], { env })).stdout,
    );
  };
  await using writer = await connect(source.address);
  await writer.admin.createTopic({ name: "orders", partitions: 2 });
  const records = Array.from({ length: 4_000 }, (_, at) => ({ key: `${at}`, value: `${at}`.padEnd(10_000) }));
  await writer.send("orders", records);
  await expect(backup(source, "create --to", { AWS_SECRET_ACCESS_KEY: "wrong" })).rejects.toThrow(
    "SignatureDoesNotMatch",
  );
  const first = await backup(source, "create --to");
  await writer.transaction((tx) => tx.send("orders", { key: "last", value: "committed" }));
  const second = await backup(source, "create --keep 1 --to");
  expect(second.removed).toEqual([first.id]);
  expect(second.uploadedBytes).toBeLessThan(first.uploadedBytes / 100);
  await backup(target, "restore --yes --from");
  await using reader = await connect(target.address);
  const read = async (client) => {
    const all = client.consume("orders", { from: "earliest", until: "end" });
    return (await Array.fromAsync(all, (record) => `${record.partition} ${record.offset} ${record.text()}`)).sort();
  };
  const restored = await read(reader);
  expect(restored).toHaveLength(4_001);
  expect(restored).toEqual(await read(writer));
});

test("a pipeline and jobs continue exactly after a restore from S3", { timeout: timeoutMs }, ({ signal }) => {
  const location = `s3://${bucket}/disaster --store endpoint=http://127.0.0.1:${seaweed.port}`;
  return restoreAfterDisaster({ location, environment: s3Environment(seaweed.port, "") }, signal);
});
