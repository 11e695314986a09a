// Everything that a broker serves for queues.

import type { JobSubscription, SubscriptionEnded } from "./job-subscription.ts";
import type { JobApi } from "./jobs.ts";
import type { QueueApi, QueueHeartbeatRequest, QueueSummary } from "./queues.ts";

/**
 * A broker's whole queue API, including job subscriptions, lookups of single jobs, and the operations for
 * Kafka clients.
 */
export interface BrokerQueueApi extends QueueApi, JobApi {
  subscribe(ended: SubscriptionEnded): JobSubscription;
  /** Releases the member's jobs on this broker, when its share session ends. */
  releaseMember(groupId: string, memberId: string): void;
  /**
   * Lists the share groups whose consumer group coordinator would be this broker, so that Kafka clients list
   * each once.
   */
  listLocalQueues(signal: AbortSignal): Promise<readonly QueueSummary[]>;
}

/** The queue API for code inside the node. It checks no permissions. */
export interface LocalQueueApi extends BrokerQueueApi {
  /**
   * Keeps a member listed in its group by sending its heartbeats.
   * @returns a function that leaves the group, and never rejects.
   */
  listMember(member: Omit<QueueHeartbeatRequest, "isLeaving">): () => Promise<void>;
}
