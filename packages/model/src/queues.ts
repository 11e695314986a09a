// The record headers that queues read and write, and the limits that clients and brokers share.

export const queueHeaders = {
  /** Unix time in decimal milliseconds. No queue delivers the record earlier. */
  deliverAt: "varve.deliver.at",
  /** Only this share group gets the record; the others skip it. Set by a redrive. */
  onlyGroup: "varve.queue.group",
} as const;

/** Followed by topic, partition, offset, timestamp, group, attempts or error. */
export const deadLetterHeaderPrefix = "varve.dlq.";
/** Characters of a failure's cause that are kept. */
export const deadLetterCauseLengthMax = 1_000;

/** Jobs in one acquire response. */
export const acquireRecordsMax = 10_000;
/** Ranges in one acknowledge request. */
export const acknowledgementsMax = 10_000;
