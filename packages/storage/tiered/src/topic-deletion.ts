// Removes a deleted topic's objects and manifests. A tombstone in the catalog authorizes that, and
// outlives crashes and outages of the store. A topic that is merely absent from the metadata has none.

import type { CatalogApi, CatalogTable } from "@varve/api";
import type { TopicId } from "@varve/model";
import type { Archive } from "./contract.ts";
import { manifestTable, topicPrefix } from "./manifest-records.ts";

/**
 * The table in the cluster's key-value store (the catalog) that lists deleted topics whose remote objects must be
 * purged. Keys are topic ids, and values are empty.
 */
export const tombstoneTable: CatalogTable = {
  name: "remote-deletions",
  shardBy: "table",
  entriesMax: 250_000,
  bytesMax: 16_777_216,
};

/**
 * Records that a deleted topic's remote objects must be purged, if it has used tiered storage. Each broker that
 * held the topic calls this before it confirms the deletion to the controller.
 * @throws {ClusterError}
 */
export async function markDeleted(catalog: CatalogApi, topicId: TopicId, signal: AbortSignal): Promise<void> {
  const { entries } = await catalog.list(manifestTable, { prefix: topicPrefix(topicId), limit: 1 }, signal);
  if (entries.length === 0) return;
  await catalog.write(tombstoneTable, [{ kind: "put", key: topicId, value: new Uint8Array() }], signal);
}

/**
 * Deletes a topic's objects from the bucket, and then the cluster's lists of its remote segments. Safe to repeat.
 * @throws {ClusterError}
 */
export async function purgeTopic(
  catalog: CatalogApi,
  archive: Archive,
  topicId: TopicId,
  signal: AbortSignal,
): Promise<void> {
  await archive.deleteTopic(topicId, signal);
  for (;;) {
    const { entries } = await catalog.list(manifestTable, { prefix: topicPrefix(topicId) }, signal);
    if (entries.length === 0) return;
    await catalog.write(
      manifestTable,
      entries.map(({ key }) => ({ kind: "delete", key })),
      signal,
    );
  }
}
