// The state machines of consumer groups, transactions and queues, and the shard that runs each on a
// partition of an internal topic.

export * from "./groups/index.ts";
export * from "./queues/index.ts";
export * from "./shard/index.ts";
export * from "./transactions/index.ts";
