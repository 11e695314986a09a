// Tiered storage on a real S3 server. Needs VARVE_TEST_PEERS=1, kcat and micromamba, which installs
// SeaweedFS on the first run. VARVE_TEST_TIERED_MB sets the size.

import { defaults, serverConfigTable } from "@varve/model";
import { bodyOf, listObjects, type ObjectStore } from "@varve/runtime";
import { objectStoreContract } from "@varve/runtime/contract";
import { nodeClock } from "@varve/runtime/node";
import { loadObjectStore } from "@varve/server/node";
import { afterAll, beforeAll, expect, test } from "vitest";
import { bucket, type SeaweedFs, s3Environment, startSeaweedFs } from "../peers/s3/seaweedfs.ts";
import { startStoreLink } from "../peers/s3/store-link.ts";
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
