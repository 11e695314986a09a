// Arithmetic on producer sequence numbers, which wrap from 2^31 - 1 to 0.

const sequences = 2 ** 31;

/** Returns the producer sequence `by` records later, wrapping at 2^31. Both arguments are 0 to 2^31 - 1. */
export function sequencePlus(sequence: number, by: number): number {
  return (sequence + by) % sequences;
}

/** Returns the producer sequence `by` records earlier, wrapping at 2^31. Both arguments are 0 to 2^31 - 1. */
export function sequenceMinus(sequence: number, by: number): number {
  return (sequence - by + sequences) % sequences;
}
