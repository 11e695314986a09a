// Records that finished out of order, above the committed offset. They are stored in the commit's
// metadata so that the partition's next owner does not handle them again.
//
// Format: `finished:OFFSET:LEADER_EPOCH:HEX`. Bit b of hex digit d stands for OFFSET + 4d + b.

/** The widest range of finished offsets that fits into the 4,096 bytes of a commit's metadata. */
export const finishedSpanMax = 16_000;

export interface FinishedOffsets {
  /** No offset from here on is finished. */
  readonly end: number;
  /** The highest leader epoch among the finished records. A record with a higher one has replaced them. */
  readonly leaderEpoch: number;
  has(offset: number): boolean;
}

/** Encodes the finished offsets above `committed` as commit metadata. Returns the empty string if there are none. */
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
 * Reads the finished offsets from commit metadata. Undefined for other metadata, and if the offset was moved since
 * it was written.
 */
export function decodeFinished(committed: number, metadata: string): FinishedOffsets | undefined {
  const [, base, leaderEpoch, digits] = /^finished:(\d+):(\d{1,10}):([0-9a-f]+)$/.exec(metadata) ?? [];
  if (digits === undefined || Number(base) !== committed) return undefined;
  return {
    end: committed + 4 * digits.length,
    leaderEpoch: Number(leaderEpoch),
    has(offset) {
      const at = offset - committed;
      return (Number.parseInt(digits[Math.floor(at / 4)] ?? "0", 16) & (1 << (at % 4))) !== 0;
    },
  };
}
