// Offsets that are committed in transactions.

import { BatchBuilder, readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { asPending } from "../../src/groups/decide/pending-offsets.ts";
import { pendingOffsetsMax } from "../../src/groups/limits.ts";
import { retentionMs, withShard } from "./rig.ts";

const codeOf = (promise) =>
  promise.then(
    (outcomes) => outcomes[0]?.failure?.code ?? "ok",
    ({ code }) => code,
  );
const transaction = (producerId, number = 1) => ({ producerId, producerEpoch: 0, verify: async () => number });
const end = (rig, producerId, outcome, transactionNumber = 1) =>
  rig.shard.transactions.end({ producerId, outcome, transactionNumber });
const stableOffsets = (rig, partition = 0) =>
  rig.shard.reads.fetchOffsets("g", [{ topicId: rig.image.topicIds.get("t"), partitions: [partition] }]);

function commit(rig, within, offset, request = {}) {
  const offsets = [{ id: { topicId: rig.image.topicIds.get("t"), partition: 0 }, offset, metadata: "" }];
  return codeOf(rig.shard.writes.commitOffsets({ groupId: "g", offsets, ...request }, within));
}

/** Keeps the last record of each key, as the log cleaner does, and reloads the shard. */
function compact(rig) {
  const latest = new Map();
  for (const { key, value } of rig.batches.flatMap((batch) => [...readRecords(batch, 0, nodeCompression)])) {
    latest.delete(key.join());
    if (value !== null) latest.set(key.join(), { key, value });
  }
  const builder = new BatchBuilder({ bytesTarget: 100_000, bytesMax: 100_000 }, nodeCompression);
  for (const { key, value } of latest.values()) builder.append(0, key, value);
  rig.batches = [builder.finish()];
  return rig.failOver();
}

test.each([
  ["commit", 9],
  ["abort", 5],
])("a pending offset survives compaction and blocks stable reads until the %s", (outcome, expected) =>
  withShard(async (rig) => {
    await commit(rig, undefined, 5);
    await commit(rig, transaction(1), 9);
    await compact(rig);
    expect(await rig.offsets()).toEqual([5]);
    expect(await rig.shard.reads.fetchNamedOffsets("g")).toMatchObject([{ offset: 5, isPending: true }]);
    expect(await codeOf(stableOffsets(rig))).toBe("UNSTABLE_OFFSET_COMMIT");
    expect(await stableOffsets(rig, 1)).toEqual([]);
    const waiting = stableOffsets(rig);
    await end(rig, 1, outcome);
    expect(await waiting).toMatchObject([{ offset: expected }]);
    await compact(rig);
    expect(await stableOffsets(rig)).toMatchObject([{ offset: expected }]);
    expect(rig.shard.transactions.open()).toEqual([]);
  })(),
);

test(
  "a marker commits only its own transaction's offsets",
  withShard(async (rig) => {
    await commit(rig, transaction(1, 2), 9);
    await end(rig, 1, "commit", 1);
    await end(rig, 2, "commit", 2);
    expect(await rig.shard.reads.fetchNamedOffsets("g")).toMatchObject([{ offset: -1, isPending: true }]);
    await end(rig, 1, "commit", 3);
    expect(await rig.shard.reads.fetchNamedOffsets("g")).toEqual([]);
  }),
);

test(
  "a marker voids a verification in flight",
  withShard(async (rig) => {
    const verify = () => end(rig, 1, "abort").then(() => 1);
    expect(await commit(rig, { ...transaction(1), verify }, 9)).toBe("COORDINATOR_NOT_AVAILABLE");
    expect(rig.shard.transactions.open()).toEqual([]);
  }),
);

test(
  "the last write wins, in whatever order the transactions commit",
  withShard(async (rig) => {
    await commit(rig, transaction(1), 10);
    await commit(rig, transaction(2), 20);
    await end(rig, 2, "commit");
    await end(rig, 1, "commit");
    expect(await rig.offsets()).toEqual([20]);
    await commit(rig, transaction(3), 30);
    await commit(rig, undefined, 3);
    await end(rig, 3, "commit");
    expect(await rig.offsets()).toEqual([3]);
  }),
);

test(
  "a member's delayed commits do not displace its pending offset",
  withShard(async (rig) => {
    const member = await rig.join("a");
    await commit(rig, transaction(1), 30, { member, sequence: 3 });
    await commit(rig, transaction(1), 20, { member, sequence: 2 });
    await commit(rig, undefined, 10, { member, sequence: 1 });
    await end(rig, 1, "commit");
    await commit(rig, undefined, 10, { member, sequence: 1 });
    expect(await rig.offsets()).toEqual([30]);
  }),
);

test(
  "members are fenced, unless a Kafka producer sends no generation",
  withShard(async (rig) => {
    const member = await rig.join("a");
    const offsets = [{ topicName: "t", partition: 0, offset: 1, metadata: "" }];
    const named = (memberId, generation) =>
      codeOf(rig.shard.writes.commitNamedOffsets({ groupId: "g", memberId, generation }, offsets, transaction(1)));
    expect(
      await commit(rig, transaction(1), 1, { member: { memberId: "a", memberEpoch: member.memberEpoch + 1 } }),
    ).toBe("STALE_MEMBER_EPOCH");
    expect(await named("gone", member.memberEpoch)).toBe("UNKNOWN_MEMBER_ID");
    expect(rig.shard.transactions.open()).toEqual([]);
    expect(await named("", -1)).toBe("ok");
  }),
);

test(
  "pending offsets keep a group from expiring, but go with a deleted group or topic",
  withShard(async (rig) => {
    await commit(rig, undefined, 5);
    await commit(rig, transaction(1), 9);
    await rig.pass(2 * retentionMs);
    expect(await rig.offsets()).toEqual([5]);
    await rig.shard.writes.deleteGroup("g");
    await end(rig, 1, "commit");
    expect(rig.shard.groupCount).toBe(0);

    await commit(rig, transaction(2), 9);
    await rig.setTopic("t", 0);
    await rig.setTopic("t", 2);
    expect(await rig.shard.reads.fetchNamedOffsets("g")).toEqual([]);
    await end(rig, 2, "commit");
    expect(await stableOffsets(rig)).toEqual([]);
  }),
);

test("a group's pending offsets are bounded", () => {
  expect(() => asPending({ pending: { size: pendingOffsetsMax } }, [{}], transaction(1), 1)).toThrow(
    "at most 100000 offsets",
  );
});
