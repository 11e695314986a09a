// The catalog's calls between brokers: round trips and validation.

import { expect, test } from "vitest";
import { topicId } from "./rig.ts";
import { inPeersWorld } from "./simulated-peers.ts";

const { signal } = new AbortController();
const id = { topicId, partition: 3 };
const version = 1_800_000_000_000_007;
const value = Uint8Array.of(1, 2);
const owner = { nodeId: 2, epoch: 2 ** 40, onFenced: "release" };
const owned = { key: "a\0é", value, version, expiresAtMs: 0, owner };
const released = { key: "b", value: new Uint8Array(0), version: 5, releasedAtMs: 1_800_000_000_000 };
const selection = { id, table: "sessions", prefix: "a" };
const write = {
  id,
  table: { name: "sessions", shardBy: "key", entriesMax: 10, bytesMax: 2_000 },
  changes: [
    { kind: "put", key: "a", value, ifVersion: 0, expiresAtMs: 9, owner: { ...owner, onFenced: "delete" } },
    { kind: "put", key: "b", value },
    { kind: "delete", key: "c" },
    { kind: "check", key: "d", ifVersion: version },
  ],
  attempt: { nodeId: 1, slot: 2, brokerEpoch: 3, sequence: 2 ** 40, firstSequence: 4 },
};
const updates = [
  { key: "a", version, entry: undefined, cause: "expiry" },
  { key: "b", version: 5, entry: released, cause: "fencing" },
];

async function call(method: string, request: object, response: unknown) {
  const requests: unknown[] = [];
  let result: unknown;
  await inPeersWorld(async ({ world, node, peer }) => {
    node.catalog[method] = async (received: unknown) => {
      requests.push(received);
      return response;
    };
    result = await world.run(peer.node.catalog[method](request, signal).catch((error: unknown) => error));
  });
  return { result, requests };
}

test.each([
  [
    "readCatalog",
    { ...selection, isExact: true, after: "b", limit: 7 },
    { entries: [owned, released], more: true, revision: version },
  ],
  ["writeCatalog", write, { kind: "written", version }],
  ["writeCatalog", write, { kind: "conflict", key: "a", current: owned }],
  ["writeCatalog", write, { kind: "conflict", key: "d", current: undefined }],
  ["pollCatalog", { ...selection, after: 0, mayWait: true }, { updates, revision: 0 }],
  ["pollCatalog", { ...selection, after: undefined, mayWait: false }, { updates: [], revision: undefined }],
])("%s arrives and returns unchanged (%#)", async (method, request, result) => {
  expect(await call(method, request, result)).toEqual({ result, requests: [request] });
});

test.each([
  [{ ...write, changes: [{ kind: "merge", key: "a" }] }, /kind must be one of/],
  [{ ...write, changes: Array(1_001).fill({ kind: "delete", key: "a" }) }, /limit is 1000/],
  [{ ...write, attempt: undefined }, /required/],
])("a bad write never reaches the broker (%#)", async (request, message) => {
  expect(await call("writeCatalog", request, undefined)).toMatchObject({
    result: { code: "INVALID_REQUEST", message: expect.stringMatching(message) },
    requests: [],
  });
});
