// User-visible limits on metadata size and queued controller work.

/** The most brokers in a cluster, including fenced ones. */
export const brokersMax = 1000;
/** The most topics in a cluster. It equals `partitionsMax`, so that small topics can fill a cluster too. */
export const topicsMax = 100_000;
/**
 * The most deleted topics whose logs some broker, usually one that is down, has yet to delete. At the limit, topic
 * creation fails.
 */
export const removedTopicsMax = 100_000;
/** The most partitions in a cluster. */
export const partitionsMax = 100_000;
/**
 * The most replicas in a cluster. Fencing or registering a broker changes all its partitions in one log entry,
 * which must fit into one inter-node message.
 */
export const replicasMax = 500_000;
/** The most partitions in a topic. */
export const topicPartitionsMax = 10_000;
/** The most topics that one request may create or delete. */
export const requestTopicsMax = 1000;
/** The most partitions that one request may create or name. Source: Kafka's MAX_PARTITIONS_PER_BATCH. */
export const requestPartitionsMax = 10_000;
/** The most replicas that one request may create, since their placement blocks the event loop. */
export const requestReplicasMax = 100_000;
/** The most users, ACLs, ACL filters or quotas that one request may name. */
export const requestSecurityChangesMax = 1000;
/** The most consumer groups that may have settings. */
export const configuredGroupsMax = 10_000;
/**
 * The most lost partitions that a broker's registration may list. Beyond this, the whole data directory counts as
 * lost.
 */
export const lostPartitionsMax = 1000;
/** The most problems that one error message lists. The rest are only counted. */
export const listedProblemsMax = 20;
/** The most requests that may wait at the controller. More are rejected with THROTTLING_QUOTA_EXCEEDED. */
export const waitingRequestsMax = 1000;
/** A batch of controller decisions takes no more requests once it has this many records. */
export const batchRecordsMax = 10_000;
/** The most metadata streams that one controller serves. More are rejected with THROTTLING_QUOTA_EXCEEDED. */
export const metadataFollowersMax = 1000;
/**
 * The most unsent bytes per metadata stream; a single entry may exceed it. On overflow the follower restarts from
 * a snapshot.
 */
export const followerWaitingBytesMax = 8_388_608;
/** The most preferred leader elections in one decision. The rest follow immediately in further decisions. */
export const balancedLeadersMax = 1000;
/** The number of producer ids that a broker gets at a time. Source: Kafka's ProducerIdsBlock. */
export const producerIdBlockLength = 1000;
