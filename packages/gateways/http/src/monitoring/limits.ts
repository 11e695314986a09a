// The limits of the figures that a node collects from the others.
// docs/reference/limits.md lists those that a user can reach.

/** How long monitoring waits for a node. The figures of a node that responds later count as unknown. */
export const nodeResponseMs = 1_000;

export const historyIntervalMs = 10_000;
/** The most samples in the monitoring history, which covers an hour. */
export const historySamplesMax = 360;
/** The most backlogs with a history, where a backlog is that of one group or queue in one topic. */
export const historyBacklogsMax = 1_000;
