// The queue consumer as a protocol sees it.

import type { Catalog, CatalogService, HostedTable } from "@varve/api";
import type { ClusterError, QueueConfigKey, Subject } from "@varve/model";
import type { BusCaller, BusMessage } from "../bus/contract.ts";

/**
 * Describes the queue that a gateway's client consumes: a share group on one topic. Group ACLs are not
 * checked, because the gateway chooses the group's id, and not the client.
 */
export interface QueueSpec {
  readonly topic: string;
  /**
   * The queue's name. For a temporary queue it may be any text. For a durable queue it is used as the
   * share group's id without an ACL check, so never pass a name that a client has chosen.
   */
  readonly name: string;
  /**
   * An MQTT topic filter, with the separator `/`, that selects the queue's records. Queues with different
   * filters are different queues.
   */
  readonly filter?: Subject | undefined;
  /** Where a new queue starts to read its topic. */
  readonly from: "earliest" | "latest";
  /**
   * The share group settings of a new queue. By default a queue has no delivery limit and no backoff, and the
   * dead-letter topic `dlq.TOPIC`.
   */
  readonly settings?: { readonly [Key in QueueConfigKey]?: string } | undefined;
  /**
   * Whether the queue is deleted, with its jobs, once no consumer or offline session (`QueueKeeper`) uses it.
   * A temporary queue does not hold back its topic's retention.
   */
  readonly isTemporary: boolean;
}

/**
 * A session, or a similar owner, that keeps a temporary queue from being deleted while its client is
 * disconnected.
 */
export interface QueueKeeper {
  /** The id of the session that keeps the queue. It must be the same on every node. */
  readonly id: string;
  /** How many milliseconds the queue is kept after the consumer closes or its node fails. May be Infinity. */
  readonly keepMs: number;
}

export interface QueueJob {
  /** The number with which the consumer acknowledges this delivery. Each consumer's tags ascend from 1. */
  readonly tag: number;
  /** How often the job has been delivered: 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly message: BusMessage;
}

/**
 * The callbacks through which a protocol receives a queue's jobs. No method is called before `consume` has
 * resolved, after `close`, or from inside a call to the consumer.
 */
export interface QueueSubscriber {
  /**
   * How many more jobs the subscriber can receive now. Called before each delivery. After returning 0, the
   * subscriber must call `QueueConsumer.wake` to get more jobs.
   */
  credit(): number;
  /** Receives a job, which stays locked until it is acknowledged with `QueueConsumer.settle`. */
  deliver(job: QueueJob): void;
  /** Reports that the consumer has closed itself, because the client lost its permission or the queue is unusable. */
  failed(error: ClusterError): void;
}

/**
 * How a consumer acknowledges a job.
 * - "accept" finishes the job.
 * - "release" requeues the job, and counts the delivery as failed.
 * - "return" requeues the job without counting the delivery.
 * - "reject" ends the job, and sends it to the dead-letter topic if the queue has one.
 */
export type AcknowledgeType = "accept" | "release" | "return" | "reject";

export interface QueueConsumer {
  readonly groupId: string;
  /** The number of jobs that this consumer has received and not yet acknowledged. */
  readonly unsettled: number;
  /** Tells the consumer that its subscriber may be able to receive more jobs. Cheap enough to call often. */
  wake(): void;
  /**
   * Acknowledges the job with this tag. An unknown or already acknowledged tag is ignored.
   * @param stored called once the ack is durable or has failed. After a failure the job may be delivered
   *   again.
   */
  settle(tag: number, ackType: AcknowledgeType, stored?: (failure: ClusterError | undefined) => void): void;
  /**
   * Closes the consumer and requeues its unacknowledged jobs. Idempotent.
   *
   * If the connection had several unacknowledged jobs, any of them may have crashed the client. So in
   * that case even a job that has reached its delivery limit is normally delivered again.
   * @param keepMs how much longer to keep a temporary queue, in place of `QueueKeeper.keepMs`. Pass 0
   *   when the client unsubscribes.
   * @returns a promise that resolves once the jobs are requeued or that has failed. It never rejects.
   */
  close(keepMs?: number): Promise<void>;
}

export interface ConsumeOptions {
  readonly keeper?: QueueKeeper | undefined;
  readonly signal: AbortSignal;
}

export interface GatewayQueues {
  /**
   * Supplies the cluster's key-value store (the catalog), in which temporary queues are registered. A
   * protocol that has such queues calls this in its `start`. Idempotent.
   */
  attach(catalog: Catalog): void;
  /**
   * Creates the background service that deletes unused temporary queues. The server runs it on the
   * broker that stores the cluster's list of those queues (`temporaryQueuesTable`).
   */
  reap(table: HostedTable): CatalogService;
  /**
   * Starts a consumer, and creates the topic and the queue if needed. Once the call resolves, every later
   * record is a job of the queue.
   * @throws {ClusterError} TOPIC_AUTHORIZATION_FAILED unless the caller may read every key that the filter
   *   matches; POLICY_VIOLATION if it has created too many queues; INVALID_CONFIG for a bad filter.
   */
  consume(
    caller: BusCaller,
    queue: QueueSpec,
    subscriber: QueueSubscriber,
    options: ConsumeOptions,
  ): Promise<QueueConsumer>;
  /** Stops a disconnected session from keeping a temporary queue, without waiting for its `keepMs` to pass. */
  forget(protocol: BusCaller["protocol"], queue: QueueSpec, keeperId: string, signal: AbortSignal): Promise<void>;
}
