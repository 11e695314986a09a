// Reads one entry of the catalog, or a page from all the shards that a prefix spans.

import type { CatalogEntry, CatalogPage, CatalogQuery, CatalogTable } from "@varve/api";
import { catalogShardOf, catalogShardsOf, checkCatalogQuery } from "@varve/coordinators";
import type { CatalogRouter } from "./catalog-router.ts";

export async function getEntry(
  router: CatalogRouter,
  table: CatalogTable,
  key: string,
  callerSignal: AbortSignal,
): Promise<CatalogEntry | undefined> {
  const query = checkCatalogQuery(table.name, { prefix: key });
  const signal = router.signalFor(callerSignal);
  return router.limited(table, signal, (retry) =>
    retry(async () => {
      const topic = await router.currentTopic(signal);
      if (topic === undefined) return undefined;
      const id = { topicId: topic.topicId, partition: catalogShardOf(table, key, topic.partitions.size) };
      const read = { ...query, id, table: table.name, isExact: true };
      return (await router.call(id, signal, (peer, within) => peer.readCatalog(read, within))).entries[0];
    }),
  );
}

export async function listEntries(
  router: CatalogRouter,
  table: CatalogTable,
  given: CatalogQuery,
  callerSignal: AbortSignal,
): Promise<CatalogPage> {
  const query = checkCatalogQuery(table.name, given);
  const signal = router.signalFor(callerSignal);
  return router.limited(table, signal, (retry) =>
    retry(async () => {
      const topic = await router.currentTopic(signal);
      if (topic === undefined) return { entries: [], more: false };
      const pages = catalogShardsOf(table, query.prefix, topic.partitions.size).map(async (partition) => {
        const id = { topicId: topic.topicId, partition };
        const read = { ...query, id, table: table.name, isExact: false };
        return router.call(id, signal, (peer, within) => peer.readCatalog(read, within));
      });
      return mergePages(await Promise.all(pages), query.limit);
    }),
  );
}

/**
 * Merges pages of key-value entries, one from each partition of the catalog, in key order. The result ends at the
 * first key after which a partition has more, since that partition's next keys are unknown.
 */
export function mergePages(pages: readonly CatalogPage[], limit: number): CatalogPage {
  const [lastKey] = pages.flatMap(({ entries, more }) => (more ? [entries.at(-1)!.key] : [])).sort();
  const known = pages
    .flatMap(({ entries }) => entries)
    .filter(({ key }) => lastKey === undefined || key <= lastKey)
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  return { entries: known.slice(0, limit), more: lastKey !== undefined || known.length > limit };
}
