// What a consumer is told: what to read, from where to where, and what to do when that cannot be done.

import { ClusterError, type Offset, toOffset } from "@varve/model";
import { describeValue } from "../describe-value.ts";
import type { DamagedRecordsError } from "../errors.ts";
import type { TopicPartition } from "../leader-calls.ts";
import type { Place } from "./locator.ts";

/** A partition to be read, and where from when it is not where the others begin. */
export interface Assignment extends TopicPartition {
  readonly from?: Place | undefined;
}

/** Where reading ends: never, at what is committed when it begins, or before an offset or a time. */
export type Until = "never" | "end" | { readonly offset: Offset | number } | { readonly timestamp: number };

/** Defaults and bounds of the numbers are in `consumerBounds`. */
export interface ConsumerOptions {
  /** Default "latest": what is written from now on. */
  readonly from?: Place | undefined;
  /** Default "never". */
  readonly until?: Until | undefined;
  /** Of each named topic; all, and those that are added later, when they are not given. */
  readonly partitions?: readonly number[] | undefined;
  /** Ends the consumer at once: whoever waits gets its reason. */
  readonly signal?: AbortSignal | undefined;
  /** The log does not hold what is to be read next, or was deleted and created again. Default "throw". */
  readonly onOutOfRange?: "throw" | "earliest" | "latest" | undefined;
  /** Records that cannot be read. Default "throw"; a function is told, and chooses. */
  readonly onDamaged?: "throw" | "skip" | ((error: DamagedRecordsError) => "throw" | "skip") | undefined;
  readonly maxWaitMs?: number | undefined;
  readonly minBytes?: number | undefined;
  readonly maxBytes?: number | undefined;
  readonly partitionMaxBytes?: number | undefined;
  /** What one broker may send ahead of what was consumed. */
  readonly prefetchBytes?: number | undefined;
}

/** @throws as `checkPlace`. */
export function checkPlaces(what: readonly string[] | readonly Assignment[], { from = "latest", until = "never" }: ConsumerOptions): void {
  checkPlace("from", from);
  checkPlace("until", until, ["never", "end"]);
  for (const item of what) if (typeof item !== "string" && item.from !== undefined) checkPlace("from", item.from);
}

/**
 * @param name what the place is for.
 * @throws {ClusterError} INVALID_CONFIG when it is no place. @throws {RangeError} when it is an offset that cannot be.
 */
export function checkPlace(name: string, place: Place | Until, words: readonly string[] = ["earliest", "latest"]): void {
  if (words.includes(place as string)) return;
  const isObject = typeof place === "object" && place !== null;
  if (isObject && "offset" in place) {
    if (typeof place.offset !== "number")
      throw new RangeError(`${name}: the offset is ${describeValue(place.offset)}; it must be a number`);
    toOffset(place.offset);
  } else if (!isObject || !Number.isSafeInteger(place.timestamp)) {
    const given = isObject && "timestamp" in place ? `{ timestamp: ${describeValue(place.timestamp)} }` : describeValue(place);
    const places = `${words.map((word) => `"${word}"`).join(", ")}, { offset } or { timestamp } in milliseconds`;
    throw new ClusterError("INVALID_CONFIG", `${name} is ${given}; it is ${places}`);
  }
}
