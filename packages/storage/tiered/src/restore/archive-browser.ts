// Lists and describes the topics of every cluster in the store. It only reads.

import type {
  ArchiveDescription,
  ArchivedPartition,
  ArchivedTopic,
  ArchivedTopicPage,
  ArchiveGap,
  ArchiveSource,
} from "@varve/api";
import { ClusterError, type Offset, type PartitionId } from "@varve/model";
import { isObjectKey, Semaphore } from "@varve/runtime";
import { ClusterView } from "../archive/cluster-view.ts";
import { isTopicDirectory, Layout } from "../archive/layout.ts";
import type { StoreClient } from "../archive/store-client.ts";
import { type BucketManifest, RemoteObjectError } from "../contract.ts";
import { withOlderSegments } from "./older-segments.ts";

type Contents = Pick<BucketManifest, "startOffset" | "endOffset" | "segments">;

const topicsPerPage = 100;
const partitionsPerPage = 100;
const gapsMax = 100;
const concurrentReads = 8;
export const noContents: Contents = { startOffset: 0 as Offset, endOffset: 0 as Offset, segments: [] };

export class ArchiveBrowser {
  readonly #client: StoreClient;
  readonly #reads = new Semaphore(concurrentReads);

  constructor(client: StoreClient) {
    this.#client = client;
  }

  /**
   * Returns a read-only view of the source cluster's objects.
   * @throws {ClusterError} INVALID_REQUEST unless the source names one directory of the store.
   */
  viewOf({ clusterId, topicId }: ArchiveSource): ClusterView {
    if (!isClusterDirectory(clusterId) || !isTopicDirectory(topicId))
      throw new ClusterError("INVALID_REQUEST", "the source must be a cluster id and a topic id from the listing");
    return new ClusterView(this.#client, new Layout(clusterId));
  }

  async list(after: string, signal: AbortSignal): Promise<ArchivedTopicPage> {
    const [afterCluster = "", afterTopic = ""] = after.split("/");
    const sources: ArchiveSource[] = [];
    for (const clusterId of (await this.#client.listDirectories("", signal)).filter(isClusterDirectory).sort()) {
      if (clusterId < afterCluster || sources.length > topicsPerPage) continue;
      const topicIds = await new ClusterView(this.#client, new Layout(clusterId)).topics(signal);
      for (const topicId of topicIds.sort())
        if (clusterId > afterCluster || topicId > afterTopic) sources.push({ clusterId, topicId });
    }
    const page = sources.slice(0, topicsPerPage);
    const topics = await Promise.all(page.map((one) => this.#reads.run(() => this.#summarize(one, signal), signal)));
    const last = sources.length > page.length ? page.at(-1) : undefined;
    return { topics: topics.flat(), next: last === undefined ? "" : `${last.clusterId}/${last.topicId}` };
  }

  async describe(source: ArchiveSource, fromPartition: number, signal: AbortSignal): Promise<ArchiveDescription> {
    if (fromPartition < 0) throw new ClusterError("INVALID_REQUEST", "a partition number cannot be negative");
    const view = this.viewOf(source);
    const { topicId } = source;
    const known = await view.partitions(topicId, signal);
    const first = await this.#firstManifest(source, known, signal);
    if (first === undefined)
      throw new ClusterError("UNKNOWN_TOPIC_ID", `${this.#client.url} has no manifest of topic ${topicId}`);
    // A manifest from before partitions were added has a lower count.
    let partitionCount = Math.max(first.partitionCount, (known.at(-1) ?? 0) + 1);
    let newest = first;
    const describeOne = async (partition: number): Promise<ArchivedPartition> => {
      const manifest = await this.manifestOf(view, { topicId, partition }, signal).catch(keepObjectError);
      if (manifest instanceof RemoteObjectError)
        return { ...summaryOf(partition, noContents), problem: manifest.message };
      if (manifest !== undefined && manifest.writtenAtMs > newest.writtenAtMs) newest = manifest;
      partitionCount = Math.max(partitionCount, manifest?.partitionCount ?? 0);
      return summaryOf(partition, manifest ?? noContents);
    };
    const length = Math.min(partitionsPerPage, partitionCount - fromPartition);
    const partitions = await Promise.all(
      Array.from({ length }, (_, at) => this.#reads.run(() => describeOne(fromPartition + at), signal)),
    );
    const { topicName: name, config, writtenAtMs, growths } = newest;
    return { name, partitionCount, config: new Map(Object.entries(config)), writtenAtMs, partitions, growths };
  }

  /**
   * Reads the list of remote segments (the manifest) from which a partition is restored.
   * @returns undefined if the partition has no objects.
   * @throws {RemoteObjectError} also if it has segments but no manifest.
   */
  async manifestOf(view: ClusterView, id: PartitionId, signal: AbortSignal): Promise<BucketManifest | undefined> {
    const manifest = await view.readManifest(id, signal);
    if (manifest !== undefined) return withOlderSegments(view, id, manifest, signal);
    for await (const { key } of this.#client.list(view.layout.segments(id), signal))
      throw new RemoteObjectError(`${view.layout.manifests(id)} has no manifest, although ${key} exists`);
    return undefined;
  }

  /**
   * Describes a topic in the bucket. The result is empty for one without manifests, such as a topic that is being
   * deleted.
   */
  async #summarize(source: ArchiveSource, signal: AbortSignal): Promise<ArchivedTopic[]> {
    const known = await this.viewOf(source).partitions(source.topicId, signal);
    const manifest = await this.#firstManifest(source, known, signal).catch(keepObjectError);
    if (manifest instanceof RemoteObjectError)
      return [{ ...source, name: "", partitionCount: 0, writtenAtMs: 0, problem: manifest.message }];
    if (manifest === undefined) return [];
    const partitionCount = Math.max(manifest.partitionCount, (known.at(-1) ?? 0) + 1);
    return [{ ...source, name: manifest.topicName, partitionCount, writtenAtMs: manifest.writtenAtMs, problem: "" }];
  }

  /**
   * Reads the first intact manifest (list of remote segments) among these partitions of a topic in the bucket.
   * @throws {RemoteObjectError} if there are only corrupt ones.
   */
  async #firstManifest(
    source: ArchiveSource,
    partitions: readonly number[],
    signal: AbortSignal,
  ): Promise<BucketManifest | undefined> {
    let failure: RemoteObjectError | undefined;
    for (const partition of partitions) {
      const id = { topicId: source.topicId, partition };
      const manifest = await this.viewOf(source).readManifest(id, signal).catch(keepObjectError);
      if (manifest instanceof RemoteObjectError) failure ??= manifest;
      else if (manifest !== undefined) return manifest;
    }
    if (failure !== undefined) throw failure;
    return undefined;
  }
}

export function summaryOf(partition: number, { startOffset, endOffset, segments }: Contents): ArchivedPartition {
  const gaps: ArchiveGap[] = [];
  let from = startOffset;
  for (const segment of [...segments, { baseOffset: endOffset, endOffset }]) {
    if (segment.baseOffset > from && gaps.length < gapsMax)
      gaps.push({ startOffset: from, endOffset: segment.baseOffset });
    from = Math.max(from, segment.endOffset) as Offset;
  }
  const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  return { partition, startOffset, endOffset, bytes, gaps, problem: "" };
}

export function keepObjectError(error: unknown): RemoteObjectError {
  if (error instanceof RemoteObjectError) return error;
  throw error;
}

function isClusterDirectory(name: string): boolean {
  return name.length <= 255 && isObjectKey(name) && !name.includes("/");
}
