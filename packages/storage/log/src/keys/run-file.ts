// A run: an immutable file with the entries of a range of offsets, sorted by hash and then by offset. The bytes are in
// docs/formats/key-index.md. They have the machine's byte order, since a run never leaves its node.

import { bisect, type Compression } from "@varve/model";
import { type Disk, DiskError } from "@varve/runtime";
import type { OpenFiles } from "../descriptors/open-files.ts";
import { syncTemporary } from "../io/files.ts";
import type { KeyOffsets } from "../log-keys.ts";

/** An entry is two 32-bit words, which sort as one 64-bit number whose high half is the hash. */
export const hashWord: number = new Uint32Array(BigUint64Array.of(1n).buffer)[0]!;
export const deltaWord: number = 1 - hashWord;
/** An entry's offset is stored as a delta from the run's first offset. */
export const runSpanMax = 4_294_967_296;
/** The words of the unit that has a checksum, and that a lookup reads. */
export const pageWords = 1_024;
/** The page table has each page's first hash, first delta and checksum. */
const rowWords = 3;
const footerNumbers = 7;
const footerBytes = 8 * footerNumbers;
const version = 1;

export interface RunPorts {
  readonly disk: Disk;
  readonly files: OpenFiles;
  readonly compression: Compression;
}

export interface RunRange {
  readonly from: number;
  readonly until: number;
  /** The leader epoch of the offset before `until`. A log with another epoch there has been truncated since. */
  readonly epoch: number;
  /** How far the log was compacted when its records were read. */
  readonly cleanedOffset: number;
}

export class Run implements RunRange {
  readonly path: string;
  readonly from: number;
  readonly until: number;
  readonly epoch: number;
  readonly cleanedOffset: number;
  readonly count: number;
  /** Set once a read has found the file corrupt or missing. */
  isBroken = false;
  readonly #ports: RunPorts;
  readonly #table: Uint32Array;

  private constructor(ports: RunPorts, path: string, range: RunRange, count: number, table: Uint32Array) {
    this.#ports = ports;
    this.path = path;
    this.from = range.from;
    this.until = range.until;
    this.epoch = range.epoch;
    this.cleanedOffset = range.cleanedOffset;
    this.count = count;
    this.#table = table;
  }

  /**
   * Writes a new file. The caller deletes it unless it gets a run.
   * @param pieces sorted entries. Each piece but the last has whole pages.
   * @param isDurable whether to sync it. A run that a power failure has torn is rebuilt.
   * @param isCurrent once this is false, the file is left without a footer, so that no restart takes it for a run.
   * @throws {DiskError}
   */
  static async write(
    ports: RunPorts,
    path: string,
    range: RunRange,
    pieces: Iterable<Uint32Array> | AsyncIterable<Uint32Array>,
    isDurable: boolean,
    isCurrent: () => boolean,
  ): Promise<Run | undefined> {
    const file = await ports.disk.open(path, "create");
    try {
      const rows: number[] = [];
      let count = 0;
      for await (const words of pieces) {
        if (!isCurrent()) return undefined;
        for (let at = 0; at < words.length; at += pageWords)
          rows.push(words[at + hashWord]!, words[at + deltaWord]!, crcOf(ports, words.subarray(at, at + pageWords)));
        await file.write(bytesOf(words), 8 * count);
        count += words.length / 2;
      }
      const table = Uint32Array.from(rows);
      const footer = Float64Array.of(version, range.from, range.until, range.epoch, range.cleanedOffset, count, 0);
      footer[footerNumbers - 1] = checksumOf(ports, table, footer);
      await file.write(bytesOf(table), 8 * count);
      await file.write(bytesOf(footer), 8 * count + table.byteLength);
      if (isDurable) await syncTemporary(file);
      return new Run(ports, path, range, count, table);
    } finally {
      await file.close();
    }
  }

  /** Reads a run's page table. @throws {DiskError} also if the file is corrupt. */
  static async open(ports: RunPorts, path: string): Promise<Run> {
    const size = await ports.files.size(path);
    const footer = new Float64Array(footerNumbers);
    if (size >= footerBytes) await ports.files.read(path, bytesOf(footer), size - footerBytes);
    const [format, from = 0, until = 0, epoch = 0, cleanedOffset = 0, count = 0, checksum] = footer;
    const tableWords = rowWords * Math.ceil((2 * count) / pageWords);
    if (format !== version || !Number.isInteger(count) || size !== 8 * count + 4 * tableWords + footerBytes)
      throw corrupt(path);
    const table = new Uint32Array(tableWords);
    await ports.files.read(path, bytesOf(table), 8 * count);
    if (checksumOf(ports, table, footer) !== checksum) throw corrupt(path);
    return new Run(ports, path, { from, until, epoch, cleanedOffset }, count, table);
  }

  get memoryBytes(): number {
    return this.#table.byteLength;
  }

  /** Reads and verifies the entries of `count` pages, or of those that are left. @throws {DiskError} */
  async readPages(first: number, count: number): Promise<Uint32Array> {
    const words = new Uint32Array(Math.max(0, Math.min(count * pageWords, 2 * this.count - first * pageWords)));
    try {
      if (words.length > 0) await this.#ports.files.read(this.path, bytesOf(words), 4 * first * pageWords);
      for (let at = 0, page = first; at < words.length; at += pageWords, page++)
        if (crcOf(this.#ports, words.subarray(at, at + pageWords)) !== this.#table[rowWords * page + 2])
          throw corrupt(this.path);
      return words;
    } catch (error) {
      this.isBroken ||= isFaultOfFile(error);
      throw error;
    }
  }

  /**
   * Searches one page, as `LogKeys.find` does, except that the result may be empty before the range's end.
   * @param from like `until`, within the run's range.
   * @throws {DiskError}
   */
  async find(hash: number, from: number, until: number, isBackward: boolean): Promise<KeyOffsets> {
    const table = this.#table;
    const pageCount = table.length / rowWords;
    const start = isBackward ? until - 1 : from;
    const firstOffsetOf = (page: number) => this.from + table[rowWords * page + 1]!;
    const beginsByStart = (page: number) =>
      table[rowWords * page]! < hash || (table[rowWords * page] === hash && firstOffsetOf(page) <= start);
    const page = bisect(0, pageCount, beginsByStart) - 1;
    const words = page < 0 ? new Uint32Array() : await this.readPages(page, 1);
    const offsets: number[] = [];
    for (let at = 0; at < words.length; at += 2) {
      const offset = this.from + words[at + deltaWord]!;
      if (words[at + hashWord] === hash && offset >= from && offset < until) offsets.push(offset);
    }
    // The hash's entries go on in a neighbouring page only if the later of the two begins with that hash.
    const border = isBackward ? page : page + 1;
    const next = table[rowWords * border] === hash ? firstOffsetOf(border) : undefined;
    if (isBackward) return { kind: "offsets", offsets: offsets.reverse(), next: Math.max(from, next ?? from) };
    return { kind: "offsets", offsets, next: Math.min(until, next ?? until) };
  }
}

/** Whether this error of a read means that the run must be rebuilt. */
export function isFaultOfFile(error: unknown): boolean {
  return error instanceof DiskError && error.kind !== "too-many-files";
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

function crcOf({ compression }: RunPorts, view: ArrayBufferView): number {
  return compression.crc32c(bytesOf(view));
}

/** The checksum of the page table and of the footer's other numbers. */
function checksumOf(ports: RunPorts, table: Uint32Array, footer: Float64Array): number {
  return (crcOf(ports, table) ^ crcOf(ports, footer.subarray(0, -1))) >>> 0;
}

function corrupt(path: string): DiskError {
  return new DiskError("unreadable", path, "this file of the key index is corrupt");
}
