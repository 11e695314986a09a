// Consumer groups (classic and KIP-848) and committed offsets, as a state machine on the offsets topic.

export type { GroupList, GroupPositions, TopicPositions } from "./group-positions.ts";
export { GroupShard } from "./group-shard.ts";
export { groupsPerShardMax, offsetHistoryBytesMax, outputTopicsMax } from "./limits.ts";
export type { CommitTransaction } from "./offset-transactions.ts";
export { OffsetWrites } from "./offset-writes.ts";
export { offsetPlaceOf } from "./records/codec.ts";
export type { OffsetPlace } from "./records/record.ts";
export type { GroupShardOptions } from "./shard-context.ts";
export { TopicCatalog } from "./topic-catalog.ts";
