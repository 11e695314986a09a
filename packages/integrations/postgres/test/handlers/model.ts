// The plain model of a transaction: from what a handler was told, it says which rows must exist.

/** The whole transaction of one call, or a nested one. */
export interface Block {
  readonly parent: Block | undefined;
  hasFailed: boolean;
}

export interface Write {
  readonly block: Block;
  /**
   * An `unknown` write may commit with its call, but never without it. One that succeeds after a nested transaction
   * around it has failed has either preceded the rollback, or gone to the enclosing transaction.
   */
  outcome: "pending" | "rejected" | "acknowledged" | "unknown";
}

/** One call of a handler. Its first write comes before all steps, and so shows whether the call has committed. */
export interface Call {
  readonly records: readonly number[];
  readonly root: Block;
  readonly writes: Write[];
}

export interface Row {
  readonly call: number;
  readonly write: number;
  /** The id of the top-level transaction that inserted the row. */
  readonly xid: string;
}

export function isRolledBack(block: Block | undefined): boolean {
  return block !== undefined && (block.hasFailed || isRolledBack(block.parent));
}

/**
 * Compares the rows of one handler with the model.
 * @param applied the records that Varve claims to have applied.
 * @returns the first difference.
 */
export function findDifference(
  calls: readonly Call[],
  applied: readonly number[],
  rows: readonly Row[],
): string | undefined {
  const committed: number[] = [];
  for (const [at, { records, root, writes }] of calls.entries()) {
    const own = rows.filter(({ call }) => call === at);
    const first = own.find(({ write }) => write === 0);
    if (root.hasFailed || first === undefined) {
      if (own.length > 0) return `rows outlive a rollback: writes ${own.map(({ write }) => write)} of call ${at}`;
      continue;
    }
    committed.push(...records);
    if (own.some(({ xid }) => xid !== first.xid)) return `call ${at} has written in several transactions`;
    for (const [index, { block, outcome }] of writes.entries()) {
      const count = own.filter(({ write }) => write === index).length;
      const expected = outcome === "acknowledged" && !isRolledBack(block) ? 1 : 0;
      if (count === expected || (outcome === "unknown" && count === 1)) continue;
      const what = expected === 1 ? "acknowledged" : outcome === "acknowledged" ? "rolled back" : outcome;
      return `write ${index} of call ${at} was ${what}, and has ${count} rows`;
    }
  }
  if (committed.join() === applied.join()) return undefined;
  return `records [${applied}] count as applied, but the rows are those of [${committed}]`;
}
