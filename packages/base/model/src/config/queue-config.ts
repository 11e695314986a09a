// The settings of a share group. Keys that Kafka has keep its names and defaults.

import { ClusterError } from "../errors.ts";
import { topicNameProblem } from "../topic-name.ts";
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
    min: 1,
    max: 10_000,
    restart: false,
    about: "A job is dead-lettered when this many deliveries have failed.",
  },
  "share.partition.max.record.locks": {
    type: "count",
    default: 10_000,
    min: 1,
    max: 100_000,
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
} as const;
queueConfigTable satisfies Table;

export type QueueConfigKey = keyof typeof queueConfigTable;
export type QueueSettings = Values<typeof queueConfigTable>;

/** Fills in the defaults. @throws {ClusterError} INVALID_CONFIG for an unknown key or a bad value. */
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
  return settings;
}
