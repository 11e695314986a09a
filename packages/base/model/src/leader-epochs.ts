// The steps in a topic's leader epochs, by which readers tell a promoted or restored cluster's records from lost ones.

/**
 * The gap by which a mirror's leader epochs stay above its source's, and a promoted topic's start above both. This
 * many elections may pass in the source, or in the old cluster after a promotion, before it reaches the other's
 * epochs.
 */
export const epochMargin = 10_000;

/**
 * The lowest leader epoch of a topic after a mirror's promotion or a restore. Releases before 0.5.0 chose lower
 * ones. The ids that clients get for records from this epoch on include the epoch. Ids
 * of earlier records stay as they were issued.
 */
export const successorEpochMin = 1_000_000;
