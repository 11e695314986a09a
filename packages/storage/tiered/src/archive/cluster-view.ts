// Finds the topics, manifests and segments below one cluster's prefix. It only reads, so a restore can
// point it at another cluster's.

import type { PartitionId, TopicId } from "@varve/model";
import {
  type BucketManifest,
  type ListedArchivedObject,
  type ManifestName,
  RemoteObjectError,
  type RemoteSegment,
  type SegmentName,
} from "../contract.ts";
import { isTopicDirectory, type Layout, parseManifestName, parseSegmentName } from "./layout.ts";
import { decodeManifest } from "./manifest-codec.ts";
import { decodeSidecar, maxTimestampOf } from "./sidecar.ts";
import type { StoreClient } from "./store-client.ts";

export interface ListedManifest extends ManifestName {
  readonly key: string;
}

export class ClusterView {
  readonly layout: Layout;
  readonly #client: StoreClient;

  constructor(client: StoreClient, layout: Layout) {
    this.#client = client;
    this.layout = layout;
  }

  async topics(signal: AbortSignal): Promise<TopicId[]> {
    return (await this.#client.listDirectories(this.layout.root, signal)).filter(isTopicDirectory);
  }

  /**
   * Lists the numbers of a topic's partitions that may have a manifest (a list of remote segments) in the bucket,
   * ascending.
   */
  async partitions(topicId: TopicId, signal: AbortSignal): Promise<number[]> {
    const names = await this.#client.listDirectories(this.layout.topicManifests(topicId), signal);
    return names
      .filter((name) => /^(0|[1-9]\d{0,8})$/.test(name))
      .map(Number)
      .sort((one, other) => one - other);
  }

  /** Lists the versions of a partition's manifest (its list of remote segments) in the bucket, oldest first. */
  async manifests(id: PartitionId, signal: AbortSignal): Promise<ListedManifest[]> {
    const prefix = this.layout.manifests(id);
    const manifests: ListedManifest[] = [];
    for await (const { key } of this.#client.list(prefix, signal)) {
      const name = parseManifestName(key.slice(prefix.length));
      if (name !== undefined) manifests.push({ key, ...name });
    }
    return manifests.sort((one, other) => (one.key < other.key ? -1 : 1));
  }

  /**
   * Lists the objects of a partition's remote segments: their data, and their sidecars with index and state. Skips
   * keys that it does not recognize.
   */
  async *segmentObjects(
    id: PartitionId,
    signal: AbortSignal,
  ): AsyncGenerator<Extract<ListedArchivedObject, { kind: "segment" }>> {
    const prefix = this.layout.segments(id);
    for await (const { key, size: bytes, modifiedMs } of this.#client.list(prefix, signal)) {
      const name = parseSegmentName(key.slice(prefix.length));
      if (name !== undefined) yield { kind: "segment", ...name, isSidecar: key.endsWith(".meta"), bytes, modifiedMs };
    }
  }

  /** Reads a remote segment's offsets, size and max timestamp from its sidecar, the object with its index and state. */
  async describe(
    id: PartitionId,
    { baseOffset, uploadId }: SegmentName,
    signal: AbortSignal,
  ): Promise<Omit<RemoteSegment, "uploadedAtMs">> {
    const name = { baseOffset, uploadId };
    const key = this.layout.sidecar(id, name);
    const decode = (bytes: Uint8Array) => decodeSidecar(key, bytes, name, this.#client.compression);
    const { blocks } = await this.#client.getWhole(key, decode, signal);
    const { position, bytes, endOffset } = blocks.at(-1)!;
    return { ...name, endOffset, bytes: position + bytes, maxTimestampMs: maxTimestampOf(blocks) };
  }

  /**
   * Reads a partition's newest manifest (its list of remote segments) from the bucket. If that is corrupt, it
   * throws: an older one is no substitute, since it would hide records.
   */
  async readManifest(id: PartitionId, signal: AbortSignal): Promise<BucketManifest | undefined> {
    let failure: { readonly key: string; readonly error: Error } | undefined;
    for (;;) {
      const key = (await this.manifests(id, signal)).at(-1)?.key;
      if (key === undefined) return undefined;
      if (key === failure?.key) throw failure.error;
      try {
        return await this.#client.getWhole(
          key,
          (bytes) => decodeManifest(key, bytes, this.#client.compression),
          signal,
        );
      } catch (error) {
        // The manifest's writer may have replaced it since the listing.
        if (!(error instanceof RemoteObjectError)) throw error;
        failure = { key, error };
      }
    }
  }
}
