// The journal's preallocated files. Commits fill them in turn, and a file is reused once all its
// frames are obsolete.

import { invariant } from "@varve/model";
import type { DiskError } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { alignCommit, commitAlignmentBytes } from "./frame.ts";
import type { JournalPartition } from "./journal-partition.ts";
import {
  createFile,
  journalDirectory,
  listRing,
  type RingFile,
  type RingPorts,
  ringFile,
  ringName,
  zeroFill,
  zeros,
} from "./ring-files.ts";

/** If commits fill all the journal's files within this time, the files grow by `growthFactor`. */
const lapMsMin = 30_000;
const growthFactor = 4;
/** The journal's files grow to at least this size per log, since reusing a file takes a checkpoint of every log. */
export const fileBytesPerLogMin = 256;

/**
 * How many bytes of journal per log recovery can read in less time than it takes to open the log. That much of the
 * journal may stay in use without being freed.
 */
const cheapBytesPerLog = 1_024;
/** The free journal files that commits need while the oldest file's logs are synced. */
const spareFilesMin = 3;

/** The space in a journal file that is allocated to one commit. */
export interface RingSlot {
  readonly file: RingFile;
  readonly position: number;
}

export interface RingOptions {
  readonly files: number;
  readonly fileBytes: number;
  readonly firstFileBytesMax: number;
  /** The disk space that the growth of journal files must leave free. */
  readonly diskFreeBytesMin: number;
  readonly logCount: () => number;
}

export class Ring {
  readonly #ports: RingPorts;
  readonly #options: RingOptions;
  readonly #free: RingFile[];
  /** The journal files that hold frames, oldest first. The last one is being written. */
  readonly #used: RingFile[] = [];
  /** The largest possible commit, which is the size of the largest journal file. */
  commitBytesMax: number;
  /** The size to which `grow` brings every journal file but the first. */
  #targetBytes: number;
  #isClosed = false;
  #lapBytes = 0;
  #lapStartedMs: number;
  /** Whether an earlier process has left journal files, which may hold its frames. */
  readonly isInherited: boolean;
  /** The journal files of an earlier process that are too short to use. `grow` deletes them. */
  readonly #tooShort: string[];
  /** How many times the journal has begun to erase its files, each time with a call of `expireWritten`. */
  #sweeps = 0;
  /** The free file that is being erased, which neither commits nor `grow` may touch. */
  #erasing: RingFile | undefined;
  /** The free journal file that `grow` is extending, and has taken out of `#free` meanwhile. */
  #extending: RingFile | undefined;

  private constructor(ports: RingPorts, options: RingOptions, files: RingFile[], inherited: readonly string[]) {
    this.#ports = ports;
    this.#options = options;
    this.#free = files;
    this.isInherited = inherited.length > 0;
    this.#tooShort = inherited.filter((name) => !files.some((file) => file.name === name));
    for (const file of files) if (inherited.includes(file.name)) file.writtenInSweep = 0;
    this.commitBytesMax = Math.max(...files.map(({ sizeBytes }) => sizeBytes));
    this.#targetBytes = Math.min(this.commitBytesMax, options.fileBytes);
    this.#lapStartedMs = ports.clock.monotonicMs();
  }

  /** Opens the existing journal files, or creates the first one. Recovery must no longer need anything in them. */
  static async open(ports: RingPorts, wanted: RingOptions): Promise<Ring> {
    const options = { ...wanted, fileBytes: alignCommit(wanted.fileBytes) };
    const { disk } = ports;
    const files: RingFile[] = [];
    const firstBytes = Math.min(options.fileBytes, options.firstFileBytesMax);
    const names = await listRing(disk);
    for (const name of names) {
      const file = await disk.open(`${journalDirectory}/${name}`, "write");
      const wholeBytes = Math.floor(file.size / commitAlignmentBytes) * commitAlignmentBytes;
      // `grow` replaces a file that is too short because of a crash or a changed setting.
      if (wholeBytes >= firstBytes) files.push(ringFile(name, file, wholeBytes));
      else await file.close();
    }
    // The previous process may not have synced the directory entries.
    if (files.length > 0) await disk.syncDirectory(journalDirectory);
    else files.push(await createFile(ports, ringName(0), firstBytes, zeros(firstBytes), "unthrottled"));
    return new Ring(ports, options, files, names);
  }

  get sizeBytes(): number {
    return [...this.#free, ...this.#used].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** The bytes of the journal that cannot be reused yet. */
  get usedBytes(): number {
    return this.#used.reduce(
      (sum, { usedBytes }, at) => sum + (at === this.#used.length - 1 ? usedBytes : this.#used[at]!.sizeBytes),
      0,
    );
  }

  /** The journal space left for commits, not counting a file that is growing. */
  get freeBytes(): number {
    return this.sizeBytes - this.usedBytes;
  }

  /** Whether the used journal files can stay in use: they add little to a recovery, and commits have enough others. */
  get hasSlack(): boolean {
    return this.#free.length >= spareFilesMin && this.usedBytes < this.#options.logCount() * cheapBytesPerLog;
  }

  /** The journal files that hold frames, oldest first. The last one is being written. */
  get used(): readonly RingFile[] {
    return this.#used;
  }

  /** The journal file with the oldest entries; undefined before the first commit. */
  get oldest(): RingFile | undefined {
    return this.#used[0];
  }

  /**
   * Reserves space for a commit.
   * @returns undefined if it must wait for a free file.
   */
  allocate(bytes: number, lsn: number): RingSlot | undefined {
    const active = this.#used.at(-1);
    if (active !== undefined && active.usedBytes + bytes <= active.sizeBytes) return use(active, bytes);
    const at = this.#free.findIndex((file) => file.sizeBytes >= bytes && file !== this.#erasing);
    if (at < 0) return undefined;
    const [next] = this.#free.splice(at, 1) as [RingFile];
    next.firstLsn = lsn;
    next.writtenInSweep ??= this.#sweeps;
    this.#used.push(next);
    return use(next, bytes);
  }

  /** Treats the active file as full, so that the next commit starts a new one. */
  sealActive(): void {
    const active = this.#used.at(-1);
    if (active !== undefined) active.usedBytes = active.sizeBytes;
  }

  /** Frees the oldest journal file for reuse. A durable checkpoint must already have made its entries obsolete. */
  release(file: RingFile): void {
    invariant(file === this.#used[0], `${file.name} is not the oldest journal file`);
    this.#used.shift();
    file.usedBytes = 0;
    file.isRetired = false;
    file.newest.clear();
    this.#free.push(file);
  }

  /**
   * Marks every journal file that has been written as *expired*, which means that it must be overwritten with
   * zeros.
   */
  expireWritten(): void {
    this.#sweeps++;
  }

  get hasExpired(): boolean {
    return [...this.#free, ...this.#used, this.#extending].some(this.#isExpired);
  }

  /**
   * Takes a free journal file that must be overwritten with zeros, and withholds it from commits until `giveBack`.
   * It picks the file that commits would use last, so that they do not wait for it.
   */
  takeExpired(): RingFile | undefined {
    invariant(this.#erasing === undefined, "two journal files are being erased");
    this.#erasing = this.#free.findLast(this.#isExpired);
    return this.#erasing;
  }

  giveBack(file: RingFile, isErased: boolean): void {
    if (isErased) file.writtenInSweep = undefined;
    this.#erasing = undefined;
  }

  /**
   * Marks the used journal files, up to the last that must be erased, as taking no more commits.
   * @returns whether there are any.
   */
  retireExpired(): boolean {
    const count = this.#used.findLastIndex(this.#isExpired) + 1;
    for (const file of this.#used.slice(0, count)) file.isRetired = true;
    if (count === this.#used.length) this.sealActive();
    return count > 0;
  }

  readonly #isExpired = (file: RingFile | undefined): boolean =>
    file?.writtenInSweep !== undefined && file.writtenInSweep < this.#sweeps;

  /**
   * Removes a partition from the journal files' lists of users, once recovery will never need its entries again.
   * On a quiet broker, those files would otherwise keep it in memory for a long time.
   */
  unpin(partition: JournalPartition): void {
    for (const file of this.#used) file.newest.delete(partition);
  }

  /**
   * Counts the bytes committed through the journal.
   * @returns whether its files should grow.
   */
  noteLoad(bytes: number, isPaced: boolean): boolean {
    const { files, fileBytes, logCount } = this.#options;
    this.#lapBytes += bytes;
    const wantedBytes = isPaced ? fileBytes : Math.min(fileBytes, logCount() * fileBytesPerLogMin);
    const isSmallForLogs = this.#targetBytes < wantedBytes;
    // Many logs fill small files quickly, and reusing one would take an fsync of each.
    if (this.#lapBytes < (isSmallForLogs ? 1 / growthFactor : files) * this.#targetBytes) return false;
    const nowMs = this.#ports.clock.monotonicMs();
    const isSmall = nowMs - this.#lapStartedMs < lapMsMin || isSmallForLogs;
    const mustGrow = isSmall && this.#targetBytes < fileBytes;
    if (mustGrow) this.#targetBytes = Math.min(fileBytes, this.#targetBytes * growthFactor);
    this.#lapBytes = 0;
    this.#lapStartedMs = nowMs;
    return mustGrow;
  }

  /**
   * The free journal file that is below the target size and that `grow` would extend next, if any. It is the one
   * that commits would use last, so that they do not wait for it.
   */
  get undersized(): RingFile | undefined {
    return this.#free.findLast(
      (file) => file.sizeBytes < this.#targetBytes && file.name !== ringName(0) && file !== this.#erasing,
    );
  }

  /**
   * Creates missing journal files and extends undersized ones with synced zeros, so that a commit never changes a
   * file's length.
   * @param isStopped checked between files.
   * @param onTransientError called if a retry may succeed.
   */
  async grow(
    isStopped: () => boolean,
    onGrown: () => void,
    onTransientError: (error: DiskError) => void,
  ): Promise<void> {
    const { files, diskFreeBytesMin } = this.#options;
    const fileBytes = this.#targetBytes;
    const { disk, logger } = this.#ports;
    if (this.#tooShort.length > 0 && !(await this.#deleteTooShort(onTransientError))) return;
    const present = new Set([...this.#free, ...this.#used].map(({ name }) => name));
    // Shared by all files, since no garbage collection may run between them.
    const blank = zeros(fileBytes);
    for (let number = 1; present.size < files && !isStopped(); number++) {
      const name = ringName(number);
      if (present.has(name)) continue;
      const { freeBytes } = await disk.space();
      if (freeBytes < fileBytes + diskFreeBytesMin) {
        logger.warn("not enough free space to add a journal file", { files: present.size, freeBytes });
        return;
      }
      try {
        this.#free.push(await createFile(this.#ports, name, fileBytes, blank, "throttled"));
      } catch (error) {
        if (!isTransient(error)) throw error;
        logger.warn("could not add a journal file", { files: present.size, file: name, error });
        if (error.kind === "too-many-files") onTransientError(error);
        return;
      }
      present.add(name);
      this.commitBytesMax = Math.max(this.commitBytesMax, fileBytes);
      onGrown();
    }
    while (this.undersized !== undefined && !isStopped()) await this.#extendOne(blank, onGrown);
  }

  /**
   * Deletes the journal files that are too short to use. They may hold old records, and would never be erased.
   * @returns whether all are gone.
   */
  async #deleteTooShort(onTransientError: (error: DiskError) => void): Promise<boolean> {
    try {
      for (; this.#tooShort.length > 0; this.#tooShort.pop())
        await this.#ports.disk.unlink(`${journalDirectory}/${this.#tooShort.at(-1)}`);
      return true;
    } catch (error) {
      if (!isTransient(error)) throw error;
      onTransientError(error);
      return false;
    }
  }

  async #extendOne(blank: Uint8Array, onGrown: () => void): Promise<void> {
    const { freeBytes } = await this.#ports.disk.space();
    const short = this.undersized;
    if (short === undefined) return;
    const sizeBytes = this.#targetBytes;
    const { fileBytes, diskFreeBytesMin } = this.#options;
    if (freeBytes < fileBytes + diskFreeBytesMin) return this.#postponeGrowth(short);
    this.#free.splice(this.#free.indexOf(short), 1);
    this.#extending = short;
    try {
      await zeroFill(this.#ports.clock, short.file, sizeBytes, blank, "throttled");
      short.sizeBytes = sizeBytes;
      this.commitBytesMax = Math.max(this.commitBytesMax, sizeBytes);
    } catch (error) {
      if (!isTransient(error)) throw error;
      this.#postponeGrowth(short);
    }
    this.#extending = undefined;
    this.#free.push(short);
    onGrown();
  }

  /** Gives up extending the journal's files for lack of disk space. Continued load raises the target size again. */
  #postponeGrowth({ name, sizeBytes }: RingFile): void {
    this.#targetBytes = sizeBytes;
    this.#ports.logger.debug("not enough free space to extend a journal file", { file: name });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const { file } of [...this.#free, ...this.#used]) await file.close();
  }
}

function use(file: RingFile, bytes: number): RingSlot {
  const position = file.usedBytes;
  file.usedBytes = alignCommit(position + bytes);
  return { file, position };
}
