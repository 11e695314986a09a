// Decides when a queue partition or a coordinator spills its state, and does so in steps.

import { ClusterError } from "@varve/model";
import type { Clock, MemoryGate } from "@varve/runtime";
import { queueLimits } from "../limits.ts";
import { Scratch, type ScratchPorts } from "./scratch.ts";

export interface SpillPorts extends ScratchPorts {
  readonly clock: Clock;
  readonly gate: Pick<MemoryGate, "wouldReject">;
  /** How much more state the node could hold without coming near its budget. */
  spareBytes(): number;
  /** Why the disk takes no more, if its remaining space is reserved. */
  diskProblem(): string | undefined;
  /** Whether the node's state is so far above its budget that little more would end the process. */
  isEndangered(): boolean;
}

export interface SpillOwner {
  /** The memory of the resident state that could be spilled. */
  spillableBytes(): number;
  /** Spills a bounded amount of state. @returns whether there was any. */
  spill(scratch: Scratch): boolean;
  /** Called a turn after a step that has left more to spill. It must call `check` again. */
  resume(): void;
}

/** About the most memory that a byte in a scratch file takes when it is resident. */
const memoryPerSpilledByte = 3;
/** A collection with no more entries is probably in use, so it spills only when no larger one is left. */
const busyEntriesMax = 2_048;

/**
 * Keeps accepted jobs from filling a node. When its memory budget rejects growth, an owner spills half of its state,
 * and then as much as it adds, until all would fit again. At the edge of the budget, the garbage of spilling would
 * exhaust a small heap. Small owners spill nothing, since each may take `smallQueueBytesMax` anyway.
 */
export class Spiller {
  readonly scratch: Scratch;
  /** Whether the last `check` has left state in memory that should be spilled. */
  isBehind = false;
  /** Why the last `check` could not spill. */
  problem: string | undefined;
  /** A load cannot pause as reading can, so it may use the disk's reserve. The owner clears this after its load. */
  isLoading = true;
  readonly #ports: SpillPorts;
  readonly #owner: SpillOwner;
  /** The most spillable state that the owner keeps in memory. */
  #bytesMax = Number.POSITIVE_INFINITY;
  #isResuming = false;
  #isClosed = false;

  constructor(ports: SpillPorts, owner: SpillOwner) {
    this.scratch = new Scratch(ports);
    this.#ports = ports;
    this.#owner = owner;
  }

  /** Spills one step if that is needed, and continues in later turns. Call between changes of the state. */
  check(): void {
    if (this.#isClosed) return;
    this.problem = this.scratch.flush()?.message;
    this.#adjustLimit();
    this.isBehind = this.problem !== undefined || this.#isNeeded;
    if (!this.isBehind) return;
    if (!(this.isLoading && this.#ports.isEndangered())) this.problem ??= this.#ports.diskProblem();
    if (this.problem !== undefined) return;
    const hasSpilled = [busyEntriesMax, 0].some((keptEntries) => {
      this.scratch.keptEntries = keptEntries;
      return this.#owner.spill(this.scratch);
    });
    this.problem = this.scratch.flush()?.message;
    if (this.problem !== undefined) return;
    this.isBehind = hasSpilled && this.#isNeeded;
    if (!this.isBehind || this.#isResuming) return;
    this.#isResuming = true;
    this.#ports.clock.defer(() => {
      this.#isResuming = false;
      if (!this.#isClosed) this.#owner.resume();
    });
  }

  /** Whether the owner's state does not fit the memory budget, although spilling may have freed that. */
  get isLimited(): boolean {
    return this.#bytesMax < Number.POSITIVE_INFINITY;
  }

  /** Whether more state is about to be spilled, within a few turns. */
  get isCatchingUp(): boolean {
    return this.isBehind && this.problem === undefined && !this.#isClosed;
  }

  /**
   * Ends a load that fits neither the memory nor the disk, before it ends the process.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR
   */
  requireSpaceToLoad(): void {
    if (this.isLoading && this.problem !== undefined && this.#ports.isEndangered())
      throw new ClusterError("KAFKA_STORAGE_ERROR", `the queue state fits neither memory nor disk: ${this.problem}`);
  }

  close(): void {
    this.#isClosed = true;
    this.scratch.close();
  }

  get #isNeeded(): boolean {
    return this.#owner.spillableBytes() > Math.min(this.#bytesMax, queueLimits.residentBytesMax);
  }

  #adjustLimit(): void {
    const { gate, spareBytes } = this.#ports;
    const { smallQueueBytesMax } = queueLimits;
    const bytes = this.#owner.spillableBytes();
    if (bytes > smallQueueBytesMax && gate.wouldReject("growth")) {
      if (bytes <= this.#bytesMax) this.#bytesMax = Math.max(smallQueueBytesMax, bytes / 2);
    } else if (this.isLimited) {
      const isFreed = bytes <= smallQueueBytesMax && !this.scratch.isUsed;
      if (isFreed || spareBytes() > memoryPerSpilledByte * this.scratch.bytes)
        this.#bytesMax = Number.POSITIVE_INFINITY;
    }
  }
}
