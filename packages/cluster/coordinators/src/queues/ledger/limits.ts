// Bounds on what a shard keeps for jobs with ids.

export const ledgerLimits = {
  /** Memory for entries. Above it, leaders read no more records with ids. */
  entryBytesMax: 268_435_456,
  /** Memory that a queue may use even in a full shard. */
  guaranteedBytes: 65_536,
  /** Memory for results, causes and progress. Above it, the oldest are deleted early. */
  noteBytesMax: 134_217_728,
} as const;

/** How far a record's timestamp may be from the time of its append, and still count as the time of its send. */
export const sendTimeSlackMs = 120_000;
/** An ending can be looked up for at least this long, or for the window or the result retention if that is longer. */
export const endingKeptMsMin = 120_000;
/** The same in a shard that is nearly full, whatever the settings. */
export const endingKeptMsWhenFull = 10_000;
/** How long the endings and results of a flow outlast its dead-lettered root, which may still be redriven. */
export const failedFlowKeptMs = 1_209_600_000;
/** Runs of one id that new records are compared with. */
export const runsPerIdMax = 64;
/** Changes in one state write, and the ledger blocks that they may touch. */
export const jobChangesPerWriteMax = 5_000;
export const ledgerBlocksPerStepMax = 256;
