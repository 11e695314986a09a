// Decides when a queue partition or a coordinator spills its state, and does so in steps.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { queueLimits } from "../limits.ts";
import { Scratch, type ScratchPorts } from "./scratch.ts";

export interface SpillPorts extends ScratchPorts {
  readonly clock: Clock;
  /** How much more state the node could hold before its budget asks owners to shed. Negative beyond that. */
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

/** A collection with no more entries is probably in use, so it spills only when no larger one is left. */
const busyEntriesMax = 2_048;
/** Spilling less would free nothing, since a scratch file caches as much. */
const spilledBytesMin = 16_384;

/**
 * Keeps accepted jobs and their results from filling a node. An owner spills what the memory budget asks it to shed.
 * While the budget has nothing to spare it also spills as much as it adds, since a load outruns those requests.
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
  /** The spillable state at the last `check`. */
  #checkedBytes = 0;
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
    const bytes = this.#owner.spillableBytes();
    const keptBytes = Math.max(spilledBytesMin, this.#checkedBytes);
    this.#checkedBytes = bytes;
    if (bytes > spilledBytesMin && this.#ports.spareBytes() < 0) this.#bytesMax = Math.min(this.#bytesMax, keptBytes);
    else if (!this.isCatchingUp) this.#bytesMax = Number.POSITIVE_INFINITY;
    this.problem = this.scratch.flush()?.message;
    this.isBehind = this.problem !== undefined || this.#isNeeded;
    if (!this.isBehind) return;
    const diskProblem = this.#ports.diskProblem();
    if (diskProblem !== undefined && !(this.isLoading && this.#ports.isEndangered())) this.problem ??= diskProblem;
    if (this.problem !== undefined) return;
    const hasSpilled = [busyEntriesMax, 0].some((keptEntries) => {
      this.scratch.keptEntries = keptEntries;
      return this.#owner.spill(this.scratch);
    });
    this.problem = this.scratch.flush()?.message;
    if (this.problem !== undefined) return;
    this.isBehind = hasSpilled && this.#isNeeded;
    if (this.isBehind) this.#resumeLater();
  }

  /** Spills about `bytes` in the next turns, and returns how many it will. Implements `MemorySource.shed`. */
  shed(bytes: number): number {
    const residentBytes = this.#owner.spillableBytes();
    if (this.#isClosed || residentBytes <= spilledBytesMin) return 0;
    this.#bytesMax = Math.max(spilledBytesMin, residentBytes - bytes);
    this.isBehind = true;
    this.problem = this.scratch.flush()?.message ?? this.#ports.diskProblem();
    this.#resumeLater();
    return this.problem === undefined ? residentBytes - this.#bytesMax : 0;
  }

  /** Whether the node's memory does not hold all of the owner's state. */
  get isShort(): boolean {
    return this.#bytesMax < Number.POSITIVE_INFINITY || this.scratch.isUsed;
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

  #resumeLater(): void {
    if (this.#isResuming) return;
    this.#isResuming = true;
    this.#ports.clock.defer(() => {
      this.#isResuming = false;
      if (!this.#isClosed) this.#owner.resume();
    });
  }
}
