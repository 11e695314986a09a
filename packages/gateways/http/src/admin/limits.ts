// The limits of the routes for groups, queues and replay.
// docs/reference/limits.md lists those that a user can reach.

/** Groups, queues or transactions in one page. */
export const listRowsMax = 200;
/** A list stops measuring lag or depth after this long. */
export const listMeasureMs = 2_000;
/** It then shows figures of up to this age. */
export const knownFiguresMsMax = 300_000;

/** Jobs that one request peeks at, takes or acknowledges. */
export const jobsPerRequestMax = 100;
/** How long a take may wait for a job. */
export const takeWaitMsMax = 30_000;
/** Dead letters that one request can choose by position. */
export const chosenLettersMax = 1_000;
/** Dead letters that one request redrives or discards. */
export const redriveJobsMax = 100_000;

/** Diffs that run at a time on a node. Redrives have the same limit. Both have a reserve; see `poolReserveShare`. */
export const longRequestsMax = 2;
/** A diff or redrive fails after this long, before the connection would count as idle. */
export const longRequestMs = 50_000;

/** Replays that run at a time on a node, and for one user, or without a login one address. */
export const runningReplaysMax = 4;
export const runningReplaysPerUserMax = 2;
/** Ended replays that a node remembers. One more forgets the oldest of the user who has most. */
export const endedReplaysMax = 100;
/** A replay is stopped after this long. */
export const replayMsMax = 86_400_000;
