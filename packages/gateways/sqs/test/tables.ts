// The tables whose rows the isolation test calls.

export { apis } from "../src/apis.ts";
export { rules as queueRules } from "../src/queues/attributes.ts";
export { subscriptionRules, topicRules } from "../src/sns/attributes.ts";
