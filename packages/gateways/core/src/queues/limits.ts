// The limits of the queues that MQTT and ZeroMQ clients consume.
// docs/reference/limits.md lists those that a user can reach.

/** Temporary queues that one user has created, in the cluster. Without logins, all clients are one user. */
export const temporaryQueuesPerUserMax = 1_000;
/** Characters of a temporary queue's topic, name and filter. */
export const queueIdentityLengthMax = 1_000;
/** Jobs that a node takes from a queue in one request. */
export const jobsPerTakeMax = 500;
/** The same in bytes. The first job may exceed it. */
export const bytesPerTakeMax = 1_048_576;
/**
 * Below `featureLevels.queueOwners`, an acquire that is in flight can recreate a deleted group. The deletion is
 * repeated after about this long.
 */
export const lateAcquireMs = 60_000;

/** A node locks jobs ahead for AMQP and STOMP consumers that accept at least this many per second. */
export const readAheadRateMin = 800;
/** The same while the queue has a backlog. */
export const backlogReadAheadRateMin = 16;
/** Per queue, selector and node. */
export const readAheadJobsMax = 4_000;
/** The same in bytes. The last take may exceed it. */
export const readAheadBytesMax = 4_194_304;
/** A job that no consumer has had credit for after this long goes back to the queue. */
export const readAheadMsMax = 500;
/** The same for a job whose consumer has credit for it, and waits only for its socket. */
export const socketWaitMsMax = 5_000;
/** No job waits for a socket while the node's undelivered jobs take more memory than this. */
export const socketWaitBytesMax = 67_108_864;

/** Suspects that a node remembers for MQTT and ZeroMQ, and again for AMQP and STOMP. */
export const suspectsMax = 100_000;
/** How long a new suspect runs alone. */
export const isolationMsMin = 1_000;
/** Suspects that still cause crashes at this isolation time take turns. No suspect waits longer for other jobs. */
export const rotationMs = 8_000;
export const isolationMsMax = 3_600_000;
/** Each takes a rotation, in which a job that kills its consumer on its own would have been found. */
export const batchCrashesMax = 3;
/** The suspects that a node sets aside for one consumer. Beyond that, it no longer keeps them apart. */
export const separatedJobsMax = 1_000;
