// Splits large admin requests, because a broker rejects one with more than 1,000 items.

/**
 * Splits the items into chunks of up to `perCall`, makes one call per chunk in sequence, and returns the outcomes
 * in input order. If a call throws, the earlier ones have still taken effect.
 */
export async function inChunks<T, R>(
  items: readonly T[],
  perCall: number,
  call: (chunk: readonly T[]) => Promise<readonly R[]>,
): Promise<readonly R[]> {
  const outcomes: R[] = [];
  for (let at = 0; at < items.length; at += perCall) outcomes.push(...(await call(items.slice(at, at + perCall))));
  return outcomes;
}

export const partitionsPerCall = 500;
