// Shortens the fetch messages of a consumer with many idle partitions. Entries and results that are
// the same as in the stream's previous message travel as runs of indexes into it (`FetchRun` in data.proto).

import type { FetchEntry, FetchResult } from "@varve/api";
import { ClusterError, type PartitionId, partitionKey } from "@varve/model";
import { entriesMax } from "../limits.ts";
import type { WireReader } from "../wire/wire-reader.ts";
import type { WireWriter } from "../wire/wire-writer.ts";

/**
 * A stretch of a fetch message that repeats the previous message, and so is not sent again: `count` items of the
 * previous list, starting at `from`, are at index `at` of this one.
 */
export interface RepeatedRun {
  readonly at: number;
  readonly from: number;
  count: number;
}

/** Decides which entries or results of a fetch message may be omitted from the next one if they repeat. */
interface Repeatable<Item> {
  /** Whether an item may be remembered for comparison with the next list. */
  mayKeep(item: Item): boolean;
  isSame(kept: Item, item: Item): boolean;
}

export const repeatableEntries: Repeatable<FetchEntry> = {
  mayKeep: () => true,
  isSame: (kept, entry) =>
    kept.from === entry.from &&
    kept.maxBytes === entry.maxBytes &&
    kept.leaderEpoch === entry.leaderEpoch &&
    kept.keyHash === entry.keyHash &&
    kept.isLeaderOnly === entry.isLeaderOnly,
};

export const repeatableResults: Repeatable<FetchResult> = {
  mayKeep: isIdle,
  isSame: (kept, result) =>
    isIdle(kept) &&
    isIdle(result) &&
    kept.highWatermark === result.highWatermark &&
    kept.lastStableOffset === result.lastStableOffset &&
    kept.logStart === result.logStart,
};

function isIdle(result: FetchResult): result is FetchResult & { readonly kind: "batches" } {
  return result.kind === "batches" && result.byteLength === 0 && result.preferredReplica === undefined;
}

/**
 * Shrinks a stream's fetch messages, by replacing the items that repeat the previous message with references to it
 * ({@link RepeatedRun}). Every list that it packs must be sent, in order.
 */
export class RunPacker<Item> {
  readonly #repeatable: Repeatable<Item>;
  #entries: readonly FetchEntry[] = [];
  #items: readonly (Item | undefined)[] = [];

  constructor(repeatable: Repeatable<Item>) {
    this.#repeatable = repeatable;
  }

  /**
   * Finds the stretches of a fetch message's list that repeat the previous list (runs).
   * @param entries the request, which names the partition of each item.
   * @param mayRepeat false if the receiver may not have kept the previous list.
   * @returns the runs, and the items outside them.
   */
  pack(
    entries: readonly FetchEntry[],
    items: readonly Item[],
    mayRepeat = true,
  ): { runs: RepeatedRun[]; rest: Item[] } {
    const { mayKeep, isSame } = this.#repeatable;
    const before = mayRepeat ? this.#entries : [];
    const runs: RepeatedRun[] = [];
    const rest: Item[] = [];
    let indexes: ReadonlyMap<string, number> | undefined;
    let next = 0;
    for (const [at, item] of items.entries()) {
      const { id } = entries[at]!;
      let from: number | undefined = next;
      if (!isSameId(before[from]?.id, id)) {
        indexes ??= new Map(before.map((entry, index) => [partitionKey(entry.id), index]));
        from = indexes.get(partitionKey(id));
      }
      if (from !== undefined) next = from + 1;
      const kept = from === undefined ? undefined : this.#items[from];
      const last = runs.at(-1);
      if (from === undefined || kept === undefined || !isSame(kept, item)) rest.push(item);
      else if (last !== undefined && last.at + last.count === at && last.from + last.count === from) last.count += 1;
      else runs.push({ at, from, count: 1 });
    }
    this.#entries = entries;
    this.#items = items.map((item) => (mayKeep(item) ? item : undefined));
    return { runs, rest };
  }
}

/**
 * Restores the full lists of fetch messages in which a `RunPacker` has replaced the items that repeat the previous
 * message with references to it.
 */
export class RunUnpacker<Item> {
  readonly #repeatable: Repeatable<Item>;
  #items: readonly (Item | undefined)[] = [];

  constructor(repeatable: Repeatable<Item>) {
    this.#repeatable = repeatable;
  }

  /**
   * Rebuilds a fetch message's full list from its references to the previous list (`runs`) and the other items.
   * @throws {ClusterError} INVALID_REQUEST if the runs do not fit the previous list or `rest`.
   */
  unpack(runs: readonly RepeatedRun[], rest: readonly Item[]): Item[] {
    if (runs.reduce((sum, { count }) => sum + count, rest.length) > entriesMax)
      throw invalidRun(`makes more than ${entriesMax} entries`);
    const items: Item[] = [];
    let taken = 0;
    for (const { at, from, count } of runs) {
      while (items.length < at && taken < rest.length) items.push(rest[taken++]!);
      if (items.length !== at) throw invalidRun(`starts at index ${at}, but ${items.length} entries precede it`);
      for (let index = from; index < from + count; index += 1) {
        const item = this.#items[index];
        if (item === undefined) throw invalidRun(`repeats index ${index}, which the previous message does not offer`);
        items.push(item);
      }
    }
    items.push(...rest.slice(taken));
    this.#items = items.map((item) => (this.#repeatable.mayKeep(item) ? item : undefined));
    return items;
  }

  clear(): void {
    this.#items = [];
  }
}

function isSameId(one: PartitionId | undefined, other: PartitionId): boolean {
  return one?.partition === other.partition && one.topicId === other.topicId;
}

function invalidRun(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `a run in a fetch message ${problem}`);
}

/**
 * The Protobuf tags of the fields that refer to repeated items of the previous fetch message. Requests and
 * responses use the same field numbers.
 */
export const runsTag = { usesRuns: 80, runs: 90 } as const;
const runTag = { at: 8, from: 16, count: 24 } as const;

/**
 * Writes a fetch message's references to items of the previous message (runs).
 * @param runs undefined for a message without `uses_runs`.
 */
export function writeRuns(writer: WireWriter, runs: readonly RepeatedRun[] | undefined): void {
  if (runs === undefined) return;
  writer.uint32(runsTag.usesRuns, 1);
  for (const { at, from, count } of runs) {
    const start = writer.enter(runsTag.runs);
    writer.uint32(runTag.at, at);
    writer.uint32(runTag.from, from);
    writer.uint32(runTag.count, count);
    writer.leave(start);
  }
}

/**
 * Decodes one reference to items of the previous fetch message, and appends it to `runs`.
 * @throws {ClusterError} INVALID_REQUEST if there are too many.
 */
export function readRun(reader: WireReader, runs: RepeatedRun[]): void {
  if (runs.length === entriesMax) throw invalidRun(`follows ${entriesMax} others`);
  const outer = reader.enter();
  const run = { at: 0, from: 0, count: 0 };
  while (reader.more) {
    const tag = reader.tag();
    if (tag === runTag.at) run.at = reader.uint32();
    else if (tag === runTag.from) run.from = reader.uint32();
    else if (tag === runTag.count) run.count = reader.uint32();
    else reader.skip(tag);
  }
  reader.leave(outer);
  runs.push(run);
}
