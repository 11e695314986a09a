// Decides which undelivered SNS messages are dropped when there are too many, so that one subscriber cannot use up
// the limit for the others.

export interface UndeliveredCopies {
  /** The user who owns the subscription. */
  readonly owner: string;
  readonly copies: number;
}

/**
 * Divides the limit on undelivered SNS messages among the subscriptions. The users with the most give way first,
 * starting with their largest backlogs.
 * @returns how many messages each backlog keeps.
 */
export function backlogShares(backlogs: readonly UndeliveredCopies[], copiesMax: number): number[] {
  const sizesByOwner = new Map<string, number[]>();
  for (const { owner, copies } of backlogs) {
    if (!sizesByOwner.has(owner)) sizesByOwner.set(owner, []);
    sizesByOwner.get(owner)!.push(copies);
  }
  const totals = [...sizesByOwner.values()].map((sizes) => sizes.reduce((sum, size) => sum + size));
  const ownerMax = fairLimit(totals, copiesMax);
  const limits = new Map([...sizesByOwner].map(([owner, sizes]) => [owner, fairLimit(sizes, ownerMax)]));
  return backlogs.map(({ owner, copies }) => Math.min(copies, limits.get(owner)!));
}

/** The highest limit on each size that keeps their sum within `total`. Infinity if they fit as they are. */
function fairLimit(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [at, size] of sizes.toSorted((one, other) => one - other).entries()) {
    const share = Math.floor(left / (sizes.length - at));
    if (size > share) return share;
    left -= size;
  }
  return Number.POSITIVE_INFINITY;
}
