// The names of the topics that Varve keeps for itself. The compacted ones store coordinator state.

/** The internal topic that stores consumer groups and their committed offsets. */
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

/** Describes, for messages to the user, what would be lost with each internal topic. */
export const internalTopicContents: ReadonlyMap<string, string> = new Map([
  [offsetsTopicName, "every consumer group and its offsets"],
  [transactionTopicName, "every open transaction"],
  [queueTopicName, "every queue's settings and progress"],
  [catalogTopicName, "all schedules, schemas and gateway state"],
]);

/**
 * Whether a topic is one of the internal topics that store coordinator state. False for a user's topic of such a
 * name from an older release, which is never compacted.
 */
export function isStateTopic(name: string, config: { readonly "cleanup.policy": readonly string[] }): boolean {
  return internalTopicNames.includes(name) && config["cleanup.policy"].includes("compact");
}

/** Ordinary topics in which AMQP and STOMP keep the messages of many users' queues. */
export const amqpCommonTopics = {
  temporary: "amqp.temporary",
  exclusive: "amqp.exclusive",
  deadLetters: "amqp.dead-letters",
  waitingLetters: "amqp.waiting-letters",
} as const;
