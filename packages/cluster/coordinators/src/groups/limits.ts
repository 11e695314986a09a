// Bounds on the state that clients can create in a group coordinator.

/**
 * Groups in one partition of the offsets topic. A further one evicts the longest idle group without
 * members or offsets.
 */
export const groupsPerShardMax = 25_000;
/** From this many members, the joins and leaves that arrive together share a rebalance. */
export const largeGroupSizeMin = 16;
/** Topics that one group subscribes to. */
export const groupTopicsMax = 5_000;
export const patternLengthMax = 1_000;
/** Instructions of a compiled pattern; matching time grows with them. */
export const patternProgramSizeMax = 2_000;
/** Characters of a pattern with its repeats written out; compile time grows with them. */
export const patternExpandedLengthMax = 10_000;
export const rebalanceHistoryMax = 20;
export const rebalanceDetailLengthMax = 400;
export const groupsPerPageMax = 1_000;
/** The longest delay that a timer supports. */
export const timeoutMsMax = 2_147_483_647;
/** Member metadata of one classic group, and again its assignments. Both must fit into one record. */
export const classicGroupBytesMax = 3_900_000;
/** Member metadata and assignments of all classic groups in one partition of the offsets topic. */
export const classicShardBytesMax = 33_554_432;
/** A classic group may grow to this size until all groups together have twice `classicShardBytesMax`. */
export const classicGroupShareBytes = 65_536;
/** A classic member's metadata, and its assignment, may grow to this size even if the memory budget is full. */
export const classicMemberFreeBytes = 4_096;
/** Added to `classicMemberFreeBytes` for each partition in which the group has an offset. */
export const classicPartitionFreeBytes = 128;
/** Protocols that one classic member offers. */
export const classicProtocolsMax = 32;
/** Partitions of one topic that are decoded from a classic member's assignment. */
export const classicPartitionsMax = 100_000;
/** Member ids that one shard has issued and that have not joined yet. */
export const pendingMembersMax = 2_000;
/** Offsets of one group that wait for the end of their transactions. */
export const pendingOffsetsMax = 100_000;
/** How long a fetch of offsets waits for a transaction before UNSTABLE_OFFSET_COMMIT. */
export const pendingOffsetsWaitMsMax = 1_000;
/** Members that one LeaveGroup request names. */
export const leavingMembersMax = 10_000;
/** Output topics that one committed offset lists. A group that writes to more counts as writing to all. */
export const outputTopicsMax = 32;
/** Producers that one committed offset lists for each output topic. */
export const outputWritersMax = 4;
/** Target partitions that one offset of a redrive lists. Further ones are listed by their topic. */
export const redrivePartitionsMax = 128;
