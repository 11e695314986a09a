// The queue coordinator's decisions: pure functions from state and request to records and response.

import type {
  QueueConfig,
  QueueConfigChange,
  QueueStateBlock,
  QueueStatePage,
  QueueStateQuery,
  QueueStateWrite,
} from "@varve/api";
import {
  ClusterError,
  internalTopicNames,
  jobDelayMsMax,
  type PartitionId,
  type PausedKeys,
  parsePausedKeys,
  parseQueueConfig,
  printPausedKeys,
  queueConfigTable,
  type TopicId,
} from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import { queueLimits, queuePartitionsPerShardMax, queuesPerShardMax, smallQueuesReserve } from "../limits.ts";
import { keepable } from "../partition/block-bytes.ts";
import { hashText } from "../partition/hash.ts";
import { sharedBytesOf } from "./capacity.ts";
import type { QueueRecord } from "./records.ts";
import { type ShardState, type StoredGroup, type StoredPartition, takeBlocks } from "./state.ts";

/** The most tombstones in one step of deleting a queue's state. */
export const tombstonesPerStep = 4_096;
const pageBytes = 1_048_576;
const noConfig: QueueConfig = new Map();

export function configOf(state: ShardState, groupId: string): QueueConfig {
  return state.groups.get(groupId)?.config ?? noConfig;
}

export function groupNotFound(groupId: string): ClusterError {
  return new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${groupId} does not exist`);
}

/**
 * Checks that the group exists and that its `share.owner` setting equals `ifOwner`, unless that is
 * undefined.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND
 */
export function requireOwner(state: ShardState, groupId: string, ifOwner: string | undefined): void {
  if (ifOwner === undefined) return;
  if (!state.groups.has(groupId)) throw groupNotFound(groupId);
  if ((configOf(state, groupId).get("share.owner") ?? "") !== ifOwner)
    throw new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${groupId} has another share.owner`);
}

/**
 * Turns a request to pause or resume the jobs of one record key into a change of the `share.paused.keys`
 * setting. Expired pauses are dropped from the setting. Any other request is returned unchanged.
 * @throws {ClusterError} GROUP_ID_NOT_FOUND, INVALID_REQUEST
 */
export function withKeyPause(state: ShardState, change: QueueConfigChange, nowMs: number): QueueConfigChange {
  const { groupId, pauseKey, pauseMs, set, unset } = change;
  if (pauseKey === undefined) return change;
  if (!state.groups.has(groupId)) throw groupNotFound(groupId);
  if (pauseMs !== undefined && !(pauseMs >= 0 && pauseMs <= jobDelayMsMax))
    throw new ClusterError("INVALID_REQUEST", `a pause lasts up to ${jobDelayMsMax} ms, not ${pauseMs}`);
  const setting = "share.paused.keys";
  if (set.get(setting) !== "" || set.size + unset.length > 1)
    throw new ClusterError("INVALID_REQUEST", `a request that pauses a key sets ${setting} to "", and nothing else`);
  const keys = parsePausedKeys(configOf(state, groupId).get(setting) ?? "");
  if (pauseMs === 0) requireResumable(keys, pauseKey, nowMs);
  // A handler's short pause must not end an operator's longer one.
  const untilMs = Math.max(keys.get(pauseKey) ?? 0, Math.ceil(nowMs + (pauseMs ?? Number.POSITIVE_INFINITY)));
  const text = printPausedKeys(keys.set(pauseKey, pauseMs === 0 ? 0 : untilMs), nowMs);
  return text === "" ? { ...change, set: noConfig, unset: [setting] } : { ...change, set: new Map([[setting, text]]) };
}

/**
 * Throws if `key` is not paused itself, but has the same hash as a paused key. Pauses apply by hash, so
 * the jobs of `key` wait too, and only resuming the other key frees them.
 */
function requireResumable(keys: PausedKeys, key: string, nowMs: number): void {
  const hash = hashText(key);
  const paused = [...keys.keys()].filter((each) => keys.get(each)! > nowMs && hashText(each) === hash);
  if (paused.length === 0 || paused.includes(key)) return;
  const problem = `this key waits because it has the same hash as the paused key ${JSON.stringify(paused[0])}`;
  throw new ClusterError("INVALID_REQUEST", `${problem}; resume that key`);
}

export function alterConfig(
  state: ShardState,
  { groupId, set, unset, validateOnly, ifOwner }: QueueConfigChange,
): Decision<QueueRecord, void> {
  requireOwner(state, groupId, ifOwner);
  const unknown = unset.find((key) => !Object.hasOwn(queueConfigTable, key));
  if (unknown !== undefined)
    throw new ClusterError("INVALID_CONFIG", `${JSON.stringify(unknown.slice(0, 100))} is not a queue setting`);
  const config = new Map([...[...configOf(state, groupId)].filter(([key]) => !unset.includes(key)), ...set]);
  const settings = parseQueueConfig(config);
  if (internalTopicNames.includes(settings["errors.deadletterqueue.topic.name"])) {
    throw new ClusterError("INVALID_CONFIG", "errors.deadletterqueue.topic.name cannot be an internal topic");
  }
  // Stores the parsed values, whose length is bounded.
  const entries = [...config.keys()].map((key) => ({ key, value: String(settings[key as keyof typeof settings]) }));
  const record = groupRecord(state, groupId, entries);
  return { records: validateOnly ? [] : [record], response: undefined };
}

function groupRecord(
  state: ShardState,
  groupId: string,
  config: readonly { key: string; value: string }[],
): QueueRecord {
  if (!state.groups.has(groupId) && state.groups.size >= queuesPerShardMax) {
    throw new ClusterError(
      "POLICY_VIOLATION",
      `the coordinator of ${groupId} has ${queuesPerShardMax} queue groups; \`varve queue prune\` deletes unused ones`,
    );
  }
  return { kind: "group", key: { groupId }, value: { config } };
}

/**
 * Returns one page of a queue partition's stored state to its leader. The first page comes with a new
 * fencing token (the state epoch), and writes with an earlier token are rejected from then on.
 * @param partitionCount the topic's current number of partitions.
 */
export function loadState(
  state: ShardState,
  { groupId, id, leaderEpoch, create, ifOwner, resume }: QueueStateQuery,
  partitionCount: number,
  nowMs: number,
): Decision<QueueRecord, QueueStatePage> {
  const group = state.groups.get(groupId);
  const topic = group?.topics.get(id.topicId);
  const partition = topic?.partitions.get(id.partition);
  const isAddedPartition = id.partition >= (topic?.firstAddedPartition ?? Number.POSITIVE_INFINITY);
  const page = (stateEpoch: number, afterIndex: number): QueueStatePage => {
    const blocks = partition === undefined ? [] : takeBlocks(blocksFrom(partition, afterIndex + 1), pageBytes);
    return {
      stateEpoch,
      config: configOf(state, groupId),
      isAddedPartition,
      blocks,
      more: blocks.length > 0 && partition!.blocks.ceiling(blocks.at(-1)!.index + 1) < Infinity,
    };
  };
  if (resume !== undefined) {
    requireEpoch(state, groupId, id, resume.stateEpoch);
    return { records: [], response: page(resume.stateEpoch, resume.afterIndex) };
  }
  requireOwner(state, groupId, ifOwner);
  if (!create && !isAddedPartition && !partition?.blocks.size) {
    throw group
      ? new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${groupId} has not read this partition`)
      : groupNotFound(groupId);
  }
  if (partition?.epochs !== undefined && leaderEpoch < partition.epochs.leaderEpoch) {
    throw new ClusterError(
      "FENCED_LEADER_EPOCH",
      `leader epoch ${partition.epochs.leaderEpoch} has loaded the queue, after ${leaderEpoch}`,
    );
  }
  if (
    partition === undefined &&
    (state.partitionCount >= queuePartitionsPerShardMax ||
      sharedBytesOf(state) > queueLimits.queueShardBytesMax * smallQueuesReserve)
  ) {
    throw shardFull(groupId);
  }
  // The clock keeps epochs unique even if an unclean election loses the shard's latest records.
  const stateEpoch = Math.max(state.lastStateEpoch + 1, nowMs);
  const records: QueueRecord[] = [
    { kind: "epoch", key: {}, value: { stateEpoch } },
    { kind: "partition", key: { groupId, ...id }, value: { stateEpoch, leaderEpoch } },
  ];
  if (group?.config === undefined) records.push(groupRecord(state, groupId, []));
  if (topic?.firstAddedPartition === undefined) {
    records.push({
      kind: "topic",
      key: { groupId, topicId: id.topicId },
      value: { firstAddedPartition: partitionCount },
    });
  }
  return { records, response: page(stateEpoch, -1) };
}

function* blocksFrom({ blocks }: StoredPartition, start: number): Iterable<QueueStateBlock> {
  for (const index of blocks.keysFrom(start)) yield { index, bytes: blocks.peek(index)! };
}

/** Decides a leader's write of queue state. A full coordinator accepts it too: leaders slow down by themselves. */
export function writeState(
  state: ShardState,
  { groupId, id, stateEpoch, blocks }: QueueStateWrite,
): Decision<QueueRecord, QueueConfig> {
  requireEpoch(state, groupId, id, stateEpoch);
  const records = blocks.map(
    ({ index, bytes }): QueueRecord => ({
      kind: "block",
      key: { groupId, topicId: id.topicId, partition: id.partition, index },
      value: bytes.length === 0 ? null : { bytes: keepable(bytes) },
    }),
  );
  return { records, response: configOf(state, groupId) };
}

/**
 * Returns a queue partition's stored state, if `stateEpoch` is the fencing token that was issued when a
 * leader last loaded that state.
 * @throws {ClusterError} FENCED_STATE_EPOCH if the state was loaded again or deleted since.
 */
export function requireEpoch(state: ShardState, groupId: string, id: PartitionId, stateEpoch: number): StoredPartition {
  const partition = state.groups.get(groupId)?.topics.get(id.topicId)?.partitions.get(id.partition);
  if (partition?.epochs?.stateEpoch === stateEpoch) return partition;
  throw new ClusterError("FENCED_STATE_EPOCH", `the state of queue group ${groupId} was loaded again or deleted`);
}

function shardFull(groupId: string): ClusterError {
  return new ClusterError(
    "POLICY_VIOLATION",
    `the coordinator of ${groupId} is full; purge or delete queues that are no longer needed`,
  );
}

/**
 * The tombstones that delete a group's state in these topics, ordered so that a crash after any of them
 * leaves a valid state. A partition first loses its epoch, which fences its leader's writes. It then
 * loses the block with its read position, without which a leader ignores the remaining blocks.
 * A result with `tombstonesPerStep` records or more may be incomplete: store it, and call again.
 */
export function topicTombstones(groupId: string, group: StoredGroup, topicIds: Iterable<TopicId>): QueueRecord[] {
  const records: QueueRecord[] = [];
  for (const topicId of new Set(topicIds)) {
    const topic = group.topics.get(topicId);
    if (topic === undefined) continue;
    for (const [partition, { blocks }] of topic.partitions) {
      const key = { groupId, topicId, partition };
      records.push({ kind: "partition", key, value: null });
      for (const index of blocks.keysFrom(0)) {
        if (records.length >= tombstonesPerStep) return records;
        records.push({ kind: "block", key: { ...key, index }, value: null });
      }
    }
    records.push({ kind: "topic", key: { groupId, topicId }, value: null });
  }
  return records;
}
