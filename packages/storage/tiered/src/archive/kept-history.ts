// Saves segments that a partition cannot serve as a topic of their own, which `varve topic restore`
// finds like any other. No live topic has its id, so no broker ever deletes it.

import { ClusterError, type Offset, type PartitionId, type TopicId } from "@varve/model";
import { type BucketManifest, type KeptHistory, RemoteObjectError, type RemoteSegment } from "../contract.ts";
import type { ClusterView } from "./cluster-view.ts";
import { encodeManifest } from "./manifest-codec.ts";
import { copySegment } from "./segment-copy.ts";
import type { StoreClient } from "./store-client.ts";

const historiesMax = 100;

/**
 * Returns the topic id and partition under which the bucket saves remote segments that do not continue a
 * partition's log. `index` numbers the sets of such segments. The id derives from the topic's, so that the next
 * leader continues an interrupted copy. Each id holds one set of one partition, so its directory gains nothing
 * between an operator's restore and deletion.
 */
function keptId({ topicId, partition }: PartitionId, index: number): PartitionId {
  const prefix = `kept${index}-${partition}-`;
  return { topicId: (prefix + topicId.slice(prefix.length)) as TopicId, partition };
}

/**
 * Lists the topics, which exist only in the bucket, in which `keepHistory` has saved remote segments that do not
 * continue this partition's log.
 */
export async function keptTopics(view: ClusterView, id: PartitionId, signal: AbortSignal): Promise<TopicId[]> {
  const topicIds: TopicId[] = [];
  // An operator may have deleted any of them.
  const existing = new Set(await view.topics(signal));
  for (let index = 0; index < historiesMax; index++) {
    const kept = keptId(id, index);
    if (existing.has(kept.topicId) && (await view.manifests(kept, signal)).length > 0) topicIds.push(kept.topicId);
  }
  return topicIds;
}

/**
 * Saves remote segments that do not continue a partition's log, by copying them to a topic that exists only in the
 * bucket, from which an operator can restore them. Implements `Archive.keep`.
 */
export async function keepHistory(
  client: StoreClient,
  view: ClusterView,
  id: PartitionId,
  history: BucketManifest,
  signal: AbortSignal,
): Promise<KeptHistory> {
  for (let index = 0; index < historiesMax; index++) {
    const target = keptId(id, index);
    const earlier = await view.readManifest(target, signal).catch((error: unknown) => {
      if (!(error instanceof RemoteObjectError)) throw error;
    });
    const uploadIds = new Set(earlier?.segments.map(({ uploadId }) => uploadId));
    if (earlier !== undefined && !history.segments.every(({ uploadId }) => uploadIds.has(uploadId))) continue;
    const copied = await copySegments(client, view, id, target, history.segments, signal);
    if (earlier === undefined) {
      // It also lists the segments that could not be copied, so that a restore reports them.
      const startOffset = Math.max(history.startOffset, history.segments[0]!.baseOffset) as Offset;
      const manifest = { ...history, leaderEpoch: 0, startOffset };
      await client.put(view.layout.manifest(target, manifest), encodeManifest(manifest, client.compression), signal);
    }
    return { topicId: target.topicId, copied };
  }
  throw new ClusterError(
    "KAFKA_STORAGE_ERROR",
    `${client.url} already keeps ${historiesMax} histories of the partition`,
  );
}

async function copySegments(
  client: StoreClient,
  { layout }: ClusterView,
  source: PartitionId,
  target: PartitionId,
  segments: readonly RemoteSegment[],
  signal: AbortSignal,
): Promise<RemoteSegment[]> {
  const existing = new Set<string>();
  for await (const { key } of client.list(layout.segments(target), signal)) existing.add(key);
  const options = { client, source: { layout, id: source }, target: { layout, id: target }, existing, signal };
  const copied: RemoteSegment[] = [];
  for (const segment of segments) {
    try {
      await copySegment(options, segment);
      copied.push(segment);
    } catch (error) {
      if (!(error instanceof RemoteObjectError)) throw error;
    }
  }
  return copied;
}
