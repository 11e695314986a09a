// Spills a coordinator's state to disk, as its records make it grow. Jobs and results spill apart, since the memory
// budget counts them as two owners.

import type { MemoryUse } from "@varve/runtime";
import { queueLimits, spilledBytesPerStep, spilledEntriesPerStep } from "../limits.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import { Spiller, type SpillPorts } from "../spill/spiller.ts";
import { memoryOfJobs, memoryOfResults } from "./capacity.ts";
import { noteKinds } from "./records.ts";
import type { ShardState } from "./state.ts";

/** The growth between two checks of the memory budget. */
const uncheckedBytesMax = 16_384;

/**
 * The blocks that even an empty queue partition has, and about their cost. They stay in memory, since a page and a
 * tree for each partition would take more.
 */
const emptyPartition = { blocks: 2, bytes: 768 };

interface Spillable {
  spill(pages: ScratchPages): number;
}

/** The state of a coordinator that belongs to one owner of the memory budget. */
export interface ShardPart {
  memory(): Required<MemoryUse>;
  spillableBytes(): number;
  /** The collection that has entries for all of `maps`, and so spills in each step. */
  readonly index: Spillable;
  maps(): Iterator<Spillable, void>;
}

/** The blocks of queue state, and the ledger's entries. */
export function jobsOf(state: ShardState): ShardPart {
  const { groups, ledger, spilled } = state;
  return {
    memory: () => memoryOfJobs(state),
    spillableBytes: () =>
      Math.max(0, state.bytes - spilled.bytes - state.partitionCount * emptyPartition.bytes) +
      ledger.residentEntryBytes,
    index: { spill: (pages) => ledger.spillIndexes(pages) },
    *maps() {
      for (const { topics } of groups.values())
        for (const { partitions } of topics.values())
          for (const { blocks } of partitions.values()) if (blocks.size > emptyPartition.blocks) yield blocks;
      for (const { partitions } of ledger.groups.values()) for (const { blocks } of partitions.values()) yield blocks;
    },
  };
}

/** The jobs' results, errors, progress and logs. */
export function resultsOf(state: ShardState): ShardPart {
  return {
    memory: () => memoryOfResults(state),
    spillableBytes() {
      const { heapBytes, bufferBytes } = memoryOfResults(state);
      return heapBytes + bufferBytes;
    },
    index: state.slots,
    *maps() {
      for (const { partitions } of state.ledger.groups.values())
        for (const partition of partitions.values()) for (const kind of noteKinds) yield partition[kind];
    },
  };
}

export class ShardSpiller {
  /** Undefined if the coordinator has no disk to spill to. */
  readonly spiller: Spiller | undefined;
  readonly #part: ShardPart;
  #pages: ScratchPages | undefined;
  /** The maps that have not had their turn in the current round of steps. */
  #maps: Iterator<Spillable, void> | undefined;
  /** The lowest that the spillable state has been since the last check. Growth is counted from there. */
  #checkedBytes = 0;

  constructor(part: ShardPart, ports: SpillPorts | undefined) {
    this.#part = part;
    this.spiller =
      ports &&
      new Spiller(ports, {
        spillableBytes: part.spillableBytes,
        spill: (scratch) => this.#spill(scratch),
        resume: () => this.spiller!.check(),
      });
  }

  /** The part's memory, without what it has spilled. */
  get memory(): Required<MemoryUse> {
    const { heapBytes, bufferBytes } = this.#part.memory();
    return { heapBytes, bufferBytes: bufferBytes + (this.spiller?.scratch.memoryBytes ?? 0) };
  }

  /** Whether the part should spill, but the disk takes no more. */
  get isStuck(): boolean {
    return this.spiller?.problem !== undefined;
  }

  /** Call after each record that the state has applied. @throws {ClusterError} see `Spiller.requireSpaceToLoad`. */
  replayed(): void {
    const bytes = this.#part.spillableBytes();
    this.#checkedBytes = Math.min(this.#checkedBytes, bytes);
    if (bytes - this.#checkedBytes <= Math.min(uncheckedBytesMax, queueLimits.residentBytesMax)) return;
    this.spiller?.check();
    this.spiller?.requireSpaceToLoad();
    this.#checkedBytes = this.#part.spillableBytes();
  }

  /** Like `replayed`, for a record of a load that goes on while the coordinator serves. */
  replayedInLoad(): void {
    if (this.spiller === undefined) return;
    this.spiller.isLoading = true;
    this.replayed();
    this.spiller.isLoading = false;
  }

  #spill(scratch: Scratch): boolean {
    const part = this.#part;
    this.#pages ??= scratch.newPages();
    let count = part.index.spill(this.#pages);
    const before = part.spillableBytes();
    const isDone = () => before - part.spillableBytes() >= spilledBytesPerStep;
    for (let rounds = 0, entries = 0; rounds < 2 && entries < spilledEntriesPerStep && !isDone();) {
      this.#maps ??= part.maps();
      const { value: map } = this.#maps.next();
      if (map === undefined) [this.#maps, rounds] = [undefined, rounds + 1];
      const moved = map?.spill(this.#pages) ?? 0;
      entries += moved;
      count += moved;
    }
    return count > 0;
  }
}
