// The queue consumer as a protocol sees it.

import type { Catalog, CatalogService, HostedTable } from "@varve/api";
import type { ClusterError, QueueConfigKey, Subject } from "@varve/model";
import type { BusCaller, BusMessage } from "../bus/contract.ts";

/** A share group on one default or routed topic. Its name comes from the protocol, so no group ACL applies. */
export interface QueueSpec {
  readonly topic: string;
  /** Any text for a temporary queue. For a lasting one it is the group id, and must not come from a client. */
  readonly name: string;
  /** In MQTT's syntax, on subjects with the separator `/`. Queues with different filters are different queues. */
  readonly filter?: Subject | undefined;
  /** Where a new queue starts. */
  readonly from: "earliest" | "latest";
  /** For a new queue. By default it has no delivery limit, no backoff and no dead-letter topic. */
  readonly settings?: { readonly [Key in QueueConfigKey]?: string } | undefined;
  /** A temporary queue is deleted, with its jobs, once it has no consumer and no keeper. Retention ignores it. */
  readonly isTemporary: boolean;
}

/** Something that outlives its connection, such as a session, and keeps a temporary queue meanwhile. */
export interface QueueKeeper {
  /** The same on every node. */
  readonly id: string;
  /** Counted from `close`, or from the node's failure. May be Infinity. */
  readonly keepMs: number;
}

export interface QueueJob {
  /** Unique for its consumer, and ascending from 1. */
  readonly tag: number;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly message: BusMessage;
}

/** No method is called before `consume` has resolved, after `close`, or from inside a call to the consumer. */
export interface QueueSubscriber {
  /** How many more jobs it takes now. It is asked before each one. After returning 0, call `wake`. */
  credit(): number;
  /** The node holds the job until it is settled. */
  deliver(job: QueueJob): void;
  /** The consumer has closed itself: its caller lost the permission, or the queue cannot be used any more. */
  failed(error: ClusterError): void;
}

/**
 * "accept" finishes the job. "release" hands it out again, and "return" does so without counting this
 * delivery. "reject" ends it, in the dead-letter topic if the queue has one.
 */
export type Verdict = "accept" | "release" | "return" | "reject";

export interface QueueConsumer {
  readonly groupId: string;
  /** Jobs that were delivered and not settled. */
  readonly unsettled: number;
  /** The subscriber's credit may have risen. Cheap. */
  wake(): void;
  /**
   * Ignores a tag that is not unsettled.
   * @param stored called once the verdict is durable, or has failed. The job may then be delivered again.
   */
  settle(tag: number, verdict: Verdict, stored?: (failure: ClusterError | undefined) => void): void;
  /**
   * Releases the unsettled jobs. A last delivery counts only if the connection held no other job. Idempotent.
   * @param keepMs replaces the keeper's; 0 when it unsubscribes.
   * @returns a promise for when that is stored or has failed. It never rejects.
   */
  close(keepMs?: number): Promise<void>;
}

export interface ConsumeOptions {
  readonly keeper?: QueueKeeper | undefined;
  readonly signal: AbortSignal;
}

export interface GatewayQueues {
  /** A protocol with temporary queues calls it in its `start`. Idempotent. */
  attach(catalog: Catalog): void;
  /** The service of `temporaryQueuesTable`, which the server runs. */
  reap(table: HostedTable): CatalogService;
  /**
   * Creates the topic and the queue if needed. Once it resolves, every later record is a job of the queue.
   * @throws {ClusterError} TOPIC_AUTHORIZATION_FAILED unless the caller may read every key that the filter
   * matches; POLICY_VIOLATION if it has created too many queues; INVALID_CONFIG for a bad filter.
   */
  consume(
    caller: BusCaller,
    queue: QueueSpec,
    subscriber: QueueSubscriber,
    options: ConsumeOptions,
  ): Promise<QueueConsumer>;
  /** Ends the claim of a keeper that has no open consumer, before its `keepMs` is over. */
  forget(protocol: BusCaller["protocol"], queue: QueueSpec, keeperId: string, signal: AbortSignal): Promise<void>;
}
