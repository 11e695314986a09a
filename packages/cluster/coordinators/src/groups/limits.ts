// Bounds on the state that clients can create in a group coordinator.

/**
 * The most groups in one partition of the offsets topic. A further one evicts the longest idle group without
 * members or offsets, or else an abandoned one.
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
/** The most heap of one group's offset history. */
export const offsetHistoryBytesMax = 65_536;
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
/**
 * The size to which each classic group may still grow after the groups of its offsets partition have reached
 * `classicShardBytesMax`, until they have twice that.
 */
export const classicGroupShareBytes = 65_536;
/** A classic member's metadata, and its assignment, may grow to this size even if the memory budget is full. */
export const classicMemberFreeBytes = 4_096;
/**
 * The extra bytes that a classic member may use even if the memory budget is full, for each partition in which its
 * group has an offset. They add to `classicMemberFreeBytes`.
 */
export const classicPartitionFreeBytes = 128;
/** The most protocols that one classic member may offer. */
export const classicProtocolsMax = 32;
/** The most partitions of one topic that are decoded from a classic member's assignment. */
export const classicPartitionsMax = 100_000;
/** The most member ids that the coordinator of one offsets partition remembers as issued, but not joined yet. */
export const pendingMembersMax = 2_000;
/** The most offsets of one group that may wait for the end of their transactions. */
export const pendingOffsetsMax = 100_000;
/** How long a fetch of offsets waits for a transaction before UNSTABLE_OFFSET_COMMIT. */
export const pendingOffsetsWaitMsMax = 1_000;
/** The most members that one LeaveGroup request may name. */
export const leavingMembersMax = 10_000;
/**
 * The most topics that one committed offset lists as written by the group's transactions. A group that writes to
 * more counts as writing to all.
 */
export const outputTopicsMax = 32;
/** The most producers that one committed offset lists for each topic that the group's transactions wrote to. */
export const outputWritersMax = 4;
/**
 * The most partitions that one committed offset lists as having received resent dead letters. Further ones are
 * listed by their topic.
 */
export const redrivePartitionsMax = 128;
