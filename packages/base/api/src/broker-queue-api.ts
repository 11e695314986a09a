// Everything that a broker serves for queues.

import type { JobSubscription, SubscriptionEnded } from "./job-subscription.ts";
import type { JobApi } from "./jobs.ts";
import type { QueueApi, QueueHeartbeatRequest, QueueSummary } from "./queues.ts";

/** Adds subscriptions, single jobs, and the operations that only Kafka clients use. */
export interface BrokerQueueApi extends QueueApi, JobApi {
  subscribe(ended: SubscriptionEnded): JobSubscription;
  /** Releases the member's jobs on this broker, when its share session ends. */
  releaseMember(groupId: string, memberId: string): void;
  /** The groups whose consumer group coordinator would be this broker, so that Kafka clients list each once. */
  listLocalQueues(signal: AbortSignal): Promise<readonly QueueSummary[]>;
}

/** For code inside the node. It checks no permissions. */
export interface LocalQueueApi extends BrokerQueueApi {
  /** Sends the member's heartbeats. @returns a function with which it leaves, and which never rejects. */
  listMember(member: Omit<QueueHeartbeatRequest, "isLeaving">): () => Promise<void>;
}
