// A group's offset history: what it records, how it thins out, and what it costs.

import { expect, test } from "vitest";
import { pack, packedOffsetMax, unpack } from "../../src/groups/records/history-positions.ts";
import { stableGroup } from "./classic-client.ts";
import { retentionMs, withShard } from "./rig.ts";

const withHistory = (body) =>
  withShard(async (rig) => {
    rig.image = { ...rig.image, featureLevel: 9 };
    await body(rig);
  });
const history = (rig, groupId = "g") => rig.shard.reads.offsetHistory(groupId);
const firstPositions = (entries) => entries.map(({ topics }) => topics[0]?.positions[0]);
const writtenBytes = (rig) => rig.batches.reduce((sum, { length }) => sum + length, 0);
const lasting = { sessionTimeoutMs: 1_800_000 };

function commitAll(rig, { memberId, memberEpoch }, count, offsetOf) {
  const offsets = Array.from({ length: count }, (_, partition) => ({ partition, offset: offsetOf(partition) }));
  return rig.commit(offsets, { memberId, memberEpoch });
}

test("positions survive packing", () => {
  const plain = (topicId, partition, offset) => ({
    topicId,
    partition,
    offset,
    before: offset,
    from: undefined,
    until: offset,
  });
  const positions = [
    plain("A".repeat(22), 0, packedOffsetMax),
    plain("A".repeat(22), 1, -1),
    { ...plain("A".repeat(22), 9_999, 5), before: packedOffsetMax, from: 0, until: 0 },
    { ...plain("B".repeat(22), 0, 7), until: 300 },
  ];
  expect(unpack(pack(positions))).toEqual(positions);
});

test(
  "joins, leaves and seeks are recorded with their offsets, and outlast the coordinator",
  withHistory(async (rig) => {
    await rig.commit([{ partition: 0, offset: 40 }]);
    const member = await rig.join("a");
    await rig.commit([{ partition: 0, offset: 50, metadata: "finished:50:0:e1" }], member);
    await member.heartbeat({ memberEpoch: -1 });
    await rig.commit([{ partition: 0, offset: 10 }]);
    await rig.failOver();
    const entries = await history(rig);
    expect(entries.map(({ cause }) => cause)).toEqual(["seek", "join", "leave", "seek", "now"]);
    expect(firstPositions(entries)).toMatchObject([
      { before: -1, offset: 40, until: 0 },
      { offset: 40, from: 40, until: 40 },
      { offset: 50, from: 40, until: 55 },
      { before: 50, offset: 10 },
      { offset: 10, from: 10, until: 10 },
    ]);
  }),
);

test(
  "a stopped static member has left, and a Kafka member's commit that goes back is a seek",
  withHistory(async (rig) => {
    await (await rig.join("a", { instanceId: "one" })).heartbeat({ memberEpoch: -2 });
    expect(await history(rig)).toMatchObject([{ cause: "join" }, { cause: "leave" }, { cause: "now", isIdle: true }]);
    const [classic] = await stableGroup(rig, { groupId: "classic" });
    await classic.commit(9);
    await classic.commit(3);
    const entries = await history(rig, "classic");
    expect(entries).toMatchObject([{ cause: "join" }, { cause: "seek", isIdle: false }, { cause: "now" }]);
    expect(firstPositions(entries)[1]).toMatchObject({ before: 9, offset: 3, from: 0, until: 9 });
  }),
);

test(
  "a transaction's offsets count when it commits, and not as a seek",
  withHistory(async (rig) => {
    const id = { topicId: rig.image.topicIds.get("t"), partition: 0 };
    for (const [number, outcome] of ["commit", "abort"].entries()) {
      const transaction = { producerId: 1, producerEpoch: 0, verify: async () => number };
      await rig.shard.writes.commitOffsets(
        { groupId: "g", offsets: [{ id, offset: 5 + number, metadata: "" }] },
        transaction,
      );
      await rig.shard.transactions.end({ producerId: 1, transactionNumber: number, outcome });
    }
    const entries = await history(rig);
    expect(entries.map(({ cause }) => cause)).toEqual(["interval", "now"]);
    expect(firstPositions(entries)[1]).toMatchObject({ from: 0, until: 5 });
  }),
);

test(
  "nothing is stored below feature level 9",
  withShard(async (rig) => {
    await rig.commit([{ partition: 0, offset: 1 }]);
    await expect(history(rig)).rejects.toMatchObject({ code: "UNSUPPORTED_VERSION" });
    rig.image = { ...rig.image, featureLevel: 9 };
    expect(await history(rig)).toMatchObject([{ cause: "now" }]);
  }),
);

test.each([
  ["is deleted", (rig) => rig.shard.writes.deleteGroup("g")],
  ["loses its last offset", (rig) => rig.shard.writes.deleteNamedOffsets("g", [{ topicName: "t", partition: 0 }])],
  ["expires", (rig) => rig.pass(2 * retentionMs)],
])("the history ends when its group %s", (_, end) =>
  withHistory(async (rig) => {
    for (const offset of [1, 2, 3]) await rig.commit([{ partition: 0, offset }]);
    await end(rig);
    await rig.failOver();
    expect(rig.shard).toMatchObject({ groupCount: 0, heapBytes: 0 });
  })(),
);

test.each([1_000, 4_000, 65_536])("a history of %i bytes covers every commit, through seeks", (bytesMax) =>
  withHistory(async (rig) => {
    rig.historyBytesMax = bytesMax;
    let state = bytesMax;
    const below = (bound) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % bound;
    };
    let member = await rig.join("a", lasting);
    const handled = [];
    for (let step = 0, offset = 0; step < 1_500; step++) {
      await rig.pass(1 + below(20_000));
      if (below(40) === 0) {
        await member.heartbeat({ memberEpoch: -1 });
        offset = below(5_000);
        await rig.commit([{ partition: 0, offset }]);
        if (below(4) === 0) await rig.failOver();
        member = await rig.join(`m${step}`, lasting);
        continue;
      }
      const from = offset;
      offset += 1 + below(10);
      const isAhead = below(5) === 0;
      await rig.commit([{ partition: 0, offset, metadata: isAhead ? `finished:${offset}:0:00008` : "" }], member);
      await member.heartbeat();
      handled.push({ timeMs: rig.clock.wallMs(), from, until: offset });
    }
    const entries = await history(rig);
    const positions = firstPositions(entries);
    const uncovered = handled.filter(({ timeMs, from, until }) =>
      entries.every((entry, at) => {
        const isThen = at > 0 && entries[at - 1].timeMs <= timeMs && timeMs <= entry.timeMs;
        return !(isThen && positions[at].from <= from && until <= positions[at].until);
      }),
    );
    expect(uncovered).toEqual([]);
    expect(entries.some(({ cause }) => cause === "seek")).toBe(true);
  })(),
);

test(
  "after 12 hours of commits, the gap around a time is at most an eighth of its age",
  withHistory(async (rig) => {
    const member = await rig.join("a", lasting);
    for (let step = 1; step <= 4_320; step++) {
      await rig.pass(10_000);
      await member.commit(0, step);
      if (step % 100 === 0) await member.heartbeat();
    }
    const times = (await history(rig)).map(({ timeMs }) => timeMs);
    const gaps = times.slice(1).map((timeMs, at) => (timeMs - times[at]) / (times.at(-1) - timeMs + 80_000));
    expect(Math.max(...gaps)).toBeLessThanOrEqual(1 / 8);
    expect(times.at(-1) - times[0]).toBeGreaterThanOrEqual(43_200_000);
  }),
);

test.each([12, 3_000])("with %i partitions, a history fits its limit and adds little to the writes", (count) =>
  withHistory(async (rig) => {
    await rig.setTopic("t", count);
    const member = await rig.join("a", lasting);
    let offset = 5_000_000_000;
    async function bytesOfCommits(commits, intervalMs) {
      const beforeBytes = writtenBytes(rig);
      for (let at = 0; at < commits; at++) {
        await rig.pass(intervalMs);
        offset += 1_000;
        await commitAll(rig, member, count, (partition) => offset + ((partition * 7_919) % 50_000));
        await member.heartbeat();
      }
      return writtenBytes(rig) - beforeBytes;
    }
    await bytesOfCommits(count === 12 ? 300 : 12, 10_000);
    const withBytes = await bytesOfCommits(10, 1_000);
    const entries = await history(rig);
    const { heapBytes } = rig.shard;
    rig.image = { ...rig.image, featureLevel: 8 };
    expect(withBytes / (await bytesOfCommits(10, 1_000))).toBeLessThan(1.05);
    expect(entries.length).toBeGreaterThan(7);

    rig.historyBytesMax = 0;
    await rig.pass(10_000);
    expect(heapBytes - rig.shard.heapBytes).toBeLessThanOrEqual(65_536);
    expect(heapBytes - rig.shard.heapBytes).toBeGreaterThan(50_000);
  })(),
);

test(
  "a group that is too wide for one entry keeps only the time of its last attempt",
  withHistory(async (rig) => {
    rig.historyBytesMax = 200;
    await rig.setTopic("t", 100);
    const member = await rig.join("a", lasting);
    for (const offset of [1, 2, 3]) {
      await rig.pass(10_000);
      await commitAll(rig, member, 100, () => offset);
    }
    const entries = await history(rig);
    expect(entries).toMatchObject([{ timeMs: rig.clock.wallMs(), topics: [] }, { cause: "now" }]);
    expect(firstPositions(entries)[1]).toMatchObject({ from: 0, until: 3 });
  }),
);
