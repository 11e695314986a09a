// Adds up the sizes of topics from the brokers that hold their replicas.

import type { Outcome, PartitionDescription, ReplicaSize, TierSizes, TopicDescription } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";

/**
 * The size of a topic or partition. Each figure is undefined if some partition has no replica whose
 * broker responded.
 */
export interface Size {
  /**
   * The size of one replica as stored: compressed, and without indexes. For a tiered topic, only
   * the local part.
   */
  readonly bytes: number | undefined;
  /** The total size of the replicas on all brokers that responded. */
  readonly diskBytes: number | undefined;
  /**
   * The number of retained offsets below the high watermark. With compaction or transactions, an
   * upper bound on the number of records.
   */
  readonly records: number | undefined;
  /** The size in the object store. Absent unless the topic is tiered and its leaders responded. */
  readonly remoteBytes?: number | undefined;
}

interface PartitionSize extends Size {
  readonly tier?: TierSizes | undefined;
}

export interface SizedTopic extends TopicDescription, Size {
  readonly partitions: readonly (PartitionDescription & PartitionSize)[];
}

type DescribeReplicas = (brokerId: NodeId, ids: readonly PartitionId[]) => Promise<readonly Outcome<ReplicaSize>[]>;

const replicasPerRequest = 1_000;

export async function withSizes(
  topics: readonly TopicDescription[],
  describeReplicas: DescribeReplicas,
): Promise<readonly SizedTopic[]> {
  const replicas = topics.flatMap(({ topicId, partitions }) =>
    partitions.flatMap((state) =>
      state.replicas.map((brokerId) => ({ brokerId, state, id: { topicId, partition: state.partition } })),
    ),
  );
  const byBroker = new Map<NodeId, typeof replicas>(replicas.map(({ brokerId }) => [brokerId, []]));
  for (const replica of replicas) byBroker.get(replica.brokerId)!.push(replica);
  const sizes = new Map<PartitionDescription, PartitionSize>();
  const measure = async (brokerId: NodeId, held: typeof replicas) => {
    for (let start = 0; start < held.length; start += replicasPerRequest) {
      const asked = held.slice(start, start + replicasPerRequest);
      const outcomes = await describeReplicas(
        brokerId,
        asked.map(({ id }) => id),
      );
      asked.forEach(({ state }, at) => {
        const outcome = outcomes[at];
        if (outcome?.kind !== "ok") return;
        const known = sizes.get(state);
        const { bytes, records, tier } = known === undefined || brokerId === state.leader ? outcome.value : known;
        const diskBytes = (known?.diskBytes ?? 0) + outcome.value.bytes;
        sizes.set(state, { bytes, records, diskBytes, ...(tier && { tier, remoteBytes: tier.remoteBytes }) });
      });
    }
  };
  await Promise.all(Array.from(byBroker, ([brokerId, held]) => measure(brokerId, held).catch(ignoreClusterError)));
  return topics.map((topic) => {
    const partitions = topic.partitions.map((state) => ({ ...state, ...(sizes.get(state) ?? unknownSize) }));
    const total = (figure: keyof Size) =>
      partitions.some((one) => one[figure] === undefined)
        ? undefined
        : partitions.reduce((sum, one) => sum + (one[figure] ?? 0), 0);
    const remoteBytes = total("remoteBytes");
    const totals = { bytes: total("bytes"), diskBytes: total("diskBytes"), records: total("records") };
    return { ...topic, partitions, ...totals, ...(remoteBytes !== undefined && { remoteBytes }) };
  });
}

const unknownSize: Size = { bytes: undefined, diskBytes: undefined, records: undefined };

/**
 * Swallows a `ClusterError`, so that a broker that is down or stalls only leaves its replicas out.
 */
function ignoreClusterError(error: unknown): void {
  if (!(error instanceof ClusterError)) throw error;
}
