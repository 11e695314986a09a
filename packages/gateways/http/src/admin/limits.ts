// The limits of the routes for groups, queues and replay.
// docs/reference/limits.md lists those that a user can reach.

/** The most groups, queues or transactions in one page of a list. */
export const listRowsMax = 200;
/** How long a request for a list spends measuring lag or depth before it gives up on the remaining rows. */
export const listMeasureMs = 2_000;
/** The greatest age of the earlier figures that a list shows when it could not measure lag or depth in time. */
export const knownFiguresMsMax = 300_000;

/** The most jobs that one request peeks at, acquires or acknowledges. */
export const jobsPerRequestMax = 100;
/** How long a request that acquires jobs may wait for one. */
export const takeWaitMsMax = 30_000;
/** The most dead letters that one request can choose by position. */
export const chosenLettersMax = 1_000;
/** The most dead letters that one request redrives or discards. */
export const redriveJobsMax = 100_000;

/**
 * The most requests that compare two topics (diffs) that run at a time on a node. Redrives of dead letters have
 * the same limit. Users with none running may go beyond it; see `poolReserveShare`.
 */
export const longRequestsMax = 2;
/**
 * The time limit of a request that compares topics or redrives dead letters. It ends before the connection would
 * count as idle.
 */
export const longRequestMs = 50_000;

/** The most replays that run at a time on a node. */
export const runningReplaysMax = 4;
export const runningReplaysPerUserMax = 2;
/** The most ended replays that a node remembers. Beyond that, it forgets the oldest of the user who has most. */
export const endedReplaysMax = 100;
/** How long a cancelled replay may take to finish the writes that it has begun. */
export const replayStopMsMax = 10_000;
/** The longest that a replay may run before it is stopped. */
export const replayMsMax = 86_400_000;
/** The most bytes of step results and event data in the description of a job. */
export const stepResultsBytesMax = 1_048_576;
