// Bounds on the state that clients can create in a group coordinator.

/**
 * The most groups in one partition of the offsets topic. A further one evicts the longest idle group without
 * members or offsets.
 */
export const groupsPerShardMax = 25_000;
/** From this many members, the joins and leaves that arrive together share a rebalance. */
export const largeGroupSizeMin = 16;
/** The most topics to which one group may subscribe. */
export const groupTopicsMax = 5_000;
export const patternLengthMax = 1_000;
/** The most instructions of a compiled subscription pattern. Matching time grows with them. */
export const patternProgramSizeMax = 2_000;
/** The most characters of a subscription pattern with its repeats written out. Compile time grows with them. */
export const patternExpandedLengthMax = 10_000;
export const rebalanceHistoryMax = 20;
export const rebalanceDetailLengthMax = 400;
export const groupsPerPageMax = 1_000;
/** The longest delay that a timer supports. */
export const timeoutMsMax = 2_147_483_647;
/**
 * The most bytes of member metadata in one classic group, and again of its assignments. Both must fit into one
 * record.
 */
export const classicGroupBytesMax = 3_900_000;
/** The most bytes of member metadata and assignments of all classic groups in one partition of the offsets topic. */
export const classicShardBytesMax = 33_554_432;
/** A classic group may grow to this size until all groups together have twice `classicShardBytesMax`. */
export const classicGroupShareBytes = 65_536;
/** A classic member's metadata, and its assignment, may grow to this size even if the memory budget is full. */
export const classicMemberFreeBytes = 4_096;
/**
 * How much more a classic member may grow at a full memory budget, for each partition in which its group has an
 * offset. See `classicMemberFreeBytes`.
 */
export const classicPartitionFreeBytes = 128;
/** The most protocols that one classic member may offer. */
export const classicProtocolsMax = 32;
/** The most partitions of one topic that are decoded from a classic member's assignment. */
export const classicPartitionsMax = 100_000;
/** The most member ids that one shard remembers as issued, but not joined yet. */
export const pendingMembersMax = 2_000;
/** The most offsets of one group that may wait for the end of their transactions. */
export const pendingOffsetsMax = 100_000;
/** How long a fetch of offsets waits for a transaction before UNSTABLE_OFFSET_COMMIT. */
export const pendingOffsetsWaitMsMax = 1_000;
/** The most members that one LeaveGroup request may name. */
export const leavingMembersMax = 10_000;
/** The most output topics that one committed offset lists. A group that writes to more counts as writing to all. */
export const outputTopicsMax = 32;
/** The most producers that one committed offset lists for each output topic. */
export const outputWritersMax = 4;
/** The most target partitions that one offset of a redrive lists. Further ones are listed by their topic. */
export const redrivePartitionsMax = 128;
