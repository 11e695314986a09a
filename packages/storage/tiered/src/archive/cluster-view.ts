// Finds the topics and manifests below one cluster's prefix. It only reads, so a restore can point it
// at another cluster's.

import type { PartitionId, TopicId } from "@varve/model";
import { type BucketManifest, type ManifestName, RemoteObjectError } from "../contract.ts";
import { isTopicDirectory, type Layout, parseManifestName } from "./layout.ts";
import { decodeManifest } from "./manifest-codec.ts";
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

  /** The partitions that may have a manifest, ascending. */
  async partitions(topicId: TopicId, signal: AbortSignal): Promise<number[]> {
    const names = await this.#client.listDirectories(this.layout.topicManifests(topicId), signal);
    return names
      .filter((name) => /^(0|[1-9]\d{0,8})$/.test(name))
      .map(Number)
      .sort((one, other) => one - other);
  }

  /** Oldest first. */
  async manifests(id: PartitionId, signal: AbortSignal): Promise<ListedManifest[]> {
    const prefix = this.layout.manifests(id);
    const manifests: ListedManifest[] = [];
    for await (const { key } of this.#client.list(prefix, signal)) {
      const name = parseManifestName(key.slice(prefix.length));
      if (name !== undefined) manifests.push({ key, ...name });
    }
    return manifests.sort((one, other) => (one.key < other.key ? -1 : 1));
  }

  /** The newest manifest. If that is corrupt, an older one is no substitute: it would hide records. */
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
        // Its writer may have replaced it since the listing.
        if (!(error instanceof RemoteObjectError)) throw error;
        failure = { key, error };
      }
    }
  }
}
