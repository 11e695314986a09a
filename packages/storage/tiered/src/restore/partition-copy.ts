// Copies one partition's committed segments from a source topic to this cluster's prefix, verifying
// each block. A sidecar marks its segment as copied, and the manifest the partition.

import type { ArchivedPartition, RestoreRequest } from "@varve/api";
import { ClusterError, type PartitionId } from "@varve/model";
import type { Semaphore } from "@varve/runtime";
import type { BucketArchive } from "../archive/bucket-archive.ts";
import { ClusterView } from "../archive/cluster-view.ts";
import type { Layout } from "../archive/layout.ts";
import { encodeManifest } from "../archive/manifest-codec.ts";
import { copySegment } from "../archive/segment-copy.ts";
import { type BucketManifest, RemoteObjectError, type RemoteSegment } from "../contract.ts";
import { type ArchiveBrowser, keepObjectError, noContents, summaryOf } from "./archive-browser.ts";

export interface CopyOptions {
  readonly archive: BucketArchive;
  readonly browser: ArchiveBrowser;
  /** Limits the segments that the node copies at once. */
  readonly slots: Semaphore;
  readonly request: RestoreRequest;
  /**
   * The restored topic's name, partition count and config, and the time, to store with its partitions' lists of
   * segments.
   */
  readonly topic: Pick<BucketManifest, "topicName" | "partitionCount" | "config" | "writtenAtMs">;
  readonly signal: AbortSignal;
}

export const concurrentSegments = 4;

export class PartitionCopy {
  /** The bytes copied so far, including the segments of earlier attempts. */
  copiedBytes = 0;
  readonly #options: CopyOptions;
  readonly #sourceId: PartitionId;

  constructor(options: CopyOptions) {
    this.#options = options;
    this.#sourceId = { topicId: options.request.source.topicId, partition: options.request.id.partition };
  }

  /**
   * Copies a partition's remote segments for a restore, and then writes the list of them (the manifest) that marks
   * it as done.
   * @throws {ClusterError} or the signal's reason.
   */
  async run(): Promise<ArchivedPartition> {
    const { archive, browser, request, topic, signal } = this.#options;
    const { id, source, allowGaps } = request;
    const view = browser.viewOf(source);
    if ((await view.partitions(source.topicId, signal)).length === 0)
      throw new ClusterError(
        "UNKNOWN_TOPIC_ID",
        `${archive.restoreClient.url} has no manifest of topic ${source.topicId}`,
      );
    await this.#claimSource();
    const readOwnManifest = () => new ClusterView(archive.restoreClient, archive.layout).readManifest(id, signal);
    const earlier = await readOwnManifest();
    if (earlier !== undefined) return summaryOf(id.partition, earlier);

    const found = await browser.manifestOf(view, this.#sourceId, signal).catch(keepObjectError);
    if (found instanceof RemoteObjectError && !allowGaps) throw found;
    const contents = found instanceof RemoteObjectError || found === undefined ? noContents : found;
    const [gap] = summaryOf(id.partition, contents).gaps;
    if (gap !== undefined && !allowGaps) {
      const where = view.layout.segments(this.#sourceId);
      throw new RemoteObjectError(`no segment in ${where} holds offsets ${gap.startOffset} to ${gap.endOffset - 1}`);
    }
    const segments = await this.#copySegments(view.layout, contents.segments);

    // Another broker may have finished first, and the leader may have moved on from there.
    const other = await readOwnManifest();
    const { startOffset } = contents;
    const endOffset = segments.at(-1)?.endOffset ?? startOffset;
    const manifest = other ?? { ...topic, leaderEpoch: 0, startOffset, endOffset, segments };
    if (other === undefined) {
      const { restoreClient: client, layout } = archive;
      await client.put(layout.manifest(id, manifest), encodeManifest(manifest, client.compression), signal);
    }
    return summaryOf(id.partition, manifest);
  }

  /** Records the restore's source in the bucket, so that a repeated restore cannot mix two sources in one topic. */
  async #claimSource(): Promise<void> {
    const { archive, request, topic, signal } = this.#options;
    const prefix = archive.layout.sources(request.id.topicId);
    const own = `${request.source.clusterId}/${request.source.topicId}`;
    for (;;) {
      let isClaimed = false;
      for await (const { key } of archive.restoreClient.list(prefix, signal)) {
        isClaimed = true;
        if (key === prefix + own) continue;
        const problem = `is being restored from ${key.slice(prefix.length)}; continue with that, or delete the topic`;
        throw new ClusterError("INVALID_REQUEST", `${topic.topicName} ${problem}`);
      }
      if (isClaimed) return;
      await archive.restoreClient.put(prefix + own, new Uint8Array(0), signal);
    }
  }

  /**
   * Copies the source topic's remote segments to the restored topic's prefix.
   * @returns the segments that are now in place.
   */
  async #copySegments(source: Layout, segments: readonly RemoteSegment[]): Promise<RemoteSegment[]> {
    const { archive, slots, request, signal } = this.#options;
    const { restoreClient: client, layout } = archive;
    const existing = new Set<string>();
    for await (const { key } of client.list(layout.segments(request.id), signal)) existing.add(key);
    const onBytes = (bytes: number) => {
      this.copiedBytes += bytes;
    };
    const target = { layout, id: request.id };
    const copy = { client, source: { layout: source, id: this.#sourceId }, target, existing, onBytes, signal };
    const skipped = new Set<RemoteSegment>();
    const pending = segments.values();
    const failures: unknown[] = [];
    const work = async () => {
      for (const segment of pending) {
        if (failures.length > 0) return;
        try {
          await slots.run(() => copySegment(copy, segment), signal);
        } catch (error) {
          if (error instanceof RemoteObjectError && request.allowGaps) skipped.add(segment);
          else failures.push(error);
        }
      }
    };
    await Promise.all(Array.from({ length: concurrentSegments }, work));
    if (failures.length > 0) throw failures[0];
    return segments.filter((segment) => !skipped.has(segment));
  }
}
