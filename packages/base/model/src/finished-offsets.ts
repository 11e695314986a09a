// Records that finished out of order, above the committed offset. They are stored in the commit's
// metadata so that the partition's next owner does not handle them again.
//
// Format: `finished:OFFSET:LEADER_EPOCH:HEX`. Bit b of hex digit d stands for OFFSET + 4d + b.

/**
 * How far above the committed offset `varve.run` can record which records have finished out of order. A bitmap of
 * this many offsets fits into the 4,096 bytes of a commit's metadata.
 */
export const finishedSpanMax = 16_000;

export interface FinishedOffsets {
  /** An exclusive upper bound on the offsets whose records have finished out of order. */
  readonly end: number;
  /**
   * The highest leader epoch among the records that have finished out of order. A fetched record with a higher
   * epoch means that they may have been truncated and replaced, so this set no longer applies.
   */
  readonly leaderEpoch: number;
  has(offset: number): boolean;
}

/**
 * Encodes which records above the committed offset have already finished, as metadata for the offset commit. The
 * partition's next owner then skips them. Returns the empty string if there are none.
 */
export function encodeFinished(committed: number, finished: FinishedOffsets): string {
  const end = Math.min(finished.end, committed + finishedSpanMax);
  const digits: number[] = [];
  for (let first = committed; first < end; first += 4) {
    let digit = 0;
    for (let bit = 0; bit < 4; bit += 1) if (finished.has(first + bit)) digit |= 1 << bit;
    digits.push(digit);
  }
  while (digits.at(-1) === 0) digits.pop();
  return digits.length === 0
    ? ""
    : `finished:${committed}:${finished.leaderEpoch}:${digits.map((digit) => digit.toString(16)).join("")}`;
}

/**
 * Reads from an offset commit's metadata which records above the committed offset have already finished. Undefined
 * for metadata in another format, and if the offset was moved since the metadata was written.
 */
export function decodeFinished(committed: number, metadata: string): FinishedOffsets | undefined {
  const [, base, leaderEpoch, digits] = /^finished:(\d+):(\d{1,10}):([0-9a-f]+)$/.exec(metadata) ?? [];
  if (digits === undefined || Number(base) !== committed) return undefined;
  return {
    end: committed + 4 * (digits.length - 1) + 32 - Math.clz32(Number.parseInt(digits.at(-1)!, 16)),
    leaderEpoch: Number(leaderEpoch),
    has(offset) {
      const at = offset - committed;
      return (Number.parseInt(digits[Math.floor(at / 4)] ?? "0", 16) & (1 << (at % 4))) !== 0;
    },
  };
}
