// Detects logs that stall while the journal is healthy, as with a hung directory or no free file
// descriptors. Heartbeats report the problem, so that the controller moves leadership away.

import type { LogStore } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { type Failure, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { Partition } from "@varve/partition";
import { alignedDelayMs, type Clock, type Logger, type Timer } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";
import { StallDetector } from "./stall-detector.ts";

/**
 * The interval between checks for a stalled disk. Each check looks only at partitions with recent disk work, and
 * keeps state only for blocked ones.
 */
export const checkIntervalMs = 1_000;
/** How many checks in a row must find the disk healthy before a reported stall is cleared. */
export const healthyChecksMin = 30;
/**
 * The most healthy checks needed to clear a reported stall. A stall that recurs within this many checks doubles
 * the number needed, which damps leadership churn when every broker has the problem.
 */
const healthyChecksMax = 600;

export interface StallMonitorOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly partitions: Pick<Partitions, "get" | "count">;
  readonly logs: Pick<LogStore, "takeBusy" | "oldestPendingRead">;
  /** Returns the partitions whose logs may still need to be created. */
  readonly pending: () => Iterable<PartitionId>;
  /** Returns the partitions whose logs are being created right now. */
  readonly creating: () => Iterable<PartitionId>;
  /** Looks up a partition in the latest image. */
  readonly stateOf: (id: PartitionId) => PartitionImage | undefined;
}

export class StallMonitor {
  readonly #options: StallMonitorOptions;
  /** The partitions whose disk work a recent check found blocked. */
  readonly #blocked = new Map<Partition, StallDetector>();
  /** A stall detector for each log that was being created at the last check, by partition key. */
  readonly #creating = new Map<string, StallDetector>();
  readonly #creationQueue = new StallDetector(0);
  readonly #reads = new StallDetector(0);
  #problem: Failure | undefined;
  #stall: string | undefined;
  /** The number of checks since a disk stall was last found. */
  #healthyChecks = Number.POSITIVE_INFINITY;
  #healthyChecksNeeded = healthyChecksMin;
  #onChange: () => void = () => {};
  #timer: Timer | undefined;

  constructor(options: StallMonitorOptions) {
    this.#options = options;
  }

  /** Why this broker should not lead; undefined if healthy. */
  get problem(): Failure | undefined {
    return this.#problem;
  }

  /**
   * A description of what the last check found stalled, if anything. It names no topic, since any caller of health
   * may see it. `problem` stays set for longer.
   */
  get stall(): string | undefined {
    return this.#stall;
  }

  /**
   * Sets the listener that is called when a disk stall makes this broker unfit to lead (`problem`), and when that
   * ends.
   */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  start(): void {
    const { clock } = this.#options;
    this.#timer = clock.setTimer(alignedDelayMs(clock, checkIntervalMs), () => {
      this.#check();
      this.start();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    const busy = this.#options.logs.takeBusy().map(({ id }) => id);
    const [log, creating, read] = [this.#checkLogs(busy), this.#checkCreations(), this.#checkReads()];
    this.#stall = read ?? ((log ?? creating) && "the disk I/O of a partition makes no progress");
    // A hung read is always reported, but drains the broker only if that moves a reader to another replica.
    const drains = read !== undefined && (this.#problem !== undefined || busy.some((id) => this.#canFailOver(id)));
    const found = log ?? creating ?? (drains ? read : undefined);
    if (found !== undefined && this.#problem === undefined) this.#raise(found);
    this.#healthyChecks = found === undefined ? this.#healthyChecks + 1 : 0;
    if (this.#problem !== undefined && this.#healthyChecks >= this.#healthyChecksNeeded) this.#clear();
  }

  #raise(message: string): void {
    const isBack = this.#healthyChecks < this.#healthyChecksNeeded + healthyChecksMax;
    this.#healthyChecksNeeded = isBack ? Math.min(2 * this.#healthyChecksNeeded, healthyChecksMax) : healthyChecksMin;
    this.#problem = { code: "KAFKA_STORAGE_ERROR", message };
    this.#options.logger.warn("storage is stalled; asking the controller to move leaderships", { reason: message });
    this.#onChange();
  }

  #clear(): void {
    this.#problem = undefined;
    this.#options.logger.info("this broker can lead again");
    this.#onChange();
  }

  /** Checks the logs with recent disk work, and returns a description of the first stalled one, if any. */
  #checkLogs(busy: readonly PartitionId[]): string | undefined {
    const { partitions } = this.#options;
    for (const id of busy) {
      const partition = partitions.get(id);
      if (partition?.isBlocked === true && !this.#blocked.has(partition))
        this.#blocked.set(partition, new StallDetector(partition.log.logEnd));
    }
    let found: string | undefined;
    for (const [partition, detector] of this.#blocked) {
      const { id, log, topicName } = partition;
      const isStalled = detector.check(partition.isBlocked, log.logEnd, () => this.#canFailOver(id));
      if (detector.isClear || partitions.get(id) !== partition) this.#blocked.delete(partition);
      else if (isStalled) found ??= `disk I/O is stalled for ${topicName}-${id.partition}`;
    }
    return found;
  }

  /**
   * Detects one disk read that hangs while appends and other reads complete. A long queue is no stall, since its
   * oldest read keeps changing.
   */
  #checkReads(): string | undefined {
    const serial = this.#options.logs.oldestPendingRead;
    return this.#reads.check(serial !== undefined, serial ?? 0, () => true) ? "a read of a segment hangs" : undefined;
  }

  /** Detects that the creation of logs is stalled. Queued creations do not count as stalled while others complete. */
  #checkCreations(): string | undefined {
    const { nodeId, partitions, pending, stateOf } = this.#options;
    let [isBlocked, canFailOver] = [false, false];
    for (const id of pending()) {
      if (partitions.get(id) !== undefined || stateOf(id)?.replicas.includes(nodeId) !== true) continue;
      isBlocked = true;
      canFailOver = this.#canFailOver(id);
      if (canFailOver) break;
    }
    const isStalled = this.#creationQueue.check(isBlocked, partitions.count, () => canFailOver);
    return isStalled || this.#checkEachCreation() ? "disk I/O is stalled while creating partitions" : undefined;
  }

  /** Whether the creation of any single log has stalled, even while other creations complete. */
  #checkEachCreation(): boolean {
    const { creating, partitions } = this.#options;
    const ids = new Map(
      [...creating()].filter((id) => partitions.get(id) === undefined).map((id) => [partitionKey(id), id]),
    );
    for (const key of ids.keys()) if (!this.#creating.has(key)) this.#creating.set(key, new StallDetector(0));
    let isAnyStalled = false;
    for (const [key, detector] of this.#creating) {
      const id = ids.get(key);
      const isStalled = id !== undefined && detector.check(true, 0, () => this.#canFailOver(id));
      if (id === undefined) this.#creating.delete(key);
      isAnyStalled ||= isStalled;
    }
    return isAnyStalled;
  }

  /** Whether this broker is the leader and another in-sync replica could take over. */
  #canFailOver(id: PartitionId): boolean {
    const state = this.#options.stateOf(id);
    return state?.leader === this.#options.nodeId && state.inSyncReplicas.length > 1;
  }
}
