// What the exclusive queues of a node share.

import type { SharedRecord } from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import type { Message } from "../../message/message.ts";
import type { Queue, Topology } from "../../topology/contract.ts";
import type { DeadLetter } from "../contract.ts";
import type { CommonLog } from "./common-log.ts";

export type DropReason = "expired" | "maxlen" | "rejected" | "delivery_limit" | "denied" | "lost";

export interface QueueHost {
  readonly clock: Clock;
  /** Aborts when the node shuts down. */
  readonly signal: AbortSignal;
  readonly log: CommonLog;
  readonly topology: Pick<Topology, "checkDelivery">;
  readonly deadLetter: DeadLetter;
  /**
   * How many messages all exclusive queues of this node track in memory: waiting, unacknowledged or being
   * dead-lettered.
   */
  positions: number;
  /**
   * Whether the node is closing its clients' connections to shut down. Their deliveries then do not count as
   * failed.
   */
  isDraining(): boolean;
  /** Decodes a record into a message, only once for all the exclusive queues that it is for. */
  messageOf(shared: SharedRecord, queue: Queue): Message;
  /** Schedules one call of `task.step`, round-robin with the node's other delivery work. */
  schedule(task: { step(): void }): void;
  /**
   * Resolves once the exclusive queues have every message that was confirmed before the call.
   * @throws {ExchangeError} if that takes too long.
   */
  caughtUp(): Promise<void>;
  /** Counts messages that left a queue without an ack or a dead letter. */
  dropped(reason: DropReason, count: number): void;
  /** Logs a warning about a queue, at a limited rate. */
  warn(message: string, queue: Queue, cause: string): void;
}
