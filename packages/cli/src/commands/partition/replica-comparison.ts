// Compares a partition's replicas by range checksums, up to the high watermark. Above it, replicas
// may legitimately differ.

import { type Admin, ClusterError, type Offset, type RangeChecksum } from "@varve/client";
import { exitOf } from "../../failures/exit-codes.ts";
import type { TopicPartitionDescription } from "../../queries/list-partitions.ts";

export type ReplicaVerdict =
  | { readonly kind: "same" }
  /** The replica's offset range is corrupt, or its checksum differs from that of the replica it is compared with. */
  | { readonly kind: "differs"; readonly from: Offset; readonly below: Offset; readonly why: string }
  /** The replica is unreachable or has not caught up. */
  | { readonly kind: "incomplete"; readonly why: string };

export interface Comparison {
  readonly topic: string;
  readonly partition: number;
  /** The compared range: from the log start offset up to the high watermark. */
  readonly from: Offset;
  readonly below: Offset;
  readonly bytes: number;
  readonly replicas: readonly { readonly nodeId: number; readonly verdict: ReplicaVerdict }[];
}

/**
 * Compares a partition's replicas by checksums. The reference is the first readable replica, preferably the
 * leader. A replica is skipped after its first mismatch.
 * @param localStart where the replicas of a tiered partition start.
 * @throws {ClusterError} if the partition has no leader.
 */
export async function compareReplicas(
  admin: Pick<Admin, "listOffsets" | "checksumRecords">,
  { topic, partition, leader, replicas }: TopicPartitionDescription,
  signal: AbortSignal,
  localStart = 0,
): Promise<Comparison> {
  if (leader === undefined)
    throw new ClusterError(
      "LEADER_NOT_AVAILABLE",
      `${topic}-${partition} has no leader, so its high watermark is unknown`,
    );
  const options = { partitions: [partition], signal };
  const [[first], [end]] = await Promise.all([
    admin.listOffsets(topic, "earliest", options),
    admin.listOffsets(topic, "latest", options),
  ]);
  const [start, below] = [Math.min(Math.max(first!.offset!, localStart), end!.offset!) as Offset, end!.offset!];
  const verdicts = new Map<number, ReplicaVerdict>([leader, ...replicas].map((nodeId) => [nodeId, { kind: "same" }]));
  const fetchChecksum = (nodeId: number, from: Offset, until: Offset) => {
    return checksumOrVerdict(
      () => admin.checksumRecords(nodeId, { topic, partition, from, below: until }, { signal }),
      from,
      until,
    );
  };
  let bytes = 0;
  if (start === below) {
    // The log is empty, but unreachable replicas must still be reported.
    for (const nodeId of verdicts.keys()) {
      const response = await fetchChecksum(nodeId, start, below);
      if (!("checksum" in response)) verdicts.set(nodeId, response);
    }
  }
  for (let from = start; from < below;) {
    const remaining = [...verdicts].filter(([, { kind }]) => kind === "same").map(([nodeId]) => nodeId);
    let expected: RangeChecksum | undefined;
    while (expected === undefined && remaining.length > 0) {
      const nodeId = remaining.shift()!;
      const response = await fetchChecksum(nodeId, from, below);
      if ("checksum" in response) expected = response;
      else verdicts.set(nodeId, response);
    }
    if (expected === undefined) break;
    const { checksum, nextOffset, byteLength, cleanedOffset } = expected;
    const compare = async (nodeId: number) => {
      const response = await fetchChecksum(nodeId, from, nextOffset);
      if (!("checksum" in response)) verdicts.set(nodeId, response);
      else if (response.cleanedOffset !== cleanedOffset)
        verdicts.set(nodeId, { kind: "incomplete", why: "compaction is in progress" });
      else if (response.nextOffset < nextOffset) verdicts.set(nodeId, missing(response.nextOffset));
      else if (response.checksum !== checksum)
        verdicts.set(nodeId, { kind: "differs", from, below: nextOffset, why: "checksum mismatch" });
    };
    await Promise.all(remaining.map(compare));
    bytes += byteLength;
    from = nextOffset;
  }
  return {
    topic,
    partition,
    from: start,
    below,
    bytes,
    replicas: replicas.map((nodeId) => ({ nodeId, verdict: verdicts.get(nodeId)! })),
  };
}

/** Fetches a replica's checksum of the offsets starting at `from`, or returns the verdict that explains why not. */
async function checksumOrVerdict(
  fetchChecksum: () => Promise<RangeChecksum>,
  from: Offset,
  below: Offset,
): Promise<RangeChecksum | Exclude<ReplicaVerdict, { kind: "same" }>> {
  try {
    const response = await fetchChecksum();
    return response.nextOffset > from || from === below ? response : missing(from);
  } catch (error) {
    if (!(error instanceof ClusterError) || exitOf(error.code) === "denied") throw error;
    if (error.code === "CORRUPT_MESSAGE") return { kind: "differs", from, below, why: error.message };
    return { kind: "incomplete", why: error.message };
  }
}

function missing(from: Offset): Extract<ReplicaVerdict, { kind: "incomplete" }> {
  return { kind: "incomplete", why: `it has not replicated offset ${from} yet` };
}
