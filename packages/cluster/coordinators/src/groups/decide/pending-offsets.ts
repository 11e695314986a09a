// Offsets in transactions (KIP-447): a commit stays pending until its transaction's marker arrives.
// As in Kafka, the last write to a partition wins, whether or not it was in a transaction.

import type { ProducerIdentity, TransactionMarker } from "@varve/api";
import { ClusterError } from "@varve/model";
import { pendingOffsetsMax } from "../limits.ts";
import type { GroupRecord, OffsetRecord, PendingOffsetRecord } from "../records/record.ts";
import { type Group, offsetKey, type PendingOffset, pendingKey } from "../state.ts";
import { isOvertaken } from "./commit-offsets.ts";
import { withOutputs } from "./output-starts.ts";

/**
 * Turns the records of a plain commit into pending ones, which take effect if their transaction commits.
 * @throws {ClusterError} POLICY_VIOLATION
 */
export function asPending(
  group: Group | undefined,
  commits: readonly OffsetRecord[],
  { producerId, producerEpoch }: ProducerIdentity,
  transactionNumber: number,
): GroupRecord[] {
  if ((group?.pending.size ?? 0) + commits.length > pendingOffsetsMax) {
    throw new ClusterError(
      "POLICY_VIOLATION",
      `a group can have at most ${pendingOffsetsMax} offsets in open transactions`,
    );
  }
  return commits.flatMap((commit): GroupRecord[] => {
    if (isOvertaken(commit.value, group?.pending.get(pendingKey({ ...commit, producerId }))?.value)) return [];
    return [{ ...commit, kind: "pending", producerId, value: { ...commit.value, producerEpoch, transactionNumber } }];
  });
}

/**
 * Returns the records of non-transactional offset commits, preceded by tombstones for the offsets in open
 * transactions that they supersede.
 */
export function superseding(group: Group | undefined, commits: readonly OffsetRecord[]): readonly GroupRecord[] {
  if (group === undefined || group.pending.size === 0) return commits;
  const byKey = new Map(commits.map(({ topicName, partition, value }) => [offsetKey(topicName, partition), value]));
  const isSuperseded = ({ topicName, partition, value }: PendingOffset) => {
    const commit = byKey.get(offsetKey(topicName, partition));
    return commit !== undefined && !isOvertaken(commit, value);
  };
  return [...pendingTombstones(group, isSuperseded), ...commits];
}

export function pendingTombstones({ pending }: Group, matches: (offset: PendingOffset) => boolean): GroupRecord[] {
  return [...pending.values()].filter(matches).map(tombstoneOf);
}

/**
 * Commits or drops a transaction's offsets. Those of the producer's earlier transactions are
 * dropped, and those of later ones stay. Every prefix of the records is a valid state.
 */
export function endPending(
  group: Group,
  marker: Pick<TransactionMarker, "producerId" | "transactionNumber" | "outcome" | "topicIds">,
): GroupRecord[] {
  const { groupId, pending } = group;
  const records: GroupRecord[] = [];
  /** By `offsetKey`, the pending offsets that other transactions wrote before the offset at hand. */
  const earlier = new Map<string, PendingOffset[]>();
  for (const offset of pending.values()) {
    const { topicName, partition, producerId, value } = offset;
    const key = offsetKey(topicName, partition);
    if (producerId !== marker.producerId || value.transactionNumber > marker.transactionNumber) {
      earlier.set(key, [...(earlier.get(key) ?? []), offset]);
      continue;
    }
    if (marker.outcome === "commit" && value.transactionNumber === marker.transactionNumber) {
      const writer = { producerId, producerEpoch: value.producerEpoch };
      const transaction = { writer, topicIds: marker.topicIds ?? [] };
      const commit = withOutputs(group, { kind: "offset", groupId, topicName, partition, value }, transaction);
      records.push(...(earlier.get(key) ?? []).map(tombstoneOf), commit);
    }
    records.push(tombstoneOf(offset));
  }
  return records;
}

function tombstoneOf(offset: PendingOffset): PendingOffsetRecord {
  return { ...offset, value: undefined };
}
