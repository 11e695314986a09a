// Range bounds that give each partition its own offset, as replay, the command line and the gateways take them.

import { type LogPlace, parseLogPlace } from "./position.ts";

/** A bound with an offset for each partition. A range with such a bound reads only the listed partitions. */
export interface PartitionOffsets {
  readonly offsets: Readonly<Record<number, number>>;
}

export type RangeBound = LogPlace | PartitionOffsets;

export function isPartitionOffsets(bound: unknown): bound is PartitionOffsets {
  return typeof bound === "object" && bound !== null && "offsets" in bound;
}

/** Like `parseLogPlace`, but also takes partitions with their offsets, as in `0:17,2:40` or `3:@30`. */
export function parseRangeBound(
  name: string,
  text: string,
  nowMs: number,
): { readonly place: RangeBound } | { readonly problem: string } {
  if (!/^\s*\d+:/.test(text)) return parseLogPlace(name, text, nowMs);
  const offsets: Record<number, number> = {};
  for (const pair of text.split(",")) {
    // A leading zero more likely belongs to a time of day.
    const [, partition, offset] = (/^(0|[1-9]\d{0,8}):@?(0|[1-9]\d{0,14})$/.exec(pair.trim()) ?? []).map(Number);
    if (partition === undefined) {
      const given = JSON.stringify(pair.slice(0, 100));
      const forms = "partition:offset pairs as in 3:@30 or 0:17,2:40";
      return { problem: `${name} lists ${forms}, not ${given}; a time needs its date, as in 2026-05-01 03:30` };
    }
    if (partition in offsets) return { problem: `${name} lists partition ${partition} twice` };
    offsets[partition] = offset!;
  }
  return { place: { offsets } };
}

/**
 * Returns the partitions that a range reads: the chosen ones, else those that a bound lists, else undefined for all.
 * @param bounds by the name that a problem gives them.
 */
export function partitionsOfRange(
  chosen: readonly number[] | undefined,
  bounds: Readonly<Record<string, unknown>>,
): { readonly partitions: readonly number[] | undefined } | { readonly problem: string } {
  const listed = Object.values(bounds).filter(isPartitionOffsets);
  if (listed.length === 0) return { partitions: chosen };
  const partitions = chosen ?? [...new Set(listed.flatMap(({ offsets }) => Object.keys(offsets).map(Number)))];
  for (const [name, bound] of Object.entries(bounds)) {
    const unlisted = isPartitionOffsets(bound) ? partitions.find((each) => !(each in bound.offsets)) : undefined;
    if (unlisted !== undefined) return { problem: `${name} has no offset for partition ${unlisted}` };
  }
  return { partitions };
}

/** Returns what a bound stands for in one of the partitions of its range. */
export function boundIn<Other>(
  bound: Other | PartitionOffsets,
  partition: number,
): Other | { readonly offset: number } {
  return isPartitionOffsets(bound) ? { offset: bound.offsets[partition]! } : bound;
}
