// Names, ids and positions, as they appear in paths, queries and bodies.

import { groupIdLengthMax, topicNameLengthMax } from "@varve/model";
import { array, integer, object, text } from "./schema.ts";

export const int32Max = 2_147_483_647;

export const topicName = text("The topic's name.", {
  pattern: "^[a-zA-Z0-9._-]+$",
  minLength: 1,
  maxLength: topicNameLengthMax,
  examples: ["orders"],
});
export const topicParams = object({ topic: topicName });

const id = { minLength: 1, maxLength: groupIdLengthMax };
export const groupId = text("The group's id.", { ...id, examples: ["billing"] });
export const groupParams = object({ group: groupId });
export const queueParams = object({ queue: text("The queue's group id.", { ...id, examples: ["mailers"] }) });

export const partitionNumber = integer(undefined, { minimum: 0, maximum: int32Max });
export const partitionNumbers = { ...array(partitionNumber, "Default: all."), minItems: 1, maxItems: 1_000 };
export const topicNames = { ...array(topicName), minItems: 1, maxItems: 100 };
export const topicPartition = object({ topic: text(), partition: integer() });

export const position = text("start, end, an offset, or a time such as 2026-05-01T12:00:00Z or -2h.", {
  examples: ["start"],
});
