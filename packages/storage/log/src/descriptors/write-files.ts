// Bounds the descriptors that all logs hold for writing. A segment's file gives up its descriptor when
// another needs one or when it is idle, and reopens on demand. Meanwhile small appends are deferred.

import type { Disk, DiskFile } from "@varve/runtime";
import type { DeferredWrites } from "../deferral/deferred-writes.ts";
import type { VerifiedRanges } from "./verified-ranges.ts";
import { type DescriptorPool, WriteFile } from "./write-file.ts";

/**
 * The most files that are synced and closed at once to free descriptors. They share the thread pool with the
 * journal's syncs.
 */
const evictionsAtOnceMax = 2;
/**
 * The most opens that resume together after waiting for a free descriptor. They resume as a group so that their
 * appends share a journal commit and a replication message.
 */
const resumedAtOnceMax = 64;
/** How many idle files an eviction looks at to find one that needs no sync. */
export const evictionCandidatesMax = 64;
/** `closeUnused` leaves this many files open, so that a small broker never waits to reopen one. */
export const unusedFilesMax = 256;

export class WriteFiles implements DescriptorPool {
  readonly ports: DescriptorPool["ports"];
  /** Called when a file opens while so many are open that unused ones should be closed with `closeUnused`. */
  onCrowded: () => void = () => {};
  readonly deferred: DeferredWrites;
  readonly verified: VerifiedRanges | undefined;
  readonly #filesMax: number;
  /**
   * The number of open files above which eviction starts. It is below the limit, so that one stalled sync does not
   * block the next open.
   */
  readonly #filesTarget: number;
  /**
   * How many opens resume together after waiting for a descriptor. It is a small part of the pool, since freed
   * descriptors stay unused until there are enough for the group.
   */
  readonly #groupSize: number;
  /** Files that hold a descriptor and are not being evicted, in the order they were opened. */
  readonly #open = new Set<WriteFile>();
  readonly #waiting: (() => void)[] = [];
  #slotsTaken = 0;
  #evictions = 0;

  /**
   * Creates an empty pool of write descriptors.
   * @param filesMax at least 1.
   */
  constructor(ports: WriteFiles["ports"], filesMax: number, deferred: DeferredWrites, verified?: VerifiedRanges) {
    this.verified = verified;
    this.ports = ports;
    this.deferred = deferred;
    this.#filesMax = filesMax;
    this.#filesTarget = Math.max(1, filesMax - evictionsAtOnceMax);
    this.#groupSize = Math.min(resumedAtOnceMax, Math.ceil(filesMax / 8));
  }

  /** How many logs can keep their descriptor while they are idle. */
  get idleFilesMax(): number {
    return Math.max(0, Math.min(unusedFilesMax, this.#filesMax - evictionsAtOnceMax));
  }

  /** Whether so many files are open that unused ones should be closed with `closeUnused`. */
  get isCrowded(): boolean {
    return this.#open.size > unusedFilesMax;
  }

  /**
   * Opens a segment's file with `open` once the pool has a free descriptor. Close the result before renaming or
   * deleting the file.
   */
  async open(path: string, open: (disk: Disk, path: string) => Promise<DiskFile>): Promise<WriteFile> {
    const handle = await this.acquire(() => open(this.ports.disk, path));
    const file = new WriteFile(this, path, { kind: "open", handle });
    this.opened(file);
    return file;
  }

  /** Returns an existing file of `size` bytes, which opens on first use. */
  openLater(path: string, size: number): WriteFile {
    return new WriteFile(this, path, { kind: "released", size });
  }

  /** Returns an empty file, which is created on first use. Each attempt calls `makeDirectory` first. */
  createLater(path: string, makeDirectory: () => Promise<void>): WriteFile {
    this.deferred.missing.add(path);
    return new WriteFile(this, path, { kind: "uncreated", makeDirectory });
  }

  /**
   * Waits for a free slot in the descriptor pool, and calls `open`. The caller gives the slot back with `release`,
   * unless this throws.
   */
  async acquire(open: () => Promise<DiskFile>): Promise<DiskFile> {
    if (this.#slotsTaken < this.#filesMax && this.#waiting.length === 0) this.#slotsTaken += 1;
    else {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        this.trim();
      });
    }
    try {
      return await open();
    } catch (error) {
      this.release();
      throw error;
    }
  }

  opened(file: WriteFile): void {
    this.#open.add(file);
    if (this.isCrowded) this.onCrowded();
    this.trim();
  }

  release(file?: WriteFile): void {
    if (file !== undefined) this.#open.delete(file);
    this.#slotsTaken -= 1;
    if (this.#filesMax - this.#slotsTaken >= Math.min(this.#waiting.length, this.#groupSize)) this.#resumeWaiting();
  }

  #resumeWaiting(): void {
    for (const resume of this.#waiting.splice(0, this.#filesMax - this.#slotsTaken)) {
      this.#slotsTaken += 1;
      resume();
    }
  }

  /** Starts closing idle files while more descriptors are wanted than the pool's target. */
  trim(): void {
    while (
      this.#evictions < evictionsAtOnceMax &&
      this.#slotsTaken + this.#waiting.length - this.#evictions > this.#filesTarget
    ) {
      // Without a file to evict, the group may never fill.
      if (this.evictOne() === undefined) return this.#resumeWaiting();
    }
  }

  /**
   * Closes one idle file to free its descriptor, preferring one that needs no sync.
   * @returns undefined when every file is in use.
   */
  evictOne(): Promise<void> | undefined {
    let victim: WriteFile | undefined;
    let candidates = 0;
    for (const file of this.#open) {
      if (!file.isIdle) continue;
      if (victim === undefined || !file.isDirty) victim = file;
      candidates += 1;
      if (!file.isDirty || candidates === evictionCandidatesMax) break;
    }
    return victim && this.#evict(victim);
  }

  /** Closes, one at a time, the synced files that have not been written since the previous call. */
  async closeUnused(shouldStop: () => boolean): Promise<void> {
    for (const file of [...this.#open]) {
      if (!this.isCrowded || shouldStop()) return;
      if (!file.takeWasUsed() && this.#open.has(file) && file.isIdle && !file.isDirty) await this.#evict(file);
    }
  }

  /** Closes, one at a time, the idle files whose path starts with `prefix`. */
  async closeIdle(prefix: string): Promise<void> {
    for (const file of [...this.#open])
      if (file.path.startsWith(prefix) && this.#open.has(file) && file.isIdle) await this.#evict(file);
  }

  #evict(victim: WriteFile): Promise<void> {
    this.#open.delete(victim);
    this.#evictions += 1;
    return victim.evict().then(() => {
      this.#evictions -= 1;
      this.release();
      this.trim();
    });
  }
}
