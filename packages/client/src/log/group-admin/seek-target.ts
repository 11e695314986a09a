// What a group can be moved to, and the validation of a caller's target.

import { ClusterError, type LogPlaceInput, resolveLogPlace, timestampOf } from "@varve/model";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { keyOf } from "../../connection/routing/partition-ranges.ts";

export interface SeekOffset extends TopicPartition {
  /** The offset of the next record to read. */
  readonly offset: number;
  readonly metadata?: string | undefined;
}

export type SeekTarget =
  | "earliest"
  | "latest"
  /** Moves the group to this offset in every partition. */
  | { readonly offset: number }
  /**
   * Moves the group to the first record at or after this time, in Unix milliseconds, or to the partition's end if
   * there is none.
   */
  | { readonly timestamp: number }
  /** Moves the group back to where it stood at this time, such as "-40m", so that it repeats what it has handled since. */
  | { readonly handledAt: LogPlaceInput }
  /** Restores the offsets that the group's last seek has replaced. */
  | { readonly undo: true }
  /** Moves each of the group's committed offsets by this many; a negative number goes back. */
  | { readonly shift: number }
  /** Copies the committed offsets of the consumer group with this id. */
  | { readonly group: string }
  | { readonly offsets: readonly SeekOffset[] };

export function isTarget<Key extends string>(
  to: SeekTarget,
  key: Key,
): to is Extract<SeekTarget, Record<Key, unknown>> {
  return typeof to === "object" && key in to;
}

/**
 * Checks that a seek target is well formed.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function validateSeekTarget(to: SeekTarget): void {
  if (to === "earliest" || to === "latest") return;
  if (typeof to !== "object" || to === null || Object.keys(to).length !== 1) throw unknownTarget();
  if ("offset" in to) validateOffset("the offset", to.offset);
  else if ("timestamp" in to) validateInteger("the timestamp", to.timestamp);
  else if ("handledAt" in to || ("undo" in to && to.undo === true)) return;
  else if ("shift" in to) validateInteger("the shift", to.shift);
  else if ("offsets" in to && Array.isArray(to.offsets)) validateOffsets(to.offsets);
  else if (!("group" in to && typeof to.group === "string")) throw unknownTarget();
}

/** Returns the time of a `{ handledAt }` target in Unix milliseconds. @throws {ClusterError} INVALID_CONFIG */
export function handledAtMs(handledAt: LogPlaceInput, nowMs: number): number {
  const timeMs = timestampOf(resolveLogPlace(handledAt, nowMs));
  if (typeof timeMs !== "number" || !(timeMs >= 0))
    throw new ClusterError("INVALID_CONFIG", 'handledAt is a time, such as "-40m" or { timestamp }');
  if (timeMs > nowMs) throw futureTime();
  return timeMs;
}

export function futureTime(): ClusterError {
  return new ClusterError("INVALID_CONFIG", "the time is in the future; check its date and zone");
}

function unknownTarget(): ClusterError {
  const targets =
    '"earliest", "latest", { offset }, { timestamp }, { agoMs }, text such as "-2h", { handledAt }, { undo: true }, { shift }, { group } or { offsets }';
  return new ClusterError("INVALID_CONFIG", `a seek target is one of ${targets}`);
}

function validateOffsets(offsets: readonly SeekOffset[]): void {
  const seen = new Set<string>();
  for (const entry of offsets) {
    const key = keyOf(entry);
    validateOffset(`the offset of ${key}`, entry.offset);
    if (seen.has(key)) throw new ClusterError("INVALID_CONFIG", `${key} is listed twice`);
    seen.add(key);
  }
}

function validateOffset(name: string, value: number): void {
  validateInteger(name, value);
  if (value < 0) throw new ClusterError("INVALID_CONFIG", `${name} cannot be negative: ${value}`);
}

function validateInteger(name: string, value: number): void {
  if (!Number.isSafeInteger(value))
    throw new ClusterError("INVALID_CONFIG", `${name} must be an integer, not the ${typeof value} ${value}`);
}
