// Compares in-memory replicas, with one fault at a time.

import { ClusterError, type Offset, toOffset } from "@varve/client";
import { expect, test } from "vitest";
import { compareReplicas } from "../src/commands/partition/replica-comparison.ts";

const unhurried = new AbortController().signal;
/** Offsets per response. */
const rangeMax = 10;
const end = 25;

/** Overrides a replica's response for the range at this offset; undefined keeps the correct one. */
type Strange = (
  from: number,
) =>
  | { readonly checksum: number; readonly cleanedOffset?: Offset }
  | { readonly endsAt: number }
  | ClusterError
  | undefined;

function compare(strange: Readonly<Record<number, Strange>>) {
  const offset = (value: number) => [
    { topic: "t", partition: 0, offset: toOffset(value), timestamp: undefined, leaderEpoch: 0 },
  ];
  const admin: Parameters<typeof compareReplicas>[0] = {
    listOffsets: async (_, position) => offset(position === "earliest" ? 0 : end),
    checksumRecords: async (nodeId, { from, below }) => {
      const nextOffset = toOffset(Math.min(from + rangeMax, below));
      const answer = { checksum: from, nextOffset, byteLength: 100 };
      const said = strange[nodeId]?.(from);
      if (said instanceof ClusterError) throw said;
      if (said === undefined) return answer;
      return "endsAt" in said
        ? { ...answer, nextOffset: toOffset(Math.min(said.endsAt, nextOffset)) }
        : { ...answer, ...said };
    },
  };
  const partition = {
    topic: "t",
    partition: 0,
    leader: 2,
    leaderEpoch: 0,
    replicas: [1, 2, 3],
    inSyncReplicas: [1, 2, 3],
    targetReplicas: [],
  };
  return compareReplicas(admin, partition, unhurried);
}

const verdicts = async (strange: Readonly<Record<number, Strange>>) =>
  (await compare(strange)).replicas.map(({ verdict }) => verdict);
const same = { kind: "same" };

test("a replica that is compacted to another offset is not reported as different", async () => {
  const ahead = () => ({ checksum: 99, cleanedOffset: toOffset(20) });
  expect(await verdicts({ 3: ahead })).toEqual([same, same, { kind: "incomplete", why: "compaction is in progress" }]);
});

test("replicas with equal checksums match", async () => {
  expect(await compare({})).toMatchObject({
    from: 0,
    below: end,
    bytes: 300,
    replicas: [1, 2, 3].map((nodeId) => ({ nodeId, verdict: same })),
  });
});

test("a checksum mismatch is reported with its range", async () => {
  const strange = (from: number) => (from === 10 ? { checksum: 4711 } : undefined);
  expect(await verdicts({ 3: strange })).toEqual([
    same,
    same,
    { kind: "differs", from: 10, below: 20, why: "checksum mismatch" },
  ]);
});

test("where the leader itself cannot read its records, the others are compared with each other", async () => {
  const damaged = new ClusterError("CORRUPT_MESSAGE", "a batch does not match its checksum");
  expect(await verdicts({ 2: (from) => (from === 10 ? damaged : undefined) })).toEqual([
    same,
    { kind: "differs", from: 10, below: end, why: damaged.message },
    same,
  ]);
});

test("a lagging or unreachable replica is incomplete, not different", async () => {
  const down = new ClusterError("BROKER_NOT_AVAILABLE", "it is down");
  expect(await verdicts({ 1: () => ({ endsAt: 7 }), 3: () => down })).toEqual([
    { kind: "incomplete", why: "it has not replicated offset 7 yet" },
    same,
    { kind: "incomplete", why: "it is down" },
  ]);
});
