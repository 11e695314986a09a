// Byte layouts and corruption checks of slots and stored values.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { openQuorum } from "../src/quorum/open-quorum.ts";
import { decodeSlot, encodeSlot, SlotPair } from "../src/quorum/slots.ts";
import {
  decodeEntry,
  decodeState,
  decodeValue,
  encodeEntry,
  encodeState,
  encodeValue,
  entryKey,
  parseKey,
  snapshotKey,
} from "../src/quorum/stored-values.ts";
import { compression, inProcess, machineOf, portsOf } from "./platform.ts";

const slot = { batch: 258, term: 3, vote: 4, commitIndex: 70_000, end: { index: 70_001, term: 2 } };

/** Bytes as numbers of `size` bytes, big-endian. */
const fields = (...list: readonly (readonly [value: number, size: number])[]) =>
  Uint8Array.from(
    list.flatMap(([value, size]) =>
      Array.from({ length: size }, (_, at) => Math.floor(value / 256 ** (size - 1 - at)) % 256),
    ),
  );

test("a slot has the documented 64-byte layout", () => {
  const body = fields([2, 4], [5, 4], [258, 8], [3, 8], [70_000, 8], [70_001, 8], [2, 8], [0, 8]);
  expect(encodeSlot(slot, compression)).toEqual(
    Uint8Array.from([...new TextEncoder().encode("VSLT"), ...fields([compression.crc32c(body), 4]), ...body]),
  );
});

const slots = fc.record({
  batch: fc.maxSafeNat(),
  term: fc.maxSafeNat(),
  vote: fc.option(fc.nat(2 ** 31 - 1), { nil: undefined }),
  commitIndex: fc.maxSafeNat(),
  end: fc.record({ index: fc.maxSafeNat(), term: fc.maxSafeNat() }),
});

test("a slot round-trips, and any bit flip or truncation is detected", async () => {
  await fc.assert(
    fc.property(slots, fc.nat(511), (state, bit) => {
      const bytes = encodeSlot(state, compression);
      expect(decodeSlot(bytes, compression)).toEqual(state);
      const turned = bytes.slice();
      turned[bit >> 3]! ^= 1 << (bit & 7);
      expect(decodeSlot(turned, compression)).toBeUndefined();
      expect(decodeSlot(bytes.subarray(0, bit >> 3), compression)).toBeUndefined();
    }),
    { numRuns: 500 },
  );
});

test("a slot of an unknown version is not treated as corrupt", async () => {
  const other = encodeSlot(slot, compression);
  new DataView(other.buffer).setUint32(8, 3);
  new DataView(other.buffer).setUint32(4, compression.crc32c(other.subarray(8)));
  await inProcess(async (ports) => {
    const voters = [1, 2, 3].map((nodeId) => ({ nodeId, address: "" }));
    await ports.disk.makeDirectory("controller");
    const file = await ports.disk.open("controller/slot-1", "create");
    file.writeSync(other, 0);
    await file.close();
    const connect = () => {
      throw new Error("unexpected connection");
    };
    const opening = openQuorum(ports, { nodeId: 1, folder: "controller", voters, electionTimeoutMs: 500, connect });
    await expect(opening).rejects.toMatchObject({ code: "UNSUPPORTED_VERSION" });
  });
});

test("slots alternate, and the newest valid one wins", () =>
  inProcess(async (ports) => {
    const { disk } = ports;
    const open = () => SlotPair.open(ports, "c");
    await disk.makeDirectory("c");
    const pair = await open();
    expect([pair.newest, pair.isComplete]).toEqual([undefined, false]);
    await pair.create({ ...slot, batch: 0 });
    for (const batch of [1, 2, 3]) await pair.write({ ...slot, batch });
    await pair.close();
    const file = await disk.open("c/slot-1", "write");
    expect(file.size).toBe(64);

    const again = await open();
    expect([again.newest, again.isComplete]).toEqual([{ ...slot, batch: 3 }, true]);
    await again.close();
    file.writeSync(Uint8Array.of(0xff), 20);
    const torn = await open();
    expect([torn.newest, torn.isComplete]).toEqual([{ ...slot, batch: 2 }, false]);
    await torn.write({ ...slot, batch: 3 });
    await torn.close();
    await disk.unlink("c/slot-0");
    const missing = await open();
    expect([missing.newest, missing.isComplete]).toEqual([{ ...slot, batch: 3 }, false]);
    await missing.write({ ...slot, batch: 4 });
    await missing.close();
    expect((await open()).newest).toEqual({ ...slot, batch: 4 });
  }));

test("a slot that was only in the page cache is on the disk once it was read", async () => {
  const machine = machineOf(1);
  await machine.run(async (ports) => {
    await ports.disk.makeDirectory("c");
    const pair = await SlotPair.open(portsOf(ports), "c");
    await pair.create({ ...slot, batch: 0 });
    await Promise.all([ports.disk.syncDirectory("c"), ports.disk.syncDirectory("")]);
    const file = await ports.disk.open("c/slot-1", "write");
    file.writeSync(encodeSlot({ ...slot, batch: 1 }, compression), 0);
  });
  await machine.run((ports) => SlotPair.open(portsOf(ports), "c"));
  machine.machine.kill("power", "drop");
  const found = await machine.run((ports) => SlotPair.open(portsOf(ports), "c"));
  expect(found).toMatchObject({ value: { newest: { batch: 1 } } });
});

test("a stored value's checksum covers its key and batch number", () => {
  const body = Uint8Array.from([...fields([5, 2]), ...new TextEncoder().encode("state"), ...fields([9, 8]), 1, 2, 3]);
  const value = encodeValue("state", 9, Uint8Array.of(1, 2, 3), compression);
  expect(value).toEqual(Uint8Array.from([...fields([compression.crc32c(body), 4]), ...body]));
  expect(decodeValue("state", value, compression)).toEqual({ batch: 9, payload: Uint8Array.of(1, 2, 3) });
});

test("a misplaced, corrupt or truncated value is rejected", () => {
  const key = entryKey(12);
  const value = encodeValue(key, 9, Uint8Array.of(1, 2, 3), compression);
  expect(decodeValue(entryKey(13), value, compression)).toBeUndefined();
  expect(decodeValue("entry", value, compression)).toBeUndefined();
  for (let bit = 0; bit < value.length * 8; bit += 1) {
    const turned = value.slice();
    turned[bit >> 3]! ^= 1 << (bit & 7);
    expect(decodeValue(key, turned, compression)).toBeUndefined();
  }
  for (let length = 0; length < value.length; length += 1)
    expect(decodeValue(key, value.subarray(0, length), compression)).toBeUndefined();
});

const voters = { voters: [4, 258], learners: [] };
const votersBytes = [...fields([2, 1], [2, 4], [4, 4], [258, 4], [0, 4], [0, 4])];

test("the state has the documented layout, with and without a snapshot, and an unknown version is reported", () => {
  const state = {
    hardState: { term: 3, vote: undefined, commitIndex: 70_000, lostEnd: { index: 80_000, term: 1 } },
    lastIndex: 70_001,
    snapshot: { index: 60_000, term: 2, configuration: voters, partCount: 7 },
  };
  const numbers = fields(
    [2, 4],
    [0, 4],
    [3, 8],
    [70_000, 8],
    [70_001, 8],
    [60_000, 8],
    [2, 8],
    [7, 4],
    [0, 4],
    [80_000, 8],
    [1, 8],
  );
  const bytes = Uint8Array.from([...numbers, ...votersBytes]);
  expect(encodeState(state)).toEqual(bytes);
  expect(decodeState(bytes)).toEqual(state);
  const without = {
    hardState: { term: 1, vote: 0, commitIndex: 0, lostEnd: undefined },
    lastIndex: 0,
    snapshot: { index: 0, term: 0, configuration: voters, partCount: 0 },
  };
  expect(decodeState(encodeState(without))).toEqual(without);
  expect(decodeState(fields([1, 4], [0, 80]))).toEqual({ unknownVersion: 1 });
  expect(decodeState(bytes.subarray(0, 71))).toBeUndefined();
  expect(() => decodeState(bytes.subarray(0, 80))).toThrow("truncated Raft message");
  expect(decodeState(Uint8Array.of(0, 0))).toBeUndefined();
});

test("an entry is its term, the term before it, and its content", () => {
  const entry = { index: 9, term: 258, content: { kind: "payload", bytes: Uint8Array.of(7) } } as const;
  const bytes = fields([258, 8], [3, 8], [1, 1], [7, 1]);
  expect(encodeEntry(entry, 3)).toEqual(bytes);
  expect(decodeEntry(9, bytes)).toEqual({ entry, termBefore: 3 });
  expect(decodeEntry(9, bytes.subarray(0, 15))).toBeUndefined();
  const change = { index: 1, term: 1, content: { kind: "configuration", configuration: voters } } as const;
  expect(encodeEntry(change, 0)).toEqual(Uint8Array.from([...fields([1, 8], [0, 8]), ...votersBytes]));
  expect(decodeEntry(1, encodeEntry(change, 0))).toEqual({ entry: change, termBefore: 0 });
});

test("keys are ordered as their numbers are", () => {
  expect([entryKey(9), entryKey(10), snapshotKey(9, 2), snapshotKey(9, 10), snapshotKey(10, 0), "state"]).toEqual(
    [entryKey(9), entryKey(10), snapshotKey(9, 2), snapshotKey(9, 10), snapshotKey(10, 0), "state"].sort(),
  );
  expect([parseKey(entryKey(10)), parseKey(snapshotKey(9, 2)), parseKey("entry/1"), parseKey("other")]).toEqual([
    { kind: "entry", index: 10 },
    { kind: "snapshot", index: 9, part: 2 },
    undefined,
    undefined,
  ]);
});
