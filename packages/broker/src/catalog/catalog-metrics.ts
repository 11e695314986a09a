// Exports the size of each table in the catalog shards that this broker leads.

import type { CatalogShard } from "@varve/coordinators";
import type { Metrics } from "@varve/runtime";
import type { ShardHost } from "../coordinators/shard-host.ts";

export function exportUsage(metrics: Metrics, host: ShardHost<CatalogShard>): void {
  const labels = ["table", "shard"] as const;
  const series = (unit: "entries" | "bytes") => () =>
    host
      .loaded()
      .flatMap(([partition, shard]) =>
        shard.usage().map((usage) => ({ labels: { table: usage.table, shard: `${partition}` }, value: usage[unit] })),
      );
  metrics.gauge(
    { name: "varve_catalog_entries", help: "Entries in the catalog shards that this broker leads.", labels },
    series("entries"),
  );
  metrics.gauge(
    { name: "varve_catalog_bytes", help: "Keys and values in the catalog shards that this broker leads.", labels },
    series("bytes"),
  );
}
