// Looks at one offset of a partition, to learn whether the log still has the history that the database remembers.

import { ClusterError, type ConsumerRecord, type Isolation, type TopicPartition, type Varve } from "@varve/client";

export interface LogOffset extends TopicPartition {
  readonly offset: number;
}

export type LogEntry =
  /** The topic or the partition does not exist, or the log ends at or before the offset. */
  | { readonly kind: "missing" }
  /** Retention has deleted the offset. */
  | { readonly kind: "expired" }
  | {
      readonly kind: "held";
      /** The leader epoch of the offset's batch. Undefined if compaction has removed the batch. */
      readonly leaderEpoch: number | undefined;
      /**
       * The record at the offset. Undefined for a transaction marker, a record that compaction has removed, or one
       * that `isolation` hides.
       */
      readonly record: ConsumerRecord | undefined;
    };

export async function readEntry(
  varve: Varve,
  { topic, partition, offset }: LogOffset,
  isolation: Isolation,
  signal: AbortSignal | undefined,
): Promise<LogEntry> {
  if (partition >= ((await findTopic(varve, topic, signal))?.partitionCount ?? 0)) return { kind: "missing" };
  if (offset >= (await offsetAt(varve, { topic, partition }, "latest", signal))) return { kind: "missing" };
  if (offset < (await offsetAt(varve, { topic, partition }, "earliest", signal))) return { kind: "expired" };
  const options = { until: { offset: offset + 1 }, isolation, signal, partitionMaxBytes: 1 };
  await using consumer = varve.consume([{ topic, partition, from: { offset } }], options);
  const batch = await consumer.take();
  return { kind: "held", leaderEpoch: batch?.leaderEpoch, record: batch?.records[0] };
}

/**
 * Whether the log has lost an offset that it held in this leader epoch. A restore from a backup and a forced
 * failover to a mirror raise the epochs, so the records that replace lost ones have different epochs.
 */
export async function isLost(
  varve: Varve,
  at: LogOffset,
  leaderEpoch: number | undefined,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const entry = await readEntry(varve, at, "read-uncommitted", signal);
  if (entry.kind !== "held") return entry.kind === "missing";
  return leaderEpoch !== undefined && entry.leaderEpoch !== undefined && entry.leaderEpoch !== leaderEpoch;
}

/** Looks up a partition's log start offset ("earliest") or high watermark ("latest"). */
export async function offsetAt(
  varve: Varve,
  { topic, partition }: TopicPartition,
  place: "earliest" | "latest",
  signal: AbortSignal | undefined,
): Promise<number> {
  const [found] = await varve.admin.listOffsets(topic, place, { partitions: [partition], signal });
  return found!.offset!;
}

/** Looks up a topic's id and partition count. Undefined if the topic does not exist. */
export async function findTopic(
  varve: Varve,
  topic: string,
  signal: AbortSignal | undefined,
): Promise<{ readonly topicId: string; readonly partitionCount: number } | undefined> {
  try {
    const { topicId, partitions } = await varve.admin.describeTopic(topic, { signal });
    return { topicId, partitionCount: partitions.length };
  } catch (error) {
    if (error instanceof ClusterError && error.code === "UNKNOWN_TOPIC_OR_PARTITION") return undefined;
    throw error;
  }
}

/** The lowest whole number from `low` to `high` for which `holds` is true. It must be true for `high`, and all above. */
export async function findFirst(low: number, high: number, holds: (at: number) => Promise<boolean>): Promise<number> {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (await holds(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
