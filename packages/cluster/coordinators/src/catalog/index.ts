export { CatalogShard, type CatalogShardOptions, type HostedService } from "./catalog-shard.ts";
export { detachCatalog } from "./detach.ts";
export { catalogEntityLimitNames } from "./entity-limits.ts";
export { catalogShardOf, catalogShardsOf, checkCatalogQuery, checkCatalogWrite } from "./keys.ts";
export { lastingTablesOf } from "./lasting-tables.ts";
export { copiedEntryMemory } from "./memory.ts";
export { catalogOwnerOf } from "./owners.ts";
