// The state machines of consumer groups, transactions, queues and the catalog, and the shard that runs
// each on a partition of an internal topic.

export * from "./catalog/index.ts";
export * from "./groups/index.ts";
export * from "./queues/index.ts";
export * from "./shard/index.ts";
export * from "./transactions/index.ts";
