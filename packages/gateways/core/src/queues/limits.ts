// The limits of the queues that MQTT and ZeroMQ clients consume.
// docs/reference/limits.md lists those that a user can reach.

import { catalogEntityLimits } from "@varve/api";

/** The most temporary queues that one user may have in the cluster. Without logins, all clients are one user. */
export const temporaryQueuesPerUserMax: number = catalogEntityLimits.temporaryQueuesPerUser;
/** The most characters in a temporary queue's protocol, topic, name and filter together, encoded as JSON. */
export const queueIdentityLengthMax = 1_000;
/**
 * The most jobs that a node normally acquires from a queue in one request. A request may be larger if
 * the node prefetches jobs, or if a single client asks for more.
 */
export const jobsPerTakeMax = 500;
/**
 * The most bytes that a node acquires from a queue in one request, unless it reads ahead. The first job may
 * exceed it.
 */
export const bytesPerTakeMax = 1_048_576;

/** The rate, in finished jobs per second, from which a node prefetches jobs for AMQP and STOMP consumers. */
export const readAheadRateMin = 800;
/**
 * The rate, in finished jobs per second, from which a node prefetches jobs from a queue that has a
 * backlog.
 */
export const backlogReadAheadRateMin = 16;
/** The most jobs that a node prefetches beyond what its consumers ask for, per queue and message selector. */
export const readAheadJobsMax = 4_000;
/**
 * The most bytes that a node prefetches beyond what its consumers ask for, per queue and message
 * selector. The last response may exceed it.
 */
export const readAheadBytesMax = 4_194_304;
/** How long a prefetched job waits for a consumer with credit before it goes back to the queue. */
export const readAheadMsMax = 500;
/** How long a locked job waits for its consumer's full socket to drain before it goes back to the queue. */
export const socketWaitMsMax = 5_000;
/**
 * The memory limit, per node, for acquired jobs that are not delivered yet. Below it, a job whose
 * consumer's socket is full may wait `socketWaitMsMax` for the socket to drain. Above it, the job is
 * requeued without that extra wait.
 */
export const socketWaitBytesMax = 67_108_864;

/**
 * The most jobs that a node remembers as possible causes of consumer crashes. MQTT and ZeroMQ share one
 * such limit, and AMQP and STOMP share another.
 */
export const suspectsMax = 100_000;
/** How long a job runs alone when it is first suspected of crashing its consumer. */
export const isolationMsMin = 1_000;
/**
 * How long a job that is suspected of crashing consumers must run alone without a crash before the other
 * suspected jobs get their turn to run alone. It is also the longest that such a job waits for its
 * consumer to finish other jobs.
 */
export const rotationMs = 8_000;
export const isolationMsMax = 3_600_000;
/**
 * After how many ambiguous consumer crashes the node stops redelivering a job that has reached its
 * delivery limit. A crash is ambiguous if the consumer survived having that job alone, and crashed
 * soon after it got more jobs, so that any of them may be the cause.
 */
export const batchCrashesMax = 3;
/**
 * The most jobs that a node withholds from a consumer in order to deliver them in different batches, and
 * so find the one that crashes the consumer. At this limit, it gives up and delivers them together.
 */
export const separatedJobsMax = 1_000;
