// The bounds of a catalog shard. Those that callers must know are `catalogLimits`.

export const tablesMax = 64;
/** The highest limit on entries that a catalog table may declare. */
export const tableEntriesMax = 4_000_000;
export const tableBytesMax = 4_000_000_000;
/** A page of catalog entries, or a batch of updates, ends once it has this many bytes. */
export const responseBytesTarget = 1_048_576;
/**
 * The most bytes of recent writes that a watched table keeps. A watcher that is further behind takes a new
 * snapshot.
 */
export const historyBytesMax = 4_194_304;
/**
 * How long a watched catalog table keeps a recent write for its watchers. A watcher polls every few seconds, so
 * only a disconnected one needs an older write. It then takes a new snapshot.
 */
export const historyMsMax = 120_000;
/** The overhead that each update and each write in a table's history counts for, so that tiny ones are bounded too. */
export const updateOverheadBytes = 128;
/**
 * The most uncommitted bytes of one catalog table. Its further writes are rejected, which leaves capacity for the
 * other tables.
 */
export const tableUncommittedBytesMax = 2_097_152;
/** The most entries of a table that one step of removing expired or orphaned entries changes. */
export const sweepEntriesMax = 200;
export const sweepBytesTarget = 262_144;
