// Limits of the Kafka listener.

/** The largest Kafka request. A larger one closes its connection. */
export const requestBytesMax = 33_554_432;
/** A connection with nothing in flight may read a request of this size even when the memory pool is full. */
export const unpooledRequestBytesMax = 65_536;
/**
 * The most array elements and tagged fields in one request; a string of over 16 kB counts as thousands. More close
 * the connection.
 */
export const elementsPerMessageMax = 200_000;
/** Elements that are decoded, handled or encoded before other work gets a turn: about 2 ms. */
export const elementsPerStep = 1_000;
/** Requests with more elements are decoded one at a time, which bounds the memory of their objects. */
export const concurrentElementsMax = 20_000;
/** The most pipelined requests of one connection. The broker then stops reading from it. */
export const requestsInFlightMax = 128;
/** The most bytes of unsent responses of one connection. The broker then stops reading from it. */
export const connectionUnsentBytesMax = 65_536;
/** A partly received request, or a response, may stall this long before the connection is closed. */
export const stallMsMax = 60_000;
/** How long a partly received request may stall while the memory pool is full. */
export const contendedStallMsMax = 2_000;
/** While the pool is full, a request must arrive at a rate that fills the memory it holds within this time. */
export const contendedUploadMsMax = 20_000;
/**
 * While the pool is full, complete requests other than Produce may hold this part of it. The
 * connections with the most are closed.
 */
export const waitingPoolShareMax = 0.25;
/** Large transfers get extra time, as on a link of 200 kbit/s. */
export const transferBytesPerMsMin = 25;
/** The most log lines per minute about closed connections that had not logged in. Further ones are only counted. */
export const unauthenticatedLogLinesPerMinute = 20;
/** The longest throttle time in a response. The connection stays muted for as long as the quota requires. */
export const throttleMsMax = 300_000;

/** A Produce request with a longer timeout gets this one. */
export const produceTimeoutMsMax = 300_000;
/** A Fetch request with a longer wait gets this one. */
export const fetchWaitMsMax = 60_000;
/** The most bytes of batches in one Fetch response. A larger first batch is returned whole. */
export const fetchBytesMax = 6_291_456;
/** The most bytes of batches in one Fetch response while the unsent responses of all connections exceed their limit. */
export const fetchBytesUnderPressureMax = 65_536;
/** The most fetch sessions of one broker. Further consumers send full fetches. */
export const fetchSessionsMax = 4_000;
/** The most partitions in all fetch sessions of one broker. A topic counts as two, or more if its name is long. */
export const fetchSessionSizeMax = 400_000;
/** The fraction of `fetchSessionsMax` and of `fetchSessionSizeMax` that one user may take. */
export const fetchSessionUserShare = 0.5;
/** The most fetch sessions that one connection keeps. Some clients open one per request and close none. */
export const connectionFetchSessionsMax = 8;
/** A full cache evicts a fetch session that has been unused for this long. */
export const fetchSessionIdleMs = 120_000;
/** A redirect to a follower has failed if the client is back at the same offset within this time. */
export const failedRedirectMsMax = 60_000;
/** How long the leader serves a partition itself after a redirect to a follower has failed. */
export const leaderOnlyMs = 30_000;
/**
 * How long a client may keep this broker as its preferred read replica: five minutes, and as long again after a
 * redirect to the leader.
 */
export const preferredReplicaMsMax = 600_000;
/** The most topics that one Metadata request creates. The client's retry creates the next ones. */
export const autoCreatedTopicsMax = 100;

/** The most share sessions of one broker. If none can be evicted, a further one gets SHARE_SESSION_LIMIT_REACHED. */
export const shareSessionsMax = 2_000;
export const connectionShareSessionsMax = 8;
/** A full broker evicts a share session that has sent no request for this long, plus its lock duration. */
export const shareSessionIdleMs = 120_000;
/** The most partitions in all share sessions of one broker. Above it, the largest session is closed. */
export const shareSessionPartitionsMax = 200_000;
/** The most characters of topic names in a share group member's subscription, which its connection keeps. */
export const shareSubscriptionLengthMax = 65_536;

/** An admin request with a longer timeout, or none, gets this one. */
export const adminTimeoutMsMax = 120_000;
/** Topics that one admin request may change. With more, all fail with POLICY_VIOLATION. */
export const changedTopicsMax = 10_000;
/** The most distinct resources, and nonexistent partitions, in one admin request. More close the connection. */
export const adminNamesMax = 20_000;
/** The most filters in one DeleteAcls request. With more, all fail with POLICY_VIOLATION. */
export const aclFiltersMax = 1_000;
/** The most settings of one topic in one request. */
export const configEntriesMax = 100;
/** The most replicas in the manual assignment of one topic. */
export const assignedReplicasMax = 100_000;
export const partitionReplicasMax = 1_000;
/** The most topics whose settings a CreateTopics response lists. */
export const createdConfigsMax = 1_000;
/** The most partitions in one DescribeTopicPartitions response. Source: Kafka's max.request.partition.size.limit. */
export const describedPartitionsMax = 2_000;
/** The most characters of error messages in one admin or Produce response. Further errors have only a code. */
export const errorTextLengthMax = 65_536;

/** Limits that come from broker settings. */
export interface KafkaLimits {
  /** The most connections that have logged in. Further ones are closed at once. */
  readonly connectionsMax: number;
  /** A connection with nothing in flight is closed after this long without a request. */
  readonly idleMsMax: number;
  /**
   * The limit on the unsent responses of all connections. Fetch responses shrink above it; at twice as much the
   * slowest readers are closed.
   */
  readonly unsentBytesMax: number;
}

export const defaultKafkaLimits: KafkaLimits = {
  connectionsMax: 10_000,
  idleMsMax: 600_000,
  unsentBytesMax: 134_217_728,
};
