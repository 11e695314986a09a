// Detects logs that stall while the journal is healthy, as with a hung directory or no free file
// descriptors. Heartbeats report the problem, so that the controller moves leadership away.

import type { PartitionImage } from "@varve/metadata";
import { type Failure, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { Clock, Logger, Timer } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";
import { Standstill } from "./standstill.ts";

/** Each check scans all local partitions, but keeps state only for blocked ones. */
export const lookIntervalMs = 1_000;
/** Consecutive healthy checks needed to clear a problem. */
export const calmLooksMin = 30;
/**
 * A problem that recurs within this many checks doubles the healthy checks needed, up to this cap.
 * That damps leadership churn when every broker has the problem.
 */
export const calmLooksMax = 600;

export interface LeadWatchParts {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly partitions: Pick<Partitions, "all" | "get" | "count">;
  /** Partitions that may still need to be created. */
  readonly unsettled: () => Iterable<PartitionId>;
  /** Partitions being created right now. */
  readonly making: () => Iterable<PartitionId>;
  /** Looks up a partition in the latest image. */
  readonly stateOf: (id: PartitionId) => PartitionImage | undefined;
}

export class LeadWatch {
  readonly #parts: LeadWatchParts;
  /** Partitions found blocked in a recent check. */
  readonly #heldUp = new Map<Partition, Standstill>();
  /** Logs being created at the last check, by partition key. */
  readonly #making = new Map<string, Standstill>();
  readonly #unsettled = new Standstill(0);
  #trouble: Failure | undefined;
  /** Checks since a stall was last found. */
  #calmLooks = Number.POSITIVE_INFINITY;
  #calmLooksNeeded = calmLooksMin;
  #onTrouble: () => void = () => {};
  #timer: Timer | undefined;

  constructor(parts: LeadWatchParts) {
    this.#parts = parts;
  }

  /** Why this broker should not lead; undefined if healthy. */
  get trouble(): Failure | undefined {
    return this.#trouble;
  }

  /** Sets the listener called when `problem` is set or cleared. */
  onTrouble(listener: () => void): void {
    this.#onTrouble = listener;
  }

  start(): void {
    this.#timer = this.#parts.clock.setTimer(lookIntervalMs, () => {
      this.#look();
      this.start();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  #look(): void {
    const [log, making] = [this.#lookAtLogs(), this.#lookAtMaking()];
    const found = log ?? making;
    if (found !== undefined && this.#trouble === undefined) this.#begin(found);
    this.#calmLooks = found === undefined ? this.#calmLooks + 1 : 0;
    if (this.#trouble !== undefined && this.#calmLooks >= this.#calmLooksNeeded) this.#end();
  }

  #begin(message: string): void {
    const isBack = this.#calmLooks < this.#calmLooksNeeded + calmLooksMax;
    this.#calmLooksNeeded = isBack ? Math.min(2 * this.#calmLooksNeeded, calmLooksMax) : calmLooksMin;
    this.#trouble = { code: "KAFKA_STORAGE_ERROR", message };
    this.#parts.logger.warn("this broker cannot lead all that it is to lead: others are asked to", { reason: message });
    this.#onTrouble();
  }

  #end(): void {
    this.#trouble = undefined;
    this.#parts.logger.info("this broker can lead again");
    this.#onTrouble();
  }

  /** @returns a description of the first stalled log, if any. */
  #lookAtLogs(): string | undefined {
    const { partitions } = this.#parts;
    for (const partition of partitions.all()) {
      if (partition.isHeldUp && !this.#heldUp.has(partition)) this.#heldUp.set(partition, new Standstill(partition.log.logEnd));
    }
    let found: string | undefined;
    for (const [partition, standstill] of this.#heldUp) {
      const { id, log, topicName } = partition;
      const isStill = standstill.look(partition.isHeldUp, log.logEnd, () => this.#isWanted(id));
      if (standstill.isOver || partitions.get(id) !== partition) this.#heldUp.delete(partition);
      else if (isStill) found ??= `the disk keeps ${topicName}-${id.partition} from being written or read`;
    }
    return found;
  }

  /** Queued creations do not count as stalled while others complete. */
  #lookAtMaking(): string | undefined {
    const { nodeId, partitions, unsettled, stateOf } = this.#parts;
    let [isHeldUp, isWanted] = [false, false];
    for (const id of unsettled()) {
      if (partitions.get(id) !== undefined || stateOf(id)?.replicas.includes(nodeId) !== true) continue;
      isHeldUp = true;
      isWanted = this.#isWanted(id);
      if (isWanted) break;
    }
    const isStill = this.#unsettled.look(isHeldUp, partitions.count, () => isWanted);
    return isStill || this.#lookAtEachMaking() ? "the disk keeps new partitions from being made" : undefined;
  }

  /** Catches a single creation that stalls while others complete. */
  #lookAtEachMaking(): boolean {
    const { making, partitions } = this.#parts;
    const ids = new Map([...making()].filter((id) => partitions.get(id) === undefined).map((id) => [partitionKey(id), id]));
    for (const key of ids.keys()) if (!this.#making.has(key)) this.#making.set(key, new Standstill(0));
    let isAnyStill = false;
    for (const [key, standstill] of this.#making) {
      const id = ids.get(key);
      const isStill = id !== undefined && standstill.look(true, 0, () => this.#isWanted(id));
      if (id === undefined) this.#making.delete(key);
      isAnyStill ||= isStill;
    }
    return isAnyStill;
  }

  /** Whether this broker is the leader and another in-sync replica could take over. */
  #isWanted(id: PartitionId): boolean {
    const state = this.#parts.stateOf(id);
    return state?.leader === this.#parts.nodeId && state.inSyncReplicas.length > 1;
  }
}
