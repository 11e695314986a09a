// A group shard on an in-memory log and a virtual clock, with members that a test drives.

import { emptyImage, SortedMap } from "@varve/metadata";
import { groupConfigOf, uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import { nodeCompression as compression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { GroupShard, TopicCatalog } from "../../src/groups/index.ts";

export const retentionMs = 100_000;
const defaults = {
  topicNames: ["t"],
  clientId: "",
  sessionTimeoutMs: 30_000,
  rebalanceTimeoutMs: 5_000,
  disconnectTimeoutMs: 1_000,
};

class Member {
  connection = new AbortController();
  memberEpoch = 0;
  assignmentVersion = 0;
  assignment = [];

  constructor(rig, memberId, settings, groupId) {
    Object.assign(this, { rig, groupId, memberId, settings: { ...defaults, ...settings } });
  }

  get partitions() {
    return this.assignment.flatMap((topic) => topic.partitions.map((partition) => `${topic.topicName}-${partition}`));
  }

  request() {
    const { memberId, memberEpoch, assignmentVersion, settings, assignment: owned } = this;
    return { groupId: this.groupId, memberId, memberEpoch, assignmentVersion, settings, owned, waitMs: 0 };
  }

  send(request) {
    return this.rig.shard.membership.heartbeat(request, this.connection.signal);
  }

  async heartbeat(overrides) {
    const response = await this.send({ ...this.request(), ...overrides });
    if (response.assignmentVersion > this.assignmentVersion) Object.assign(this, response);
    return this.partitions;
  }

  commit(partition, offset, memberEpoch = this.memberEpoch) {
    return this.rig.commit([{ partition, offset }], { memberId: this.memberId, memberEpoch });
  }
}

class Rig {
  image = emptyImage;
  groupSettings = {};
  historyBytesMax = 65_536;
  batches = [];
  memory = {
    wouldReject() {},
    rejectionOfNew() {},
    rejectionOfGrowth() {},
  };
  topicsCreated = 0;
  idsIssued = 0;
  log = {
    readAll: () => this.batches,
    append: (batch, done) => {
      this.batches.push(batch);
      done();
    },
  };

  constructor(clock) {
    this.clock = clock;
  }

  pass(ms) {
    return sleep(this.clock, ms);
  }

  async failOver(changedLimits) {
    this.shard?.close("deposed");
    this.shard = await this.load(changedLimits);
    this.shard.topicsChanged();
  }

  load(changedLimits) {
    const topics = new TopicCatalog(() => this.image);
    const limits = { groupSizeMax: 8, offsetsRetentionMs: retentionMs, expiryIntervalMs: 10_000 };
    const uniqueId = () => String(++this.idsIssued);
    return GroupShard.load(this.log, {
      clock: this.clock,
      compression,
      topics,
      memory: this.memory,
      isMemoryShort: () => this.memory.wouldReject("new"),
      historyBytesMax: () => this.historyBytesMax,
      ...limits,
      ...changedLimits,
      uniqueId,
      configOf: () => groupConfigOf(Object.entries(this.groupSettings)),
      onRebalance() {},
    });
  }

  /** Creates or extends a topic; a count of 0 deletes it. */
  setTopic(name, count) {
    const { topics, topicIds } = this.image;
    const topicId = topicIds.get(name) ?? uuidToText(new Uint8Array(16).fill(++this.topicsCreated));
    const partitions = SortedMap.of(Array.from({ length: count }, (_, at) => [at, {}]));
    this.image =
      count === 0
        ? { ...this.image, topics: topics.delete(topicId), topicIds: topicIds.delete(name) }
        : {
            ...this.image,
            topics: topics.set(topicId, { topicId, name, partitions }),
            topicIds: topicIds.set(name, topicId),
          };
    this.shard.topicsChanged();
    return this.pass(1);
  }

  async join(memberId, settings, groupId = "g") {
    const member = new Member(this, memberId, settings, groupId);
    await member.heartbeat();
    return member;
  }

  async settle(...members) {
    for (let round = 0; round < 4; round += 1) for (const member of members) await member.heartbeat();
  }

  /** Commits to topic "t". @returns "ok" or the error code. */
  commit(entries, member) {
    const topicId = this.image.topicIds.get("t");
    const offsets = entries.map(({ partition, ...rest }) => ({ id: { topicId, partition }, metadata: "", ...rest }));
    return this.shard.writes.commitOffsets({ groupId: "g", member, offsets }).then(
      ([outcome]) => outcome.failure?.code ?? "ok",
      ({ code }) => code,
    );
  }

  async offsets() {
    return (await this.shard.reads.fetchOffsets("g")).map(({ offset }) => offset);
  }

  async lastCause() {
    return (await this.shard.reads.describeGroup("g")).rebalances.at(-1).cause;
  }
}

/** A test body that gets a shard and a topic "t" with two partitions. */
export const withShard = (body) => () =>
  diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
    const rig = new Rig(clock);
    await rig.failOver();
    await rig.setTopic("t", 2);
    await body(rig);
  });
