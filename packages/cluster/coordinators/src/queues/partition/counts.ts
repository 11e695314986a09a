// Counts per key, in a map that holds no zeros.

export function addCount(counts: Map<number, number>, keyHash: number, change: number): void {
  const sum = (counts.get(keyHash) ?? 0) + change;
  if (sum === 0) counts.delete(keyHash);
  else counts.set(keyHash, sum);
}
