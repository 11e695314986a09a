// A set of offsets as sorted ranges, with a text form that fits the metadata of a committed offset.

import { countWhile, getOrInsert } from "@varve/model";

/** The offsets from `from` up to, but not including, `to`. */
type Range = readonly [from: number, to: number];

const prefix = "settled:";
const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const digitBits = 6;

/**
 * A growing set of offsets, stored as ranges. The ranges stay sorted and never touch, because lookups
 * use binary search and the text form cannot express an empty gap.
 */
export class OffsetSet {
  /** The set's offset ranges in ascending order, with a gap between any two. */
  readonly #ranges: Range[] = [];

  /**
   * Rebuilds a set of offsets: all below `floor`, plus those in `text`, which `encode` has produced.
   * Text in any other format is ignored.
   */
  static decode(floor: number, text: string): OffsetSet {
    const set = new OffsetSet();
    set.add(0, floor);
    if (!text.startsWith(prefix)) return set;
    const bits = Array.from(text.slice(prefix.length), (digit) =>
      Math.max(0, digits.indexOf(digit)).toString(2).padStart(digitBits, "0"),
    ).join("");
    let offset = floor;
    for (let at = 0, isGap = true; bits.includes("1", at); isGap = !isGap) {
      const first = bits.indexOf("1", at);
      at = 2 * first - at + 1;
      const length = Number.parseInt(bits.slice(first, at), 2);
      if (!isGap) set.add(offset, offset + length);
      offset += length;
    }
    return set;
  }

  /** Rebuilds a set from the result of `toString`. */
  static parse(text: string): OffsetSet {
    return OffsetSet.decode(Number.parseInt(text, 10) || 0, text.slice(text.indexOf(" ") + 1));
  }

  /** The whole set as text, which is empty for an empty set. */
  toString(): string {
    return this.#ranges.length === 0 ? "" : `${this.floor} ${this.encode()}`;
  }

  /** The lowest offset that is not in the set. */
  get floor(): number {
    return this.nextAbsent(0);
  }

  get ranges(): readonly Range[] {
    return this.#ranges;
  }

  /** The offset after the highest one in the set. */
  get end(): number {
    return this.#ranges.at(-1)?.[1] ?? 0;
  }

  get size(): number {
    return this.end - this.countAbsent(0, this.end);
  }

  /** Returns the union with another set. */
  with(other: OffsetSet): OffsetSet {
    const union = new OffsetSet();
    for (const [from, to] of [...this.#ranges, ...other.#ranges].sort(([one], [two]) => one - two)) union.add(from, to);
    return union;
  }

  /** Returns the offsets that another set lacks. */
  without(other: OffsetSet): OffsetSet {
    const rest = new OffsetSet();
    for (const [from, to] of this.#ranges) {
      for (let start = other.nextAbsent(from); start < to;) {
        const end = Math.min(to, other.#ranges[other.#firstEndingAfter(start)]?.[0] ?? to);
        rest.add(start, end);
        start = other.nextAbsent(end);
      }
    }
    return rest;
  }

  add(from: number, to: number): void {
    if (from >= to) return;
    const first = this.#firstEndingAfter(from - 1);
    let end = first;
    while (end < this.#ranges.length && this.#ranges[end]![0] <= to) end += 1;
    const merged: Range =
      end === first ? [from, to] : [Math.min(from, this.#ranges[first]![0]), Math.max(to, this.#ranges[end - 1]![1])];
    this.#ranges.splice(first, end - first, merged);
  }

  has(offset: number): boolean {
    return this.nextAbsent(offset) > offset;
  }

  /** The lowest offset from `offset` on that is not in the set. */
  nextAbsent(offset: number): number {
    const range = this.#ranges[this.#firstEndingAfter(offset)];
    return range !== undefined && range[0] <= offset ? range[1] : offset;
  }

  /** The lowest offset from `offset` on that is in the set, or Infinity. */
  nextPresent(offset: number): number {
    return Math.max(offset, this.#ranges[this.#firstEndingAfter(offset)]?.[0] ?? Number.POSITIVE_INFINITY);
  }

  /** How many offsets from `from` to below `to` are not in the set. */
  countAbsent(from: number, to: number): number {
    let absent = Math.max(0, to - from);
    for (let at = this.#firstEndingAfter(from); absent > 0 && (this.#ranges[at]?.[0] ?? to) < to; at += 1)
      absent -= Math.min(to, this.#ranges[at]![1]) - Math.max(from, this.#ranges[at]![0]);
    return absent;
  }

  /**
   * Encodes the part of the set above `floor` as text for an offset commit's metadata: the lengths of
   * its gaps and ranges, in Elias gamma code, as base64url digits.
   */
  encode(): string {
    const gamma = (length: number) => "0".repeat(length.toString(2).length - 1) + length.toString(2);
    let offset = this.floor;
    let bits = "";
    for (const [from, to] of this.#ranges) {
      if (from < offset) continue;
      bits += gamma(from - offset) + gamma(to - from);
      offset = to;
    }
    let text = bits && prefix;
    for (let at = 0; at < bits.length; at += digitBits)
      text += digits[Number.parseInt(bits.slice(at, at + digitBits).padEnd(digitBits, "0"), 2)];
    return text;
  }

  #firstEndingAfter(offset: number): number {
    return countWhile(this.#ranges, (range) => range[1] <= offset);
  }
}

export function offsetsByPartition(
  letters: readonly { readonly partition: number; readonly offset: number }[],
): ReadonlyMap<number, OffsetSet> {
  const sets = new Map<number, OffsetSet>();
  for (const { partition, offset } of letters.toSorted((one, other) => one.offset - other.offset))
    getOrInsert(sets, partition, () => new OffsetSet()).add(offset, offset + 1);
  return sets;
}
