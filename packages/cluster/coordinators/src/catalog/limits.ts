// The bounds of a catalog shard. Those that callers must know are `catalogLimits`.

export const tablesMax = 64;
/** The most that a table may declare. */
export const tableEntriesMax = 4_000_000;
export const tableBytesMax = 4_000_000_000;
/** A page or a batch of updates ends once it has this much. */
export const responseBytesTarget = 1_048_576;
/** The recent writes that a watched table keeps. A watcher that is further behind takes a new snapshot. */
export const historyBytesMax = 4_194_304;
/** A watcher polls every few seconds, so only one that was cut off needs an older write. It takes a new snapshot. */
export const historyMsMax = 120_000;
/** Counted for each update and each write in the history, so that tiny ones are bounded too. */
export const updateOverheadBytes = 128;
/** A table's writes are rejected while this much of them is uncommitted, which leaves capacity for the others. */
export const tableUncommittedBytesMax = 2_097_152;
/** One step of expiry or fencing changes this much of a table. */
export const sweepEntriesMax = 200;
export const sweepBytesTarget = 262_144;
