// The positions in one entry of an offset history: their packed form, and how two entries merge.
// See docs/formats/consumer-offsets.md.

import type { HistoryPosition } from "@varve/api";
import { type PartitionId, partitionKey, type TopicId } from "@varve/model";

export interface Position extends PartitionId, Omit<HistoryPosition, "from"> {
  /** Undefined stands for the previous entry's offset, as it is unless entries were merged. */
  readonly from: number | undefined;
}

/** The highest offset that is packed exactly. No log gets there, but a client may commit any number. */
export const packedOffsetMax: number = 2 ** 49;
const topicIdLength = 22;
/** A character holds one digit of a number, plus `radix` if another follows. */
const radix = 64;

/**
 * Packs positions into a string of ASCII, which takes far less heap than a typed array. Steady progress takes two
 * to five characters per partition.
 */
export function pack(positions: readonly Position[]): string {
  const parts: string[] = [];
  const write = (value: number) => {
    let rest = value < 0 ? -2 * value - 1 : 2 * value;
    for (; rest >= radix; rest = Math.floor(rest / radix)) parts.push(String.fromCharCode(radix + (rest % radix)));
    parts.push(String.fromCharCode(rest));
  };
  for (const [topicId, rows] of Map.groupBy(positions, (position) => position.topicId)) {
    parts.push(topicId);
    write(rows.length);
    let last = { partition: -1, offset: 0 };
    for (const row of rows) {
      const { partition, offset, before, from, until } = row;
      const gap = partition - last.partition - 1;
      const isPlain = gap === 0 && before === offset && from === undefined && until === offset;
      write(2 * (offset - last.offset) + (isPlain ? 0 : 1));
      if (!isPlain) for (const value of [gap, before - offset, from ?? -1, until - offset]) write(value);
      last = row;
    }
  }
  return parts.join("");
}

export function unpack(packed: string): Position[] {
  const positions: Position[] = [];
  let at = 0;
  const read = () => {
    let value = 0;
    for (let scale = 1, code = radix; code >= radix; scale *= radix) {
      code = packed.charCodeAt(at++);
      value += (code % radix) * scale;
    }
    return value % 2 === 1 ? -(value + 1) / 2 : value / 2;
  };
  while (at < packed.length) {
    const topicId = packed.slice(at, at + topicIdLength) as TopicId;
    at += topicIdLength;
    for (let left = read(), partition = -1, offset = 0; left > 0 && at < packed.length; left--) {
      const head = read();
      const [gap, before, from, until] = head % 2 === 0 ? [0, 0, -1, 0] : [read(), read(), read(), read()];
      partition += gap + 1;
      offset += Math.floor(head / 2);
      const range = { from: from < 0 ? undefined : from, until: offset + until };
      positions.push({ topicId, partition, offset, before: offset + before, ...range });
    }
  }
  return positions;
}

/** Returns the function that tells where the group continued after an entry. Without an offset, that is the start. */
export function startsAfter(positions: readonly Position[]): (id: PartitionId) => number {
  const offsets = new Map(positions.map((position) => [partitionKey(position), position.offset]));
  return (id) => Math.max(0, offsets.get(partitionKey(id)) ?? 0);
}

/** Widens the ranges of `next`, so that they also cover those of the entry between it and `previous`. */
export function merge(
  previous: readonly Position[],
  dropped: readonly Position[],
  next: readonly Position[],
): Position[] {
  const [droppedStart, nextStart] = [startsAfter(previous), startsAfter(dropped)];
  const earlier = new Map(dropped.map((position) => [partitionKey(position), position]));
  const later = new Set(next.map(partitionKey));
  const deleted = dropped
    .filter((position) => !later.has(partitionKey(position)) && position.offset < 0)
    .map((position) => ({ ...position, before: -1, until: 0 }));
  return [...next, ...deleted].map((position) => {
    const start = droppedStart(position);
    const first = earlier.get(partitionKey(position));
    const ranges = [
      { from: first?.from ?? start, until: first?.until ?? 0 },
      { from: position.from ?? nextStart(position), until: position.until },
    ].filter(({ from, until }) => from < until);
    if (ranges.length === 0) return { ...position, from: undefined, until: start };
    const from = Math.min(...ranges.map((range) => range.from));
    return {
      ...position,
      from: from === start ? undefined : from,
      until: Math.max(...ranges.map(({ until }) => until)),
    };
  });
}
