// The names of the topics that Varve keeps for itself. The compacted ones store coordinator state.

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

/** What is lost with each internal topic. */
export const internalTopicContents: ReadonlyMap<string, string> = new Map([
  [offsetsTopicName, "every consumer group and its offsets"],
  [transactionTopicName, "every open transaction"],
  [queueTopicName, "every queue's settings and progress"],
  [catalogTopicName, "all schedules, schemas and gateway state"],
]);

/** False for a user's topic of such a name from an older release, which is never compacted. */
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
