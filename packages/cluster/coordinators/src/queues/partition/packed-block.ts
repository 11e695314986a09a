// The encoding of one block's packed jobs (see `PackedJobs`). It is the same in memory and in the stored state.
// Each job is a row, which holds each field as its distance from the block's lowest value, in as few bytes as the
// block needs. Layout: docs/formats/queue-state.md.

import { blockOffsets, hasPlace, isReopened, type Job } from "./job-rows.ts";
import type { JobRules, RetryRules } from "./job-rules.ts";

export interface PackedJob {
  readonly job: Job;
  readonly rules: RetryRules | undefined;
  /** Whether the job should keep its result, but the coordinator tracks it only once it is unpacked. */
  readonly isUnregistered: boolean;
}

/** The format version of a stored block that starts with packed jobs. */
export const packedVersion = 5;

const bitmapAt = 1;
const fieldsAt = bitmapAt + blockOffsets / 8;
const hasBase = 128;
const widthMax = 7;
/**
 * The number that is added to a job's retry option (at least -1) in the packed encoding, so that 0 can stand for an
 * absent option.
 */
const optionBias = 2;
const tracking = { none: 0, registered: 1, unregistered: 2 };
/** The bit in the packed encoding of a job which says that it is due, but waits for its record key. */
const blockedFlag = 4;
/**
 * The factor by which a job's delivery count is multiplied in the packed encoding, so that it can share one field
 * with the flags in the lower bits.
 */
const deliveryFactor = 8;
/** The bit in the packed encoding of a job that stands for `keepsKeyPlace`. It lies above any delivery count. */
const keyPlaceFlag = 2 ** 18;

/**
 * The functions that compute each field of a job in the packed encoding, in their stored order. Each field is a safe
 * integer.
 */
const fields: readonly ((packed: PackedJob) => number)[] = [
  ({ job }) => job.dueMs,
  ({ job }) => job.keyHash,
  ({ job }) => job.priority,
  ({ job }) => job.expiresMs && job.expiresMs - job.dueMs,
  ({ job, isUnregistered }) =>
    (isUnregistered ? tracking.unregistered : Number(job.isTracked)) +
    (job.state === "blocked" ? blockedFlag : 0) +
    job.deliveryCount * deliveryFactor +
    (job.keepsKeyPlace ? keyPlaceFlag : 0),
  ({ rules }) => (rules?.attempts ?? -optionBias) + optionBias,
  ({ rules }) => (rules?.backoffMs ?? -optionBias) + optionBias,
  ({ rules }) => (rules?.backoffMsMax ?? -optionBias) + optionBias,
];

/**
 * Whether a waiting job may be packed: it was never delivered, does not expire before it is due, and no other job
 * depends on it.
 */
export function isPackable(job: Job, rules: JobRules | undefined): boolean {
  return !hasPlace(job) && isPackableRetry(job, rules);
}

/**
 * Whether a waiting job may be packed, as for `isPackable`, but even if it has been delivered or postponed. A job
 * whose lock has expired is excluded, because its worker may still acknowledge it.
 */
export function isPackableRetry(job: Job, rules: JobRules | undefined): boolean {
  if (job.excused > 0 || isReopened(job)) return false;
  if (job.dueMs < 0 || !Number.isSafeInteger(job.dueMs) || !Number.isSafeInteger(job.expiresMs)) return false;
  if (job.expiresMs > 0 && job.expiresMs <= job.dueMs) return false;
  return (rules?.deduplicationKey ?? rules?.origin ?? rules?.parent ?? rules?.children) === undefined;
}

/**
 * Packs the jobs of one block into a new buffer, which {@link PackedBlock} reads.
 * @param jobs at least one, in offset order. Each must be delayed or blocked, and pass `isPackableRetry`.
 */
export function packJobs(jobs: readonly PackedJob[]): Uint8Array {
  let rowsAt = fieldsAt;
  let rowBytes = 0;
  const columns = fields.map((field) => {
    const values = jobs.map(field);
    const base = Math.min(...values);
    let width = 0;
    for (let range = Math.max(...values) - base; range >= 1; range /= 256) width += 1;
    rowsAt += base === 0 ? 1 : 9;
    rowBytes += width;
    return { values, base, width, start: rowBytes - width };
  });
  const bytes = new Uint8Array(rowsAt + jobs.length * rowBytes);
  const view = new DataView(bytes.buffer);
  bytes[0] = packedVersion;
  for (const { job } of jobs) flip(bytes, job.offset);
  let at = fieldsAt;
  for (const { values, base, width, start } of columns) {
    bytes[at] = base === 0 ? width : width | hasBase;
    if (base !== 0) view.setFloat64(at + 1, base);
    at += base === 0 ? 1 : 9;
    for (let row = 0; width > 0 && row < values.length; row += 1) {
      for (let byte = width - 1, rest = values[row]! - base; byte >= 0; byte -= 1, rest = Math.floor(rest / 256))
        bytes[rowsAt + row * rowBytes + start + byte] = rest & 255;
    }
  }
  return bytes;
}

/** Whether the stored block that covers `offset` has a packed job there. */
export function hasPackedJob(bytes: Uint8Array, offset: number): boolean {
  const position = offset % blockOffsets;
  return bytes[0] === packedVersion && (bytes[bitmapAt + (position >> 3)]! & (1 << (position & 7))) !== 0;
}

function flip(bytes: Uint8Array, offset: number): void {
  const position = offset % blockOffsets;
  bytes[bitmapAt + (position >> 3)]! ^= 1 << (position & 7);
}

/** Reads the packed jobs of one block, one row per job. It never changes the bytes, so they can be shared. */
export class PackedBlock {
  /** The offsets of the block's packed jobs, ascending. A job's index here is its row number. */
  readonly offsets: number[] = [];
  /** The length of the block's packed jobs, in bytes. The block's other jobs follow, if it has any. */
  readonly byteLength: number;
  readonly #bytes: Uint8Array;
  readonly #columns: { readonly base: number; readonly width: number; readonly start: number }[] = [];
  #rowsAt = fieldsAt;
  #rowBytes = 0;

  /**
   * Parses the header of the packed jobs in one block.
   * @throws {RangeError} if the bytes are malformed.
   */
  constructor(block: number, bytes: Uint8Array) {
    this.#bytes = bytes;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    while (this.#columns.length < fields.length) {
      const flags = view.getUint8(this.#rowsAt);
      const width = flags & ~hasBase;
      const base = flags & hasBase ? view.getFloat64(this.#rowsAt + 1) : 0;
      if (width > widthMax || !Number.isSafeInteger(base)) throw new RangeError("a packed field is out of range");
      this.#columns.push({ base, width, start: this.#rowBytes });
      this.#rowsAt += flags & hasBase ? 9 : 1;
      this.#rowBytes += width;
    }
    for (let position = 0; position < blockOffsets; position += 1)
      if (hasPackedJob(bytes, position)) this.offsets.push(block * blockOffsets + position);
    this.byteLength = this.#rowsAt + this.offsets.length * this.#rowBytes;
    if (this.offsets.length === 0 || this.byteLength > bytes.length) throw new RangeError("it lacks packed jobs");
  }

  get firstUnpackMs(): number {
    let firstMs = Number.POSITIVE_INFINITY;
    for (let row = 0; row < this.offsets.length; row += 1) firstMs = Math.min(firstMs, this.unpackMs(row));
    return firstMs;
  }

  get blockedCount(): number {
    let count = 0;
    for (let row = 0; row < this.offsets.length; row += 1) if (this.isBlocked(row)) count += 1;
    return count;
  }

  /** Whether `hasPlace` is true for any of the jobs. */
  get hasPlaced(): boolean {
    const { base, width } = this.#columns[4]!;
    return base >= deliveryFactor || (width > 0 && this.offsets.some((_, row) => this.hasPlace(row)));
  }

  /**
   * The Unix time at which the job in this row must be unpacked: when a delayed job is due, or a blocked one expires.
   * Infinity if neither ever happens.
   */
  unpackMs(row: number): number {
    return this.#field(row, 0) + (this.isBlocked(row) ? this.#field(row, 3) || Number.POSITIVE_INFINITY : 0);
  }

  isBlocked(row: number): boolean {
    return this.#field(row, 4) % deliveryFactor >= blockedFlag;
  }

  deliveryCount(row: number): number {
    return Math.floor((this.#field(row, 4) % keyPlaceFlag) / deliveryFactor);
  }

  /** Whether the job in this row has been delivered, or is flagged with `keepsKeyPlace`. */
  hasPlace(row: number): boolean {
    return this.#field(row, 4) >= deliveryFactor;
  }

  keyHash(row: number): number {
    return this.#field(row, 1);
  }

  priority(row: number): number {
    return this.#field(row, 2);
  }

  job(row: number): PackedJob {
    const dueMs = this.#field(row, 0);
    const lifetimeMs = this.#field(row, 3);
    const tracked = this.#field(row, 4) % blockedFlag;
    const attempts = this.#option(row, 5);
    const backoffMs = this.#option(row, 6);
    const backoffMsMax = this.#option(row, 7);
    return {
      job: {
        offset: this.offsets[row]!,
        state: this.isBlocked(row) ? "blocked" : "delayed",
        deliveryCount: this.deliveryCount(row),
        excused: 0,
        dueMs,
        keyHash: this.keyHash(row),
        priority: this.priority(row),
        expiresMs: lifetimeMs && dueMs + lifetimeMs,
        isTracked: tracked !== tracking.none,
        keepsKeyPlace: this.#field(row, 4) >= keyPlaceFlag,
      },
      rules: (attempts ?? backoffMs ?? backoffMsMax) === undefined ? undefined : { attempts, backoffMs, backoffMsMax },
      isUnregistered: tracked === tracking.unregistered,
    };
  }

  jobs(): PackedJob[] {
    return this.offsets.map((_, row) => this.job(row));
  }

  /** Returns a new encoding of the block's packed jobs, without those in `rows`, which must ascend. */
  without(rows: readonly number[]): Uint8Array {
    const bytes = new Uint8Array(this.byteLength - rows.length * this.#rowBytes);
    let from = 0;
    for (const [skipped, row] of [...rows, this.offsets.length].entries()) {
      const end = this.#rowsAt + row * this.#rowBytes;
      if (end > from) bytes.set(this.#bytes.subarray(from, end), from - skipped * this.#rowBytes);
      from = end + this.#rowBytes;
    }
    for (const row of rows) flip(bytes, this.offsets[row]!);
    return bytes;
  }

  #option(row: number, field: number): number | undefined {
    const value = this.#field(row, field);
    return value === 0 ? undefined : value - optionBias;
  }

  #field(row: number, field: number): number {
    const { base, width, start } = this.#columns[field]!;
    const at = this.#rowsAt + row * this.#rowBytes + start;
    let value = 0;
    for (let byte = 0; byte < width; byte += 1) value = value * 256 + this.#bytes[at + byte]!;
    return base + value;
  }
}
