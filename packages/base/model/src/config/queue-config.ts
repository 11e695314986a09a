// The settings of a share group. Keys that Kafka has keep its names and defaults.

import { ClusterError } from "../errors.ts";
import { compileJobFilter } from "../job-filter.ts";
import { topicNameProblem } from "../topic-name.ts";
import { parsePausedKeys } from "./paused-keys.ts";
import { defaults, parseValue, type Table, type Values } from "./property.ts";

export const queueConfigTable = {
  "share.auto.offset.reset": {
    type: "choice",
    choices: ["earliest", "latest"],
    default: "latest",
    restart: false,
    about:
      "Where the group starts in a topic that is new to it. Unless this is set, the SDK starts at the earliest record.",
  },
  "share.isolation.level": {
    type: "choice",
    choices: ["read_committed"],
    default: "read_committed",
    restart: false,
    about: "Queues deliver only committed records.",
  },
  "share.record.lock.duration.ms": {
    type: "ms",
    default: 30_000,
    min: 100,
    max: 3_600_000,
    restart: false,
    about: "A job returns to the queue if its worker neither finishes it nor renews its lock for this long.",
  },
  "share.delivery.count.limit": {
    type: "count",
    default: 5,
    min: -1,
    max: 10_000,
    restart: false,
    about: "A job is dead-lettered when this many deliveries have failed. -1 is no limit.",
  },
  "share.lock.expiry": {
    type: "choice",
    choices: ["excuse", "count"],
    default: "excuse",
    restart: false,
    about: "With count, each expired lock is a failed delivery. With excuse, only once its job has run alone.",
  },
  "share.partition.max.record.locks": {
    type: "count",
    default: 10_000,
    min: 1,
    max: 250_000,
    restart: false,
    about: "Jobs of one partition that can be locked at once.",
  },
  "share.retry.backoff.ms": {
    type: "ms",
    default: 0,
    min: 0,
    max: 86_400_000,
    restart: false,
    about: "How long a job waits after its first failed delivery. Doubles with each further one.",
  },
  "share.retry.backoff.max.ms": {
    type: "ms",
    default: 300_000,
    min: 0,
    max: 86_400_000,
    restart: false,
    about: "The longest wait between two deliveries of a job.",
  },
  "share.order": {
    type: "choice",
    choices: ["none", "key"],
    default: "none",
    restart: false,
    about: "With key, the jobs of one key run one at a time, in order.",
  },
  "errors.deadletterqueue.topic.name": {
    type: "text",
    default: "",
    restart: false,
    about: "Gets the jobs that are rejected or run out of deliveries. If empty, they are dropped.",
  },
  "share.expired.dead.letter": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Dead-letters expired jobs. Otherwise they are only counted.",
  },
  "share.paused": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Delivers no jobs. Running ones finish, and new ones wait.",
  },
  "share.paused.keys": {
    type: "text",
    default: "",
    restart: false,
    about: "The keys whose jobs wait, as a JSON object. Each has the Unix time in ms at which its pause ends, or null.",
  },
  "share.rate.limit.jobs": {
    type: "count",
    default: -1,
    min: -1,
    max: 1_000_000_000,
    restart: false,
    about: "The most deliveries in any share.rate.limit.interval.ms, for all workers together. -1 is no limit.",
  },
  "share.rate.limit.interval.ms": {
    type: "ms",
    default: 1_000,
    min: 10,
    max: 86_400_000,
    restart: false,
    about: "The window of share.rate.limit.jobs.",
  },
  "share.partition.concurrency": {
    type: "count",
    default: -1,
    min: -1,
    max: 250_000,
    restart: false,
    about: "The most jobs of one partition that run at once, for all workers together. -1 is no limit.",
  },
  "share.key.concurrency": {
    type: "count",
    default: -1,
    min: -1,
    max: 250_000,
    restart: false,
    about: "The most jobs of one key that run at once, for all workers together. -1 is no limit.",
  },
  "share.key.rate.limit.jobs": {
    type: "count",
    default: -1,
    min: -1,
    max: 1_000_000,
    restart: false,
    about: "The most deliveries of one key's jobs in any share.key.rate.limit.interval.ms. -1 is no limit.",
  },
  "share.key.rate.limit.interval.ms": {
    type: "ms",
    default: 1_000,
    min: 10,
    max: 86_400_000,
    restart: false,
    about: "The window of share.key.rate.limit.jobs.",
  },
  "share.history.jobs": {
    type: "count",
    default: 0,
    min: 0,
    max: 10_000,
    restart: false,
    about: "How many finished jobs each partition lists.",
  },
  "share.policy": {
    type: "choice",
    choices: ["workers", "default", "declared"],
    default: "workers",
    restart: false,
    about:
      "With declared, no worker changes the settings by starting. A queue object that has no policy yet has default.",
  },
  "share.pinned": {
    type: "text",
    default: "",
    restart: false,
    about:
      "The settings that an operator has set, with commas between. No worker changes one by starting, until it is unset.",
  },
  "share.own.topic.id": {
    type: "text",
    default: "",
    restart: false,
    about:
      "The id of the topic whose records the queue may delete without force. A queue object sets it when it creates its topic.",
  },
  "share.filter": {
    type: "text",
    default: "",
    restart: false,
    about: "A filter on key and headers, as JSON. Records that it rejects are no jobs of this queue.",
  },
  "share.deduplication.window.ms": {
    type: "ms",
    default: 300_000,
    min: 0,
    max: 2_592_000_000,
    restart: false,
    about: "A job is skipped if one with its id is unfinished, or was sent less than this long before it.",
  },
  "share.result.retention.ms": {
    type: "ms",
    default: 3_600_000,
    min: 0,
    max: 2_592_000_000,
    restart: false,
    about: "How long the result of a job is kept, if its sender asked for it.",
  },
  "share.retention.strict": {
    type: "boolean",
    default: false,
    restart: false,
    about: "Lets retention and compaction remove this queue's unfinished jobs. Otherwise they wait for it.",
  },
  "share.owner": {
    type: "text",
    default: "",
    restart: false,
    about: "The id of the gateway's queue that has this group. It keeps a late deletion from hitting a successor.",
  },
} as const;
queueConfigTable satisfies Table;

/**
 * The value of the setting `share.owner` for a temporary queue that a protocol gateway has created. It shows that
 * the gateway, and not a user, has set `share.retention.strict`.
 */
export const temporaryQueueOwner = "temporary";
/** The prefix of the `share.owner` of a group that only keeps the position of a deleted AMQP queue. */
export const deletedQueueOwnerPrefix = "deleted ";

/**
 * Whether a share group has settings of its own. Even a missing group may inherit `share.lock.expiry`, so that
 * key is ignored.
 * @param keys the keys of the group's described settings.
 */
export function hasOwnQueueSettings(keys: Iterable<string>): boolean {
  return [...keys].some((key) => key !== "share.lock.expiry");
}

/** The settings that an operator has set, and that no worker changes. */
export function pinnedQueueKeys(config: ReadonlyMap<string, string>): string[] {
  return (config.get("share.pinned") ?? "").split(",").filter((key) => Object.hasOwn(queueConfigTable, key));
}

/**
 * Whether a worker's value for a setting has no effect, because the policy is declared or an operator has set it.
 * Order per key always has, since a handler that asks for it is wrong without it.
 */
export function isOverruled(config: ReadonlyMap<string, string>, key: string, text: string): boolean {
  if (key === "share.order" && text === "key") return false;
  return config.get("share.policy") === "declared" || pinnedQueueKeys(config).includes(key);
}

/** The settings of a queue that the SDK's `work` creates. Without a backoff, a short outage would use up its attempts. */
export const newWorkGroup = { "share.retry.backoff.ms": "1000" } as const;
export const newQueueObject = { "share.retry.backoff.ms": "1000", "share.history.jobs": "1000" } as const;

const ownerLengthMax = 255;
const limitKeys = [
  "share.delivery.count.limit",
  "share.rate.limit.jobs",
  "share.partition.concurrency",
  "share.key.concurrency",
  "share.key.rate.limit.jobs",
] as const;

export type QueueConfigKey = keyof typeof queueConfigTable;
export type QueueSettings = Values<typeof queueConfigTable>;

/**
 * Parses a share group's settings, and fills in the defaults.
 * @throws {ClusterError} INVALID_CONFIG for an unknown key or a bad value.
 */
export function parseQueueConfig(texts: ReadonlyMap<string, string>): QueueSettings {
  const values: Record<string, unknown> = defaults(queueConfigTable);
  for (const [key, text] of texts) {
    if (!Object.hasOwn(queueConfigTable, key)) {
      const keys = Object.keys(queueConfigTable).join(", ");
      throw new ClusterError(
        "INVALID_CONFIG",
        `${JSON.stringify(key.slice(0, 100))} is not a queue setting; valid keys are ${keys}`,
      );
    }
    const parsed = parseValue(key, queueConfigTable[key as QueueConfigKey], text);
    if ("problem" in parsed) throw new ClusterError("INVALID_CONFIG", parsed.problem);
    values[key] = parsed.value;
  }
  const settings = values as QueueSettings;
  const deadLetterTopic = settings["errors.deadletterqueue.topic.name"];
  const problem = deadLetterTopic === "" ? undefined : topicNameProblem(deadLetterTopic);
  if (problem !== undefined) throw new ClusterError("INVALID_CONFIG", `errors.deadletterqueue.topic.name: ${problem}`);
  for (const key of limitKeys) {
    if (settings[key] === 0) throw new ClusterError("INVALID_CONFIG", `${key} must be 1 or more, or -1 for no limit`);
  }
  if (settings["share.owner"].length > ownerLengthMax)
    throw new ClusterError("INVALID_CONFIG", `share.owner may have at most ${ownerLengthMax} characters`);
  if (settings["share.pinned"] !== [...new Set(pinnedQueueKeys(texts))].join())
    throw new ClusterError("INVALID_CONFIG", "share.pinned must list queue settings, each once");
  if (settings["share.filter"] !== "") compileJobFilter(settings["share.filter"]);
  parsePausedKeys(settings["share.paused.keys"]);
  return settings;
}
