// The names of the compacted topics that store coordinator state.

/** Consumer groups and committed offsets. */
export const offsetsTopicName = "__consumer_offsets";
export const transactionTopicName = "__transaction_state";
export const queueTopicName = "__share_group_state";
export const catalogTopicName = "__varve_catalog";

export const internalTopicNames: readonly string[] = [
  offsetsTopicName,
  transactionTopicName,
  queueTopicName,
  catalogTopicName,
];
