// Runs one admin call per item, a few at a time.

const parallelCallsMax = 16;

/**
 * Runs `work` for each item, a few at a time. Returns the results in the order of `items`, without the undefined
 * ones.
 */
export async function inParallel<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result | undefined>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += parallelCallsMax) {
    for (const result of await Promise.all(items.slice(at, at + parallelCallsMax).map(work)))
      if (result !== undefined) results.push(result);
  }
  return results;
}
