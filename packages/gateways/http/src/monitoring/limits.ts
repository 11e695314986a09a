// The limits of the figures that a node collects from the others.
// docs/reference/limits.md lists those that a user can reach.

/** A node that responds later counts as unknown. */
export const nodeResponseMs = 1_000;

export const historyIntervalMs = 10_000;
/** An hour. */
export const historySamplesMax = 360;
/** Pairs of a group or queue and a topic that have a history. */
export const historyBacklogsMax = 1_000;
