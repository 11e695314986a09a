// Reads a partition once for all groups whose filter is one header's value or item, as with temporary AMQP queues. Each
// group takes its own records from an index, so N groups on a topic do not each decode the records of all N.

import { comparedTextOf, countWhile, invariant, type JobTag, listedItemsOf, queueHeaders } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import type { Timer } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import {
  type CommittedRecords,
  headerOverheadBytes,
  readCommittedRecords,
  recordOverheadBytes,
} from "./committed-records.ts";
import type { RecordRun } from "./record-run.ts";

/** The queue partition for which `TaggedReads` makes a shared log read. `QueuePlace` satisfies it. */
interface Place {
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly signal: AbortSignal;
}

export interface TaggedRecords extends CommittedRecords {
  /**
   * How many records of the read were left out, because their header does not have the value that the
   * group selects.
   */
  readonly skipped?: number;
}

/** The records of one cached log read, grouped by the value of one header. */
interface Index {
  readonly byValue: Map<string, RecordRun[]>;
  /**
   * The records that every group must see, whatever its filter: unreadable records, and jobs with an id
   * or a result.
   */
  readonly common: RecordRun[];
}

/** One cached log read that several groups share. Each element of its `runs` is a single record. */
interface Page extends CommittedRecords {
  readonly from: number;
  /** The indexes of this log read's records, keyed by a header's name and by whether its value is a list. */
  readonly indexes: Map<string, Index>;
}

interface PartitionPages {
  /** The partition's cached log reads, in ascending order of their first offsets. They may overlap. */
  readonly pages: Page[];
  /** The log reads in progress, by their first offset, so that groups at the same position share a read. */
  readonly reading: Map<number, Promise<Page>>;
}

const pagesMax = 4_096;
const indexesPerPageMax = 4;
/** The interval at which old shared log reads are evicted. A read stays cached for one to two intervals. */
const sweepMs = 10_000;
/**
 * How many bytes of records that match its filter one group collects per read. The limit lets the records
 * of many groups fit in the cache together.
 */
const groupBytesTarget = 65_536;

/**
 * Shares log reads among the groups whose filter selects one value of one header, called a *tag*. Without
 * it, N groups on a topic would each decode the records of all N. A read is *in progress*, *cached* or
 * *evicted*.
 */
export class TaggedReads {
  readonly #broker: Pick<BrokerContext, "clock" | "compression">;
  /**
   * The cached log reads of each partition, per leadership, because a log can be truncated when its
   * leader changes.
   */
  readonly #partitions = new WeakMap<Leadership, PartitionPages>();
  /**
   * All cached log reads, oldest first, for eviction. Each maps to its partition's list of cached reads,
   * from which eviction must remove it too. Invariant: that list contains the read.
   */
  readonly #pages = new Map<Page, Page[]>();
  readonly #bytesMax: number;
  #bytes = 0;
  #sweep: Timer | undefined;

  /**
   * Creates an empty cache of shared log reads.
   * @param signal aborts when the broker shuts down, which stops the eviction timer.
   */
  constructor(broker: Pick<BrokerContext, "clock" | "compression">, bytesMax: number, signal: AbortSignal) {
    this.#broker = broker;
    this.#bytesMax = bytesMax;
    signal.addEventListener("abort", () => this.#sweep?.cancel());
  }

  /**
   * Reads committed records from the offset `from`: the records whose header matches `tag`, and the few
   * that every group must see whatever its filter (`isCommon`).
   */
  async read(place: Place, from: number, tag: JobTag): Promise<TaggedRecords> {
    const { leadership } = place;
    const partition: PartitionPages = this.#partitions.get(leadership) ?? { pages: [], reading: new Map() };
    this.#partitions.set(leadership, partition);
    const first = pageAt(partition.pages, from) ?? (await this.#load(place, partition, from));
    if (!isReusable(first)) return first;
    const result = { runs: [] as RecordRun[], nextOffset: from, leaderEpoch: 0, bytes: 0, skipped: 0 };
    for (let page: Page | undefined = first; page !== undefined; page = pageAt(partition.pages, result.nextOffset)) {
      const own = recordsOf(page, tag, result.nextOffset);
      // A few records must not keep a whole page in memory.
      const isCopied = 2 * own.length <= page.runs.length;
      for (const record of own) result.runs.push(isCopied ? record.copy() : record);
      result.bytes += isCopied ? own.reduce((sum, record) => sum + memoryOf(record), 0) : page.bytes;
      const earlier = countWhile(page.runs, ({ offset }) => offset < result.nextOffset);
      result.skipped += page.runs.length - earlier - own.length;
      result.nextOffset = page.nextOffset;
      result.leaderEpoch = page.leaderEpoch;
      if (result.bytes >= groupBytesTarget) break;
    }
    return result;
  }

  #load(place: Place, { pages, reading }: PartitionPages, from: number): Promise<Page> {
    const { clock, compression } = this.#broker;
    const start = async () => readCommittedRecords(place.partition, place.leadership, from, compression, clock);
    const loading =
      reading.get(from) ??
      start()
        .then((read) => {
          const page: Page = { ...read, runs: read.runs.flatMap((run) => run.split()), from, indexes: new Map() };
          if (isReusable(page) && !place.signal.aborted) this.#add(page, pages);
          return page;
        })
        .finally(() => reading.delete(from));
    reading.set(from, loading);
    return loading;
  }

  #add(page: Page, pages: Page[]): void {
    pages.splice(
      countWhile(pages, ({ from }) => from <= page.from),
      0,
      page,
    );
    this.#pages.set(page, pages);
    this.#bytes += page.bytes;
    for (const oldest of this.#pages.keys()) {
      if (oldest === page || (this.#bytes <= this.#bytesMax && this.#pages.size <= pagesMax)) break;
      this.#evict(oldest);
    }
    this.#sweepLater();
  }

  #evict(page: Page): void {
    const pages = this.#pages.get(page)!;
    const at = pages.indexOf(page);
    invariant(at >= 0, "a shared read is missing from its partition");
    pages.splice(at, 1);
    this.#pages.delete(page);
    this.#bytes -= page.bytes;
  }

  #sweepLater(): void {
    if (this.#sweep !== undefined || this.#pages.size === 0) return;
    const old = new WeakSet(this.#pages.keys());
    this.#sweep = this.#broker.clock.setTimer(sweepMs, () => {
      this.#sweep = undefined;
      for (const page of this.#pages.keys()) if (old.has(page)) this.#evict(page);
      this.#sweepLater();
    });
  }
}

function isReusable({ from, nextOffset, corruption }: Page): boolean {
  return nextOffset > from && corruption === undefined;
}

function pageAt(pages: readonly Page[], offset: number): Page | undefined {
  const page = pages[countWhile(pages, ({ from }) => from <= offset) - 1];
  return page !== undefined && offset < page.nextOffset ? page : undefined;
}

/**
 * The number of leading items for which `holds` is true, by binary search. It must be false for all later
 * items.
 */
function recordsOf({ runs, indexes }: Page, tag: JobTag, from: number): RecordRun[] {
  const key = `${tag.isListed} ${tag.header}`;
  const index = indexes.get(key) ?? indexOf(runs, tag);
  if (indexes.size < indexesPerPageMax) indexes.set(key, index);
  const own = index.byValue.get(tag.value) ?? [];
  const all =
    index.common.length === 0 ? own : [...own, ...index.common].sort((one, other) => one.offset - other.offset);
  return all.slice(countWhile(all, ({ offset }) => offset < from));
}

function indexOf(runs: readonly RecordRun[], { header, isListed }: JobTag): Index {
  const index: Index = { byValue: new Map(), common: [] };
  for (const run of runs) {
    const bytes = run.record().headers.findLast(({ key }) => key === header)?.value ?? null;
    if (isCommon(run)) index.common.push(run);
    else if (bytes !== null) {
      const text = comparedTextOf(bytes);
      for (const value of isListed ? listedItemsOf(text) : [text]) {
        const same = index.byValue.get(value);
        if (same === undefined) index.byValue.set(value, [run]);
        else if (same.at(-1) !== run) same.push(run);
      }
    }
  }
  return index;
}

const commonHeaders: readonly string[] = [
  queueHeaders.jobId,
  queueHeaders.keepResult,
  queueHeaders.cancel,
  queueHeaders.step,
  queueHeaders.event,
];

/**
 * Whether every group must see the record, whatever its filter. An unreadable record is dead-lettered in
 * every group, and a job with an id or a kept result can be looked up and cancelled in every group.
 */
export function isCommon({ defect, rules }: RecordRun): boolean {
  return defect?.isOpaque || rules.some(({ key }) => commonHeaders.includes(key));
}

function memoryOf({ sizeBytes, rules }: RecordRun): number {
  return sizeBytes + recordOverheadBytes + rules.length * headerOverheadBytes;
}
