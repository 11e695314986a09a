// The contract between a node's memory budget and the owners of long-lived state that clients can grow.

import type { AclResource, Failure, PartitionId } from "@varve/model";
import type { Allowance } from "./allowance.ts";

export const memoryOwners = [
  "groups",
  "transactions",
  "producers",
  "queues",
  "results",
  "catalog",
  "metadata",
  "segments",
  "gateways",
  "clients",
] as const;
export type MemoryOwner = (typeof memoryOwners)[number];

/**
 * The thresholds from which a broker reports the memory of the partitions that it leads to the brokers that may
 * take them over. A broker below both does not report it. Tests scale them down.
 */
export const memoryReporting = { ledBytesMin: 4_194_304, ledShareMin: 0.02 } as const;

/** An estimate of the memory that some state retains. */
export interface MemoryUse {
  /** Objects and strings, which count against the JavaScript heap's limit. */
  readonly heapBytes: number;
  /** The contents of typed arrays, which count only against the container's limit. */
  readonly bufferBytes?: number;
}

/** An entity, such as a group or a topic, that uses part of the memory budget or of a limit. */
export interface Holder {
  /** The entity's name as health reports print it: `group "billing"`. */
  readonly name: string;
  /** How much the entity holds, in the unit of the limit, which for memory is bytes. */
  readonly amount: number;
  /** What a caller must be allowed to describe to see the name. */
  readonly resource?: AclResource | undefined;
}

export interface MemorySource {
  /**
   * Returns the memory of all of this source's state. Every check before growth calls this, so it must only read
   * counters.
   */
  use(): MemoryUse;
  /** The heap within `use` that is needed only at times, and so is kept free although no measurement shows it. */
  reservedBytes?(): number;
  /** The memory that moves to the next leader of each partition that this broker leads. Read about once a second. */
  led?(): Iterable<readonly [PartitionId, MemoryUse]>;
  /**
   * The memory that this node would load again after a restart, and that takes the same on each node with a copy.
   * The names are the same on every node. Read about once a second.
   */
  copies?(): Iterable<readonly [name: string, MemoryUse]>;
  /**
   * Lists the entities that hold the memory, in any order. Health checks iterate in steps, between which the state
   * may change.
   */
  holders?(): Iterable<Holder>;
  /**
   * Frees about `bytes`, by dropping state that can be loaded again or by spilling it to disk. While memory is
   * short, the budget calls its sources, largest first, several times a second and never from within a gate's
   * check. Long work continues in later turns. Each call replaces the last one's request, and does not add to it.
   * @returns the bytes that the source has freed or is about to free, or 0 if it has nothing left or cannot spill.
   */
  shed?(bytes: number): number;
}

/**
 * Decides whether one owner's long-lived state may grow within the node's memory budget. Loads, reads, acks,
 * deletions and overwrites never ask. `what` names the addition in the error: `group "billing"`. A failure has the
 * code POLICY_VIOLATION, and names the largest owner and its remedy.
 */
export interface MemoryGate {
  /**
   * Returns a failure if there is no memory for a new entity, such as a group, or for more of something that its
   * user already has plenty of.
   * @param use the entity's memory, if it can take megabytes.
   */
  rejectionOfNew(what: string, use?: MemoryUse): Failure | undefined;
  /** Returns a failure if there is no memory even for what existing work needs to go on. */
  rejectionOfGrowth(what: string): Failure | undefined;
  /** Whether the `rejectionOf…` call of that kind would fail. It does not count as a rejection, so it may be polled. */
  wouldReject(kind: "new" | "growth"): boolean;
}

export interface StateMemory {
  /**
   * Counts a source of state in the node's memory budget, for the rest of the node's lifetime. An owner may have
   * several.
   */
  add(owner: MemoryOwner, source: MemorySource): void;
  gate(owner: MemoryOwner): MemoryGate;
  /**
   * Creates a limit on the bytes of requests in progress, which are outside the budget for long-lived state. It
   * counts for the rest of the node's lifetime.
   * @param bytesMax the limit on a large node.
   * @param bytesMin the limit on the smallest node while it is otherwise idle. The default holds the largest
   * message.
   */
  allowance(bytesMax: number, bytesMin?: number): Allowance;
  /** The size on this node of a cache that takes `bytesMax` on a large one. */
  cacheBytes(bytesMax: number): number;
  /**
   * Scales a size limit, which is `bytesMax` on a large node, to this node's memory. It is for state that the
   * memory budget counts, and can drop when memory is short.
   */
  sheddableBytes(bytesMax: number): number;
  /**
   * Returns how many more heap bytes this node can spend on state that can be dropped and reloaded. It is negative
   * if the memory budget is full.
   * @param use "lasting" stops where the budget starts to drop state; "brief" stops where it limits existing work.
   */
  spareBytes(use: "lasting" | "brief"): number;
}

/** How much long-lived state a node may hold. */
export interface MemoryCapacity {
  readonly heapBytes: number;
  /** The limit for the heap and buffers together. */
  readonly totalBytes: number;
}

/**
 * Returns how much memory a node may use for long-lived state. The node passes its own use, which other nodes in
 * its process then lack.
 */
export type MeasureCapacity = (use: Required<MemoryUse>) => MemoryCapacity;

/** Measures the memory of a process that runs only one node. */
export interface HeapGauge {
  /** The long-lived heap beyond the process's code, and all its buffers. Both include garbage. */
  read(): Required<MemoryUse>;
  /** Starts a full garbage collection in the background, unless one was requested a moment ago. */
  collect(): void;
  /** Calls `onCollected` after each full garbage collection, until the result is disposed. */
  watch(onCollected: () => void): Disposable;
}

/**
 * Asks the largest of `items` to free `bytes`, and each smaller one for what is still missing.
 * @returns the sum of what they free. See {@link MemorySource.shed}.
 */
export function shedLargestFirst<Item>(
  items: Iterable<Item>,
  bytes: number,
  useOf: (item: Item) => MemoryUse,
  shed: (item: Item, bytes: number) => number,
): number {
  const sized = Array.from(items, (item) => {
    const { heapBytes, bufferBytes = 0 } = useOf(item);
    return { item, size: heapBytes + bufferBytes };
  });
  let freedBytes = 0;
  for (const { item } of sized.sort((one, other) => other.size - one.size)) {
    if (freedBytes >= bytes) break;
    freedBytes += shed(item, bytes - freedBytes);
  }
  return freedBytes;
}

export function totalUse<Item>(items: Iterable<Item>, useOf: (item: Item) => MemoryUse): Required<MemoryUse> {
  const sum = { heapBytes: 0, bufferBytes: 0 };
  for (const item of items) {
    const { heapBytes, bufferBytes = 0 } = useOf(item);
    sum.heapBytes += heapBytes;
    sum.bufferBytes += bufferBytes;
  }
  return sum;
}

/** Estimates the memory of one listener's connections, for the node's memory budget. */
export function connectionMemory(
  protocol: string,
  count: () => number,
  each: { readonly heap: number; readonly native: number },
): MemorySource {
  return {
    use: () => ({ heapBytes: count() * each.heap, bufferBytes: count() * each.native }),
    holders: () => [{ name: `${count()} ${protocol} connections`, amount: count() * each.heap }],
  };
}

export function resourceHolder(type: AclResource["type"], name: string, amount: number): Holder {
  return { name: `${type.replace("-", " ")} ${JSON.stringify(name)}`, amount, resource: { type, name } };
}
