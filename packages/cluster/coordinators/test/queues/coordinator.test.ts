// The queue coordinator's decisions, on a log that is replayed as written and as compacted.

import { uuidToText } from "@varve/model";
import { expect, test } from "vitest";
import { alterConfig, loadState, topicTombstones, writeState } from "../../src/queues/coordinator/decisions.ts";
import { Members } from "../../src/queues/coordinator/members.ts";
import { queueMachine } from "../../src/queues/coordinator/state.ts";
import { queueLimits, queueSessionTimeoutMs } from "../../src/queues/index.ts";

const id = { topicId: uuidToText(new Uint8Array(16).fill(7)), partition: 0 };
const block = (index, length = 1) => ({ index, bytes: new Uint8Array(length).fill(1) });
const failure = (code) => expect.objectContaining({ code });

class Shard {
  state = queueMachine.initial();
  log = [];

  apply({ records, response }) {
    for (const record of records) {
      this.log.push(queueMachine.encode(record));
      queueMachine.replay(this.state, record);
    }
    return response;
  }

  load(query = {}, partitionCount = 1) {
    return this.apply(
      loadState(this.state, { groupId: "g", id, leaderEpoch: 0, create: true, ...query }, partitionCount, 0),
    );
  }

  write(stateEpoch, ...blocks) {
    return this.apply(writeState(this.state, { groupId: "g", id, stateEpoch, blocks }));
  }

  delete() {
    const records = topicTombstones("g", this.state.groups.get("g"), [id.topicId]);
    this.apply({ records: [...records, { kind: "group", key: { groupId: "g" }, value: null }] });
  }

  /** The state after loading the latest record of each key. */
  compacted() {
    const state = queueMachine.initial();
    const latest = this.log.filter(
      ({ key }, at) => at === this.log.findLastIndex((other) => Buffer.compare(key, other.key) === 0),
    );
    for (const stored of latest) queueMachine.replay(state, queueMachine.decode(stored));
    return state;
  }
}

test("a load fences earlier writers and older leaders", () => {
  const shard = new Shard();
  const old = shard.load({ leaderEpoch: 3 }).stateEpoch;
  shard.write(old, block(0), block(2 ** 40));
  expect(shard.load({ leaderEpoch: 4 }).blocks).toEqual([block(0), block(2 ** 40)]);
  expect(() => shard.write(old)).toThrow(failure("FENCED_STATE_EPOCH"));
  expect(() => shard.load({ leaderEpoch: 3 })).toThrow(failure("FENCED_LEADER_EPOCH"));
  expect(shard.compacted()).toEqual(shard.state);
});

test("a state epoch does not repeat after deletion and compaction", () => {
  const shard = new Shard();
  const { stateEpoch } = shard.load();
  shard.write(stateEpoch, block(0));
  shard.delete();
  shard.state = shard.compacted();
  expect(shard.state).toMatchObject({ groups: new Map(), bytes: 0, partitionCount: 0 });
  expect(() => shard.load({ create: false })).toThrow(failure("GROUP_ID_NOT_FOUND"));
  expect(shard.load().stateEpoch).toBeGreaterThan(stateEpoch);
});

test("a large state loads in pages", () => {
  const shard = new Shard();
  shard.write(shard.load().stateEpoch, block(5, 600_000), block(0, 600_000));
  const { stateEpoch, blocks, more } = shard.load();
  const last = shard.load({ resume: { stateEpoch, afterIndex: 0 } });
  expect([blocks.length, more, last.blocks[0].index, last.more]).toEqual([1, true, 5, false]);
});

test("a full shard rejects new partitions, but accepts the writes of those that it has", () => {
  const shard = new Shard();
  const { stateEpoch } = shard.load();
  shard.write(stateEpoch, ...Array.from({ length: queueLimits.guaranteedBlocks + 1 }, (_, index) => block(index)));
  shard.state.bytes += 2 * queueLimits.queueShardBytesMax;
  shard.state.groups.get("g").bytes += queueLimits.queueShardBytesMax;
  expect(() => shard.load({ groupId: "h" })).toThrow(failure("POLICY_VIOLATION"));
  shard.write(stateEpoch, block(100));
  expect(shard.load().blocks.at(-1).index).toBe(100);
});

test.each([
  [{ set: [["share.order", "random"]] }],
  [{ set: [["errors.deadletterqueue.topic.name", "__consumer_offsets"]] }],
  [{ unset: ["toString"] }],
])("the change of settings %j is rejected", ({ set = [], unset = [] }) => {
  expect(() => alterConfig(queueMachine.initial(), { groupId: "g", set: new Map(set), unset })).toThrow(
    failure("INVALID_CONFIG"),
  );
});

test("members are bounded in memory, and expire", () => {
  const members = new Members();
  const member = (memberId) => ({ memberId, clientId: "c".repeat(3_000_000), clientHost: "", topicNames: [] });
  for (const memberId of ["a", "b", "a"]) members.renew("g", member(memberId), 0);
  expect(() => members.renew("g", member("c"), 0)).toThrow(failure("GROUP_MAX_SIZE_REACHED"));
  members.expire(queueSessionTimeoutMs);
  members.renew("g", member("c"), queueSessionTimeoutMs);
  expect(members.of("g").map(({ memberId }) => memberId)).toEqual(["c"]);
});
