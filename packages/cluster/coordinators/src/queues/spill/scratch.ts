// The disk space into which one queue partition or one coordinator spills its state when memory is short. That state
// is derived from the queue topic, so it is never synced, and it ends with its owner.
// See docs/decisions/0068-large-queues.md.

import { ClusterError, invariant } from "@varve/model";
import { DiskError, type ScratchFile } from "@varve/runtime";
import { queueLimits, spilledEntriesPerStep } from "../limits.ts";

export const pageBytes = 4_096;

/** Pages that a cache has dropped. Allocating a buffer costs more than reading it from the kernel's page cache. */
const sparePages: Page[] = [];
const sparePagesMax = 16;
/** A file caches this share of its pages, within bounds. A fixed size would keep a small queue wholly in memory. */
const cachedShare = 1 / 16;
const cachedPagesMin = 4;

export interface ScratchPorts {
  /** @throws {DiskError} */
  openFile(): ScratchFile;
  checksum(bytes: Uint8Array): number;
}

export interface Page {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** A view of `bytes`. */
  readonly numbers: Float64Array;
  /** Whether the page differs from its copy in the file. Set it with each change. */
  isDirty: boolean;
  /** Whether the page was used again since it joined the end of the cache. Only `ScratchPages` sets it. */
  isReused: boolean;
}

/** All scratch files of one owner. State that is dropped as a whole has a file of its own. */
export class Scratch {
  /** How many entries each collection keeps in memory in the current step of spilling. */
  keptEntries = 0;
  readonly #ports: ScratchPorts;
  readonly #used = new Set<ScratchPages>();

  constructor(ports: ScratchPorts) {
    this.#ports = ports;
  }

  get isUsed(): boolean {
    return this.#used.size > 0;
  }

  /** The size of the pages that hold state. */
  get bytes(): number {
    return this.#sum((pages) => pages.bytes);
  }

  /** The memory of the cached pages, and of the checksums of all. */
  get memoryBytes(): number {
    return this.#sum((pages) => pages.memoryBytes);
  }

  newPages(): ScratchPages {
    return new ScratchPages(this, this.#ports, this.#used);
  }

  /** Retries the writes that have failed, and returns the error if one fails again. */
  flush(): DiskError | undefined {
    for (const pages of this.#used) {
      const error = pages.flush();
      if (error !== undefined) return error;
    }
    return undefined;
  }

  close(): void {
    for (const pages of this.#used) pages.close();
  }

  #sum(amountOf: (pages: ScratchPages) => number): number {
    let sum = 0;
    for (const pages of this.#used) sum += amountOf(pages);
    return sum;
  }
}

/**
 * A scratch file as numbered pages, with a cache of the latest ones. The file exists only while a page is in use.
 *
 * Callers are in the middle of changing a queue, and could not undo that. So a page that cannot be written stays in
 * memory, and a page that cannot be read ends the process, whose successor loads the durable state.
 */
export class ScratchPages {
  readonly #scratch: Scratch;
  readonly #ports: ScratchPorts;
  /** The owner's files that have pages in use. */
  readonly #used: Set<ScratchPages>;
  /** In the order of eviction, in which a reused page gets a second chance. Reordering at each use costs too much. */
  readonly #cache = new Map<number, Page>();
  /** By page id. A checksum inside the page would not reveal a lost write. */
  #checksums: number[] = [];
  #freeIds: number[] = [];
  #file: ScratchFile | undefined;
  /** The changed pages that the cache has dropped since a write has failed. */
  readonly #unwritten = new Map<number, Page>();
  #isClosed = false;

  constructor(scratch: Scratch, ports: ScratchPorts, used: Set<ScratchPages>) {
    this.#scratch = scratch;
    this.#ports = ports;
    this.#used = used;
  }

  get bytes(): number {
    return (this.#checksums.length - this.#freeIds.length) * pageBytes;
  }

  get memoryBytes(): number {
    return (this.#cache.size + this.#unwritten.size) * pageBytes + 8 * (this.#checksums.length + this.#freeIds.length);
  }

  /** How many of its resident entries a collection moves here in one step. */
  entriesToSpill(residentSize: number): number {
    return Math.max(0, Math.min(residentSize - this.#scratch.keptEntries, spilledEntriesPerStep));
  }

  /** Returns a new page of zeros. */
  allocate(): Page {
    this.#requireOpen();
    this.#used.add(this);
    const page = newPage(this.#freeIds.pop() ?? this.#checksums.push(0) - 1, true);
    this.#cache.set(page.id, page);
    return page;
  }

  /**
   * Returns a page, which may be used until the next `release`.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE after `close`.
   */
  get(id: number): Page {
    const cached = this.#cache.get(id);
    if (cached !== undefined) {
      cached.isReused = true;
      return cached;
    }
    const page = this.#unwritten.get(id) ?? this.#read(id);
    this.#unwritten.delete(id);
    this.#cache.set(id, page);
    return page;
  }

  free({ id }: Pick<Page, "id">): void {
    this.#cache.delete(id);
    this.#unwritten.delete(id);
    this.#freeIds.push(id);
    if (this.bytes === 0) this.#empty();
  }

  /** Drops the pages that exceed the cache. Call when none is in use. After a failed write, only `flush` writes. */
  release(): void {
    const wanted = Math.max(cachedPagesMin, (cachedShare * this.bytes) / pageBytes);
    const sizeMax = Math.min(wanted, queueLimits.cachedScratchPagesMax);
    if (this.#cache.size <= sizeMax) return;
    for (const page of this.#cache.values()) {
      if (this.#cache.size <= sizeMax) break;
      this.#cache.delete(page.id);
      if (page.isReused) {
        page.isReused = false;
        this.#cache.set(page.id, page);
      } else if (page.isDirty && (this.#unwritten.size > 0 || this.#write(page) !== undefined))
        this.#unwritten.set(page.id, page);
      else if (sparePages.length < sparePagesMax) sparePages.push(page);
    }
  }

  /** Writes the pages that could not be written before. @returns the error if a write fails again. */
  flush(): DiskError | undefined {
    for (const page of this.#unwritten.values()) {
      const error = this.#write(page);
      if (error !== undefined) return error;
      this.#unwritten.delete(page.id);
    }
    return undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#empty();
  }

  #empty(): void {
    this.#used.delete(this);
    this.#cache.clear();
    this.#unwritten.clear();
    this.#checksums = [];
    this.#freeIds = [];
    this.#file?.close();
    this.#file = undefined;
  }

  #write({ id, bytes }: Page): DiskError | undefined {
    try {
      this.#file ??= this.#ports.openFile();
      this.#file.writeSync(bytes, id * pageBytes);
      this.#checksums[id] = this.#ports.checksum(bytes);
      return undefined;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return error;
    }
  }

  #read(id: number): Page {
    this.#requireOpen();
    const page = newPage(id, false);
    let problem: string | undefined;
    try {
      this.#file!.readSync(page.bytes, id * pageBytes);
      if (this.#ports.checksum(page.bytes) !== this.#checksums[id]) problem = "its checksum is wrong";
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      problem = error.message;
    }
    invariant(problem === undefined, `a queue's scratch file is unreadable (${problem}); check the disk, and restart`);
    return page;
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", "the queue's state was unloaded");
  }
}

function newPage(id: number, isDirty: boolean): Page {
  const spare = sparePages.pop();
  const numbers = spare?.numbers.fill(0) ?? new Float64Array(pageBytes / 8);
  return { id, bytes: spare?.bytes ?? new Uint8Array(numbers.buffer), numbers, isDirty, isReused: false };
}
