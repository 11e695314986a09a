// Everything that a broker serves for queues.

import type { JobApi } from "./jobs.ts";
import type { QueueApi, QueueSummary } from "./queues.ts";

/** Adds single jobs, and the operations that only Kafka clients use. */
export interface BrokerQueueApi extends QueueApi, JobApi {
  /** Releases the member's jobs on this broker, when its share session ends. */
  releaseMember(groupId: string, memberId: string): void;
  /** The groups whose consumer group coordinator would be this broker, so that Kafka clients list each once. */
  listLocalQueues(signal: AbortSignal): Promise<readonly QueueSummary[]>;
}
