// The records of the queue topic and their encoding. Layout: docs/formats/queue-state.md.

import type { JobResult } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import { type RecordCodec, type RecordOf, recordCodec, schema } from "../../shard/index.ts";
import { checkBlock } from "../ledger/entries.ts";

interface GroupKey {
  readonly groupId: string;
}
interface TopicKey extends GroupKey {
  readonly topicId: TopicId;
}
export interface PartitionKey extends TopicKey {
  readonly partition: number;
}
export interface PartitionEpochs {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
}
/** Deliveries that count against a group's rate limit. */
export interface PermitGrant {
  readonly atMs: number;
  readonly jobs: number;
}
export interface NoteKey extends PartitionKey {
  readonly offset: number;
}
/** A stored result, progress value or log of a job. With the format "error", it can also be why the job failed. */
export interface Note extends JobResult {
  readonly timeMs: number;
}

export const noteKinds = ["outcome", "progress", "log"] as const;
export type NoteKind = (typeof noteKinds)[number];

interface Layouts {
  /**
   * The record with the last state epoch issued: the fencing token that a leader gets each time it loads
   * a queue's state. The record stays when groups are deleted, so that no epoch is issued twice.
   */
  epoch: [Record<never, never>, { readonly stateEpoch: number }];
  group: [GroupKey, { readonly config: readonly { readonly key: string; readonly value: string }[] }];
  /** The recent deliveries that count against a group's rate limit, oldest first. */
  permits: [GroupKey, { readonly grants: readonly PermitGrant[] }];
  /** The names of the deleted topics that a group has read, oldest first. */
  deleted: [GroupKey, { readonly names: readonly string[] }];
  topic: [TopicKey, { readonly firstAddedPartition: number }];
  partition: [PartitionKey, PartitionEpochs];
  block: [PartitionKey & { readonly index: number }, { readonly bytes: Uint8Array }];
  /** The encoded ids and outcomes of the jobs in one block of offsets, kept for deduplication and lookups. */
  entries: [PartitionKey & { readonly index: number }, { readonly bytes: Uint8Array }];
  outcome: [NoteKey, Note];
  progress: [NoteKey, Note];
  log: [NoteKey, Note];
  /**
   * A record that stores one job's result, progress or log under a numbered key, which is reused for another job
   * after a deletion; see `NoteSlots`.
   */
  slot: [{ readonly slot: number }, { readonly kind: NoteKind; readonly key: NoteKey; readonly note: Note }];
}

export type QueueRecord = RecordOf<Layouts>;

const slotType = 1014;
const { array, blob, int32, keyString, keyStruct, long, string, struct, topicId } = schema;
const partitionFields = { groupId: keyString, topicId, partition: int32 };
const noteKey = keyStruct({ ...partitionFields, offset: long });
const note = struct<Note>({ format: string as schema.Schema<Note["format"]>, timeMs: long, bytes: blob });
const noteKind: schema.Schema<NoteKind> = {
  write: (writer, kind) => writer.int8(noteKinds.indexOf(kind)),
  read(reader) {
    const kind = noteKinds[reader.int8()];
    if (kind === undefined) throw new ClusterError("INVALID_RECORD", "a job's note is of an unknown kind");
    return kind;
  },
};

/**
 * Encodes the queue state topic's records. Their types start at 1000, to differ from those in Kafka's
 * `__share_group_state`.
 */
export const queueCodec: RecordCodec<QueueRecord> = recordCodec<Layouts>("queue", {
  epoch: { type: 1000, key: keyStruct({}), value: struct({ stateEpoch: long }) },
  group: {
    type: 1001,
    key: keyStruct({ groupId: keyString }),
    value: struct({ config: array(struct({ key: string, value: string })) }),
  },
  topic: { type: 1002, key: keyStruct({ groupId: keyString, topicId }), value: struct({ firstAddedPartition: int32 }) },
  partition: { type: 1003, key: keyStruct(partitionFields), value: struct({ stateEpoch: long, leaderEpoch: int32 }) },
  block: { type: 1004, key: keyStruct({ ...partitionFields, index: long }), value: struct({ bytes: blob }) },
  permits: {
    type: 1005,
    key: keyStruct({ groupId: keyString }),
    value: struct({ grants: array(struct({ atMs: long, jobs: int32 })) }),
  },
  deleted: { type: 1006, key: keyStruct({ groupId: keyString }), value: struct({ names: array(string) }) },
  entries: {
    type: 1010,
    key: keyStruct({ ...partitionFields, index: long }),
    value: struct({ bytes: { ...blob, read: (reader) => checkBlock(blob.read(reader)) } }),
  },
  outcome: { type: 1011, key: noteKey, value: note },
  progress: { type: 1012, key: noteKey, value: note },
  log: { type: 1013, key: noteKey, value: note },
  slot: { type: slotType, key: keyStruct({ slot: int32 }), value: struct({ kind: noteKind, key: noteKey, note }) },
});

/** Reads the number in the key of a "slot" record, which is much faster than decoding the record. */
export function slotOf(key: Uint8Array): number | undefined {
  if (key.length !== 6 || ((key[0]! << 8) | key[1]!) !== slotType) return undefined;
  return (key[2]! << 24) | (key[3]! << 16) | (key[4]! << 8) | key[5]!;
}

/** Whether the value of a "slot" record has the version 0 and the first of `noteKinds`. */
export function holdsOutcome(value: Uint8Array | null): boolean {
  return value !== null && value[0] === 0 && value[1] === 0 && value[2] === 0;
}
