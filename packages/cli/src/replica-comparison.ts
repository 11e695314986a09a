// Compares the replicas of one partition, range by range, by what each says that it holds. Only what is committed is compared: past that, replicas
// may rightly differ.

import { type Admin, ClusterError, type Offset, type RangeChecksum } from "@varve/client";
import type { TopicPartitionDescription } from "./every-partition.ts";

export type ReplicaVerdict =
  | { readonly kind: "same" }
  /** It holds other bytes than the first replica in this range, or cannot read them. */
  | { readonly kind: "differs"; readonly from: Offset; readonly below: Offset; readonly why: string }
  /** It could not be asked, or has not copied everything yet. */
  | { readonly kind: "incomplete"; readonly why: string };

export interface Comparison {
  readonly topic: string;
  readonly partition: number;
  /** What was compared: from the first record, below the high watermark. */
  readonly from: Offset;
  readonly below: Offset;
  readonly bytes: number;
  readonly replicas: readonly { readonly nodeId: number; readonly verdict: ReplicaVerdict }[];
}

/**
 * The first replica that can be read, the leader before others, says what the rest must hold. One that differs is asked nothing more.
 * @throws {ClusterError} when the partition has no leader.
 */
export async function compareReplicas(
  admin: Pick<Admin, "listOffsets" | "checksumRecords">,
  { topic, partition, leader, replicas }: TopicPartitionDescription,
  signal: AbortSignal,
): Promise<Comparison> {
  if (leader === undefined)
    throw new ClusterError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader, so nobody says how far its records are committed`);
  const options = { partitions: [partition], signal };
  const [[first], [end]] = await Promise.all([admin.listOffsets(topic, "earliest", options), admin.listOffsets(topic, "latest", options)]);
  const [start, below] = [first!.offset!, end!.offset!];
  const verdicts = new Map<number, ReplicaVerdict>([leader, ...replicas].map((nodeId) => [nodeId, { kind: "same" }]));
  const ask = (nodeId: number, from: Offset, until: Offset) => {
    return answerOf(() => admin.checksumRecords(nodeId, { topic, partition, from, below: until }, { signal }), from, until);
  };
  let bytes = 0;
  if (start === below) {
    // Nothing to compare; but whoever is not there is not the same.
    for (const nodeId of verdicts.keys()) {
      const answer = await ask(nodeId, start, below);
      if (!("checksum" in answer)) verdicts.set(nodeId, answer);
    }
  }
  for (let from = start; from < below; ) {
    const asked = [...verdicts].filter(([, { kind }]) => kind === "same").map(([nodeId]) => nodeId);
    let expected: RangeChecksum | undefined;
    while (expected === undefined && asked.length > 0) {
      const nodeId = asked.shift()!;
      const answer = await ask(nodeId, from, below);
      if ("checksum" in answer) expected = answer;
      else verdicts.set(nodeId, answer);
    }
    if (expected === undefined) break;
    const { checksum, nextOffset, byteLength, cleanedOffset } = expected;
    const judge = async (nodeId: number) => {
      const answer = await ask(nodeId, from, nextOffset);
      if (!("checksum" in answer)) verdicts.set(nodeId, answer);
      else if (answer.cleanedOffset !== cleanedOffset) verdicts.set(nodeId, { kind: "incomplete", why: "compaction is in progress" });
      else if (answer.nextOffset < nextOffset) verdicts.set(nodeId, missing(answer.nextOffset));
      else if (answer.checksum !== checksum) verdicts.set(nodeId, { kind: "differs", from, below: nextOffset, why: "other bytes" });
    };
    await Promise.all(asked.map(judge));
    bytes += byteLength;
    from = nextOffset;
  }
  return { topic, partition, from: start, below, bytes, replicas: replicas.map((nodeId) => ({ nodeId, verdict: verdicts.get(nodeId)! })) };
}

/** What a replica holds from `from` on, or why that cannot be said. */
async function answerOf(
  ask: () => Promise<RangeChecksum>,
  from: Offset,
  below: Offset,
): Promise<RangeChecksum | Exclude<ReplicaVerdict, { kind: "same" }>> {
  try {
    const answer = await ask();
    return answer.nextOffset > from || from === below ? answer : missing(from);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === "CORRUPT_MESSAGE") return { kind: "differs", from, below, why: error.message };
    return { kind: "incomplete", why: error.message };
  }
}

function missing(from: Offset): Extract<ReplicaVerdict, { kind: "incomplete" }> {
  return { kind: "incomplete", why: `it holds nothing from offset ${from} on yet` };
}
