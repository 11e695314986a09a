// Codec for the subject of a replication entry: its partition, leader epoch and generation.

import type { ReplicationSubject } from "@varve/api";
import { ClusterError, type Offset, type PartitionId, type TopicId, type TopicIds } from "@varve/model";
import type { WireReader } from "../wire/wire-reader.ts";
import type { WireWriter } from "../wire/wire-writer.ts";

/** Protobuf tags of fields 1 to 4, common to leader and follower entries. */
const subjectTag = { topicId: 10, partition: 16, leaderEpoch: 24, generation: 32 } as const;

export function writeSubject(
  writer: WireWriter,
  { id, leaderEpoch, generation }: ReplicationSubject,
  topicIds: TopicIds,
): void {
  writer.bytes(subjectTag.topicId, topicIds.bytes(id.topicId));
  writer.int64(subjectTag.partition, id.partition);
  writer.int64(subjectTag.leaderEpoch, leaderEpoch);
  writer.uint32(subjectTag.generation, generation);
}

/**
 * Collects the fields that name a replication entry's partition, epoch and generation (its subject), which may
 * arrive in any order. Reused across entries.
 */
export class SubjectReader {
  readonly #topicIds: TopicIds;
  #topicId: TopicId | undefined;
  #partition = 0;
  leaderEpoch = 0;
  generation = 0;

  constructor(topicIds: TopicIds) {
    this.#topicIds = topicIds;
  }

  reset(): void {
    this.#topicId = undefined;
    this.#partition = 0;
    this.leaderEpoch = 0;
    this.generation = 0;
  }

  /**
   * Reads the field if it is one of those that name the entry's partition, epoch and generation, and returns
   * whether it did.
   */
  readField(reader: WireReader, tag: number): boolean {
    switch (tag) {
      case subjectTag.topicId:
        this.#topicId = reader.topicId(this.#topicIds);
        return true;
      case subjectTag.partition:
        this.#partition = reader.int32();
        return true;
      case subjectTag.leaderEpoch:
        this.leaderEpoch = reader.int32();
        return true;
      case subjectTag.generation:
        this.generation = reader.uint32();
        return true;
      default:
        return false;
    }
  }

  /**
   * Returns the partition once the entry is read.
   * @throws {ClusterError} INVALID_REQUEST if the entry's partition, epoch or generation is invalid.
   */
  id(): PartitionId {
    if (this.#topicId === undefined) throw malformed("a topic id must have 16 bytes");
    if (this.#partition < 0) throw malformed(`partition ${this.#partition}`);
    if (this.leaderEpoch < 0) throw malformed(`leader epoch ${this.leaderEpoch}`);
    if (this.generation === 0) throw malformed("generations begin at 1");
    return { topicId: this.#topicId, partition: this.#partition };
  }
}

/**
 * Reads an offset field.
 * @throws {ClusterError} INVALID_REQUEST if it is not in [0, 2^53).
 */
export function readOffset(reader: WireReader, field: string): Offset {
  const value = reader.int64();
  if (value >= 0) return value as Offset;
  throw malformed(`${field} is not in [0, 2^53)`);
}

export function malformed(detail: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `invalid replication entry: ${detail}`);
}
