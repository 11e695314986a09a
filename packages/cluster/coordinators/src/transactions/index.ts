// The transaction coordinator as a state machine on the transaction topic.

export * from "./limits.ts";
export { type MarkerOrder, TransactionShard, type TransactionShardOptions } from "./transaction-shard.ts";
