// Compare-and-set, versions, retries, limits and paging in one catalog shard.

import type { CatalogChange } from "@varve/api";
import { expect, test } from "vitest";
import { checkCatalogWrite } from "../../src/catalog/index.ts";
import { catalogCodec } from "../../src/catalog/records.ts";
import { put, table, withShard } from "./rig.ts";

const remove = (key: string): CatalogChange => ({ kind: "delete", key });
const bytes = (length: number) => ({ value: new Uint8Array(length) });

test(
  "a write changes all its keys or none",
  withShard(async (rig) => {
    const version = await rig.version(put("a", { ifVersion: 0 }), put("b"));
    expect(await rig.write(put("c"), remove("a"), { kind: "check", key: "b", ifVersion: 0 })).toMatchObject({
      kind: "conflict",
      key: "b",
      current: { version },
    });
    expect(await rig.keys()).toEqual(["a", "b"]);
    await rig.version(put("c"), remove("a"), { kind: "check", key: "b", ifVersion: version });
    expect(await rig.keys()).toEqual(["b", "c"]);
  }),
);

test(
  "versions increase after a delete, compaction and a reload, even if the clock goes back",
  withShard(async (rig) => {
    await rig.version(put("a"));
    const deleted = await rig.version(remove("a"));
    rig.compact();
    rig.wallMs = 0;
    await rig.failOver();
    expect(await rig.version(put("a"))).toBe(deleted + 1);
  }),
);

test(
  "versions increase after the log is lost",
  withShard(async (rig) => {
    const lost = await rig.version(put("a"));
    rig.batches = [];
    rig.wallMs += 1;
    await rig.failOver();
    expect(await rig.version(put("a"))).toBeGreaterThan(lost);
  }),
);

test(
  "a retry gets the first result from the next leader, whatever has happened to the key",
  withShard(async (rig) => {
    const first = await rig.attempt({ sequence: 1 }, put("a", { ifVersion: 0 }));
    await rig.version(remove("a"));
    rig.compact();
    await rig.failOver();
    expect(await rig.attempt({ sequence: 3, firstSequence: 1 }, put("a", { ifVersion: 0 }))).toEqual(first);
    expect(await rig.keys()).toEqual([]);
    // A restarted broker counts from 1 again.
    await rig.attempt({ sequence: 1, brokerEpoch: 8 }, put("b"));
    expect(await rig.keys()).toEqual(["b"]);
  }),
);

test(
  "a delayed attempt is not applied after its retry had a conflict",
  withShard(async (rig) => {
    await rig.version(put("a"));
    const change = put("a", { ifVersion: 0 });
    expect(await rig.attempt({ sequence: 2, firstSequence: 1 }, change)).toMatchObject({ kind: "conflict" });
    await rig.version(remove("a"));
    await rig.failOver();
    await expect(rig.attempt({ sequence: 1 }, change)).rejects.toMatchObject({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
    expect(await rig.keys()).toEqual([]);
  }),
);

test(
  "a full table accepts what does not grow it, and leaves the others alone",
  withShard(async (rig) => {
    const small = { ...table, entriesMax: 2, bytesMax: 20 };
    await rig.write(put("a"), put("b"), put("é", bytes(10)));
    await expect(rig.shard.write(small, [put("d")])).rejects.toThrow("things: the limit of 2 entries per shard");
    await expect(rig.shard.write(small, [put("a", bytes(6))])).rejects.toThrow("the limit of 20 bytes");
    await rig.shard.write(small, [remove("a"), put("d", bytes(5))]);
    await rig.shard.write({ ...small, name: "others" }, [put("a")]);
    expect(rig.shard.usage()).toEqual([
      { table: "things", entries: 3, bytes: 20, limits: { entriesMax: 2, bytesMax: 20 } },
      { table: "others", entries: 1, bytes: 2, limits: { entriesMax: 2, bytesMax: 20 } },
    ]);
  }),
);

test(
  "a table with many uncommitted writes leaves capacity for the others",
  withShard(async (rig) => {
    rig.uncommitted = [];
    const writes = ["a", "b"].map((key) => rig.write(put(key, bytes(1_100_000))));
    await expect(rig.write(put("c"))).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
    writes.push(rig.shard.write({ ...table, name: "others" }, [put("a")]));
    rig.commit();
    await Promise.all(writes);
    await rig.version(put("c"));
  }),
);

test(
  "pages follow a prefix, and end early if the entries are large",
  withShard(async (rig) => {
    await rig.write(...["a", "b", "b/1", "b/2", "c"].map((key) => put(key)));
    expect(await rig.list({ prefix: "b", limit: 2 })).toMatchObject({
      entries: [{ key: "b" }, { key: "b/1" }],
      more: true,
    });
    expect(await rig.list({ prefix: "b", after: "b", limit: 2 })).toMatchObject({ more: false });
    expect(await rig.keys({ prefix: "b/", after: "a" })).toEqual(["b/1", "b/2"]);
    expect(await rig.keys({ prefix: "b/", isExact: true })).toEqual([]);
    await rig.write(put("b", bytes(1_500_000)));
    expect(await rig.keys()).toEqual(["a", "b"]);
  }),
);

test.each([
  [[], /number of changes must be an integer from 1 to 1000/],
  [[put("")], /a key is empty/],
  [[put("é".repeat(2_049))], /more than 4096 bytes/],
  [[put("\ud800")], /unpaired surrogate/],
  [[put("a"), remove("a")], /"a" twice/],
  [[put("a\0x"), put("b\0x")], /equal up to their first NUL/],
  [[put("a", { expiresAtMs: 1.5 })], /expiresAtMs/],
  [[put("a", { ifVersion: -1 })], /ifVersion/],
  [[put("a", bytes(2_097_152))], /the limit is 2097152/],
])("a bad write names its cause (%#)", (changes, message) => {
  expect(() => checkCatalogWrite({ ...table, shardBy: "key" }, changes)).toThrow(message);
});

test.each([
  [
    {
      kind: "entry",
      key: { table: "t", key: "k" },
      value: {
        version: 5,
        value: Uint8Array.of(9),
        expiresAtMs: 6,
        owner: { nodeId: 1, epoch: 2, onFenced: "release" },
      },
    },
    "0000 0001 74 0001 6b",
    "0000 0000000000000005 02 09 02 00 08 0000000000000006 01 0d 00000001 0000000000000002 01",
  ],
  [{ kind: "revision", key: { table: "t" }, value: { version: 5 } }, "0001 0001 74", "0000 0000000000000005 00"],
  [
    { kind: "receipt", key: { nodeId: 1, slot: 2 }, value: { brokerEpoch: 3, sequence: 4, version: 5 } },
    "0002 00000001 00000002",
    "0000 0000000000000003 0000000000000004 0000000000000005 00",
  ],
] as const)("a record has its documented layout (%#)", (record, keyHex, valueHex) => {
  const [key, value] = [keyHex, valueHex].map((hex) => new Uint8Array(Buffer.from(hex.replaceAll(" ", ""), "hex")));
  expect(catalogCodec.encode(record)).toEqual({ key, value });
  expect(catalogCodec.decode({ key: key!, value: value! })).toEqual(record);
});
