// The ledger is the coordinator's store of job ids, outcomes and results. This file has its entries, one per
// tracked job, and the blocks that hold them in memory and on disk. Layout: docs/formats/queue-state.md.

import type { JobEnding, JobIdHash } from "@varve/api";
import { ClusterError } from "@varve/model";
import { storedEndings as endings } from "../partition/job-history.ts";

export interface Entry extends JobIdHash {
  readonly offset: number;
  /**
   * The Unix time at which the job was sent. A job that was dropped as a duplicate stores the original
   * job's time instead, by which a lookup finds that original among the jobs with the same id.
   */
  readonly sentMs: number;
  readonly ending: JobEnding | undefined;
  /** The Unix time at which the job ended, or 0 while it is unfinished. */
  readonly endedMs: number;
  readonly deliveryCount: number;
  readonly keepsResult: boolean;
  /** Whether the job's handler returned a result. The result itself may have been deleted since. */
  readonly hasResult: boolean;
  readonly isRedriven: boolean;
  readonly isUndeliverable: boolean;
  /** Whether this job is a duplicate whose original was still unfinished when the duplicate was read. */
  readonly followsUnfinished: boolean;
  /**
   * Whether the job was sent without a job id. The fields for the id's hash (`high`, `middle` and `low`)
   * are then reused, mainly for links to related jobs such as its replacement; see entry-links.ts.
   */
  readonly isAnonymous: boolean;
  readonly isInFlow: boolean;
}

export const ledgerBlockOffsets = 128;
export const entryBytes = 29;

const field = { slot: 0, flags: 1, ending: 2, deliveryCount: 3, high: 5, middle: 9, low: 13, sent: 17, ended: 23 };
const flag = {
  keepsResult: 1,
  hasResult: 2,
  isRedriven: 4,
  isUndeliverable: 8,
  followsUnfinished: 16,
  isAnonymous: 32,
  isInFlow: 64,
};

export function ledgerBlockOf(offset: number): number {
  return Math.floor(offset / ledgerBlockOffsets);
}

/**
 * Whether this job makes later records with the same job id count as duplicates. A job that ended without
 * ever running does not, so that it can be sent again.
 */
export function holdsId({ ending, deliveryCount, isUndeliverable, isAnonymous }: Entry): boolean {
  if (isAnonymous) return false;
  if (ending === undefined) return !isUndeliverable;
  return ending === "accepted" || ((ending === "deadLettered" || ending === "dropped") && deliveryCount > 0);
}

/**
 * Checks that `bytes` is a well-formed stored block of job ids and outcomes, and returns it.
 * @throws {ClusterError} INVALID_RECORD
 */
export function checkBlock(bytes: Uint8Array): Uint8Array {
  let isValid = bytes.length > 0 && bytes.length % entryBytes === 0;
  for (let at = 0, lastSlot = -1; isValid && at < bytes.length; lastSlot = bytes[at]!, at += entryBytes)
    isValid = bytes[at]! > lastSlot && bytes[at]! < ledgerBlockOffsets && bytes[at + field.ending]! < endings.length;
  if (isValid) return bytes;
  throw new ClusterError("INVALID_RECORD", "a block of job ids is malformed; was it written by a newer release?");
}

/**
 * Finds a job in an encoded block of job ids and outcomes.
 * @param slot the job's offset minus the block's first offset.
 * @returns the byte position of the job's data, or -1.
 */
export function findSlot(bytes: Uint8Array, slot: number): number {
  let [low, high] = [0, Math.min(slot, bytes.length / entryBytes - 1)];
  while (low <= high) {
    // Most blocks have no gaps, so the first guess is the highest place.
    const middle = high === slot ? high : (low + high) >> 1;
    const found = bytes[middle * entryBytes]!;
    if (found === slot) return middle * entryBytes;
    if (found < slot) low = middle + 1;
    else high = middle - 1;
  }
  return -1;
}

export function isSameEntry(one: Uint8Array, oneAt: number, other: Uint8Array, otherAt: number): boolean {
  for (let at = 0; at < entryBytes; at += 1) if (one[oneAt + at] !== other[otherAt + at]) return false;
  return true;
}

export function readEntry(bytes: Uint8Array, at: number, blockIndex: number): Entry {
  const flags = bytes[at + field.flags]!;
  return {
    offset: blockIndex * ledgerBlockOffsets + bytes[at + field.slot]!,
    high: read(bytes, at + field.high, 4) | 0,
    middle: read(bytes, at + field.middle, 4) | 0,
    low: read(bytes, at + field.low, 4) | 0,
    sentMs: read(bytes, at + field.sent, 6),
    ending: endings[bytes[at + field.ending]!],
    endedMs: read(bytes, at + field.ended, 6),
    deliveryCount: read(bytes, at + field.deliveryCount, 2),
    keepsResult: (flags & flag.keepsResult) !== 0,
    hasResult: (flags & flag.hasResult) !== 0,
    isRedriven: (flags & flag.isRedriven) !== 0,
    isUndeliverable: (flags & flag.isUndeliverable) !== 0,
    followsUnfinished: (flags & flag.followsUnfinished) !== 0,
    isAnonymous: (flags & flag.isAnonymous) !== 0,
    isInFlow: (flags & flag.isInFlow) !== 0,
  };
}

export function readEntries(bytes: Uint8Array, blockIndex: number): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length; at += entryBytes) entries.push(readEntry(bytes, at, blockIndex));
  return entries;
}

/**
 * Returns a copy of an encoded block of job ids and outcomes, with some jobs added, replaced or deleted.
 * The copy may be empty.
 * @param changes the new entries by their offset within the block; undefined deletes an entry.
 */
export function withChanges(bytes: Uint8Array, changes: ReadonlyMap<number, Entry | undefined>): Uint8Array {
  let length = bytes.length;
  for (const [slot, entry] of changes) length += entryBytes * (Number(!!entry) - Number(findSlot(bytes, slot) >= 0));
  const result = new Uint8Array(length);
  let [from, to] = [0, 0];
  for (const slot of [...changes.keys()].sort((one, other) => one - other)) {
    const start = from;
    while (from < bytes.length && bytes[from]! < slot) from += entryBytes;
    if (from > start) result.set(bytes.subarray(start, from), to);
    to += from - start;
    if (bytes[from] === slot) from += entryBytes;
    const entry = changes.get(slot);
    if (entry === undefined) continue;
    writeEntry(result, to, entry);
    to += entryBytes;
  }
  result.set(bytes.subarray(from), to);
  return result;
}

function writeEntry(bytes: Uint8Array, at: number, entry: Entry): void {
  bytes[at + field.slot] = entry.offset % ledgerBlockOffsets;
  bytes[at + field.flags] =
    (entry.keepsResult ? flag.keepsResult : 0) |
    (entry.hasResult ? flag.hasResult : 0) |
    (entry.isRedriven ? flag.isRedriven : 0) |
    (entry.isUndeliverable ? flag.isUndeliverable : 0) |
    (entry.followsUnfinished ? flag.followsUnfinished : 0) |
    (entry.isAnonymous ? flag.isAnonymous : 0) |
    (entry.isInFlow ? flag.isInFlow : 0);
  bytes[at + field.ending] = endings.indexOf(entry.ending);
  write(bytes, at + field.deliveryCount, 2, Math.min(entry.deliveryCount, 0xffff));
  write(bytes, at + field.high, 4, entry.high >>> 0);
  write(bytes, at + field.middle, 4, entry.middle >>> 0);
  write(bytes, at + field.low, 4, entry.low >>> 0);
  write(bytes, at + field.sent, 6, entry.sentMs);
  write(bytes, at + field.ended, 6, entry.endedMs);
}

/** Reads a big-endian unsigned integer of `length` bytes. */
function read(bytes: Uint8Array, start: number, length: number): number {
  let value = 0;
  for (let at = start; at < start + length; at += 1) value = value * 256 + bytes[at]!;
  return value;
}

function write(bytes: Uint8Array, start: number, length: number, value: number): void {
  for (let at = start + length - 1, rest = value; at >= start; at -= 1, rest = Math.floor(rest / 256))
    bytes[at] = rest & 0xff;
}
