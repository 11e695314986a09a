// Implements `Archive` on an object store. It writes and deletes only below the cluster's own prefix.

import { invariant, type PartitionId, type TopicId } from "@varve/model";
import type {
  Archive,
  ArchivedObject,
  BucketManifest,
  KeptHistory,
  ListedArchivedObject,
  RemoteSegment,
  SegmentName,
  SegmentUpload,
} from "../contract.ts";
import { BlockIndexer } from "./block-indexer.ts";
import { BlockReader } from "./block-reader.ts";
import { ClusterView } from "./cluster-view.ts";
import { keepHistory, keptTopics } from "./kept-history.ts";
import { clusterDirectory, Layout } from "./layout.ts";
import { encodeManifest } from "./manifest-codec.ts";
import { isSegmentIntact } from "./segment-copy.ts";
import { encodeSidecar, maxTimestampOf } from "./sidecar.ts";
import { type ArchivePorts, StoreClient } from "./store-client.ts";
import { StoreRequests } from "./store-requests.ts";

export interface ArchiveOptions {
  readonly clusterId: string;
  /** The size of the cache of remote blocks and segment indexes (sidecars). Default 64 MiB. */
  readonly cacheBytes?: number | undefined;
  /** The target size of an uploaded block. Default 1 MiB. */
  readonly blockBytes?: number | undefined;
  /** Aborts when the node closes. That ends prefetches, and other loads that outlive their reads. */
  readonly closed: AbortSignal;
}

const concurrentDeletes = 8;
/**
 * How long a broker's call waits for a throttling store. Its callers report a failure and retry, so a longer wait
 * would only hide the stall. Without any wait, a step of many requests would never finish while the store rejects a
 * few of them. This covers one `Retry-After: 5`.
 */
const waitMsMax = 6_000;

/** Stores and reads this cluster's tiered segments in an object store. Each node has one instance. */
export class BucketArchive implements Archive {
  readonly reader: BlockReader;
  readonly client: StoreClient;
  /** The client for `varve topic restore`, which waits for a throttling store, since no caller retries for it. */
  readonly restoreClient: StoreClient;
  readonly layout: Layout;
  readonly #view: ClusterView;
  readonly #blockBytes: number;

  constructor(ports: ArchivePorts, options: ArchiveOptions) {
    const { clusterId, cacheBytes = 67_108_864, blockBytes = 1_048_576, closed } = options;
    const requests = new StoreRequests(ports, ports.objectStore.url);
    this.client = new StoreClient(ports, { requests, waitMsMax });
    this.restoreClient = new StoreClient(ports, { requests });
    this.layout = new Layout(clusterDirectory(clusterId));
    this.reader = new BlockReader(this.client, this.layout, cacheBytes, closed);
    this.#view = new ClusterView(this.client, this.layout);
    this.#blockBytes = blockBytes;
    ports.metrics.gauge(
      { name: "varve_object_store_cache_bytes", help: "Memory that caches blocks and indexes of remote segments." },
      () => this.reader.cachedBytes,
    );
  }

  async upload(
    id: PartitionId,
    upload: SegmentUpload,
    signal: AbortSignal,
  ): Promise<Pick<RemoteSegment, "maxTimestampMs">> {
    const { client, layout } = this;
    const indexer = new BlockIndexer(client.compression, this.#blockBytes);
    const body = { length: upload.bytes, chunks: upload.chunks };
    await client.putStream(layout.data(id, upload), body, signal, (chunk) => indexer.add(chunk));
    const blocks = indexer.finish();
    invariant(blocks.at(-1)?.endOffset === upload.endOffset, "an upload's batches do not end at its end offset");
    const { epochs, aborted, producerSnapshot } = upload;
    const sidecar = encodeSidecar(upload, { blocks, epochs, aborted, producerSnapshot }, client.compression);
    await client.put(layout.sidecar(id, upload), sidecar, signal);
    return { maxTimestampMs: maxTimestampOf(blocks) };
  }

  isIntact(id: PartitionId, segment: RemoteSegment, signal: AbortSignal): Promise<boolean> {
    return isSegmentIntact({ client: this.client, signal }, { layout: this.layout, id }, segment);
  }

  async writeManifest(id: PartitionId, manifest: BucketManifest, signal: AbortSignal): Promise<void> {
    const written = this.layout.manifest(id, manifest);
    await this.client.put(written, encodeManifest(manifest, this.client.compression), signal);
    for (const { key, leaderEpoch } of await this.#view.manifests(id, signal)) {
      if (leaderEpoch === manifest.leaderEpoch && key < written) await this.client.delete(key, signal);
    }
  }

  readManifest(id: PartitionId, signal: AbortSignal): Promise<BucketManifest | undefined> {
    return this.#view.readManifest(id, signal);
  }

  async *list(id: PartitionId, signal: AbortSignal): AsyncGenerator<ListedArchivedObject> {
    for (const name of await this.#view.manifests(id, signal)) yield { kind: "manifest", ...name };
    yield* this.#view.segmentObjects(id, signal);
  }

  describe(id: PartitionId, name: SegmentName, signal: AbortSignal): Promise<Omit<RemoteSegment, "uploadedAtMs">> {
    return this.#view.describe(id, name, signal);
  }

  keep(id: PartitionId, history: BucketManifest, signal: AbortSignal): Promise<KeptHistory> {
    return keepHistory(this.client, this.#view, id, history, signal);
  }

  keptTopics(id: PartitionId, signal: AbortSignal): Promise<readonly TopicId[]> {
    return keptTopics(this.#view, id, signal);
  }

  /** Lists the topics that have objects in the bucket, including deleted ones whose last upload landed late. */
  listTopics(signal: AbortSignal): Promise<readonly TopicId[]> {
    return this.#view.topics(signal);
  }

  async delete(id: PartitionId, object: ArchivedObject, signal: AbortSignal): Promise<void> {
    if (object.kind === "manifest") return this.client.delete(this.layout.manifest(id, object), signal);
    await this.client.delete(this.layout.sidecar(id, object), signal);
    await this.client.delete(this.layout.data(id, object), signal);
  }

  async deleteTopic(topicId: TopicId, signal: AbortSignal): Promise<void> {
    for (const prefix of [this.layout.topicManifests(topicId), this.layout.topic(topicId)]) {
      const objects = this.client.list(prefix, signal);
      const deleteEach = async () => {
        for await (const { key } of objects) await this.client.delete(key, signal);
      };
      await Promise.all(Array.from({ length: concurrentDeletes }, deleteEach));
    }
  }
}
