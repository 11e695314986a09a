// The schemas that the routes for groups, queues and replay share.

import { groupIdLengthMax } from "@varve/model";
import { array, int32Max, integer, object, type Schema, text, topicName } from "../schemas.ts";

export interface GroupRequest {
  Params: { readonly group: string };
}
export interface QueueRequest {
  Params: { readonly queue: string };
}

const id = { minLength: 1, maxLength: groupIdLengthMax };
export const groupId: Schema = text("The group's id.", { ...id, examples: ["billing"] });
export const groupParams: Schema = object({ group: groupId });
export const queueParams: Schema = object({ queue: text("The queue's group id.", { ...id, examples: ["mailers"] }) });

export const partitionNumber: Schema = integer(undefined, { minimum: 0, maximum: int32Max });
export const partitionNumbers: Schema = { ...array(partitionNumber, "Default: all."), minItems: 1, maxItems: 1_000 };
export const topicNames: Schema = { ...array(topicName), minItems: 1, maxItems: 100 };
export const topicPartition: Schema = object({ topic: text(), partition: integer() });

export const position: Schema = text("start, end, an offset, or a time such as 2026-05-01T12:00:00Z or -2h.", { examples: ["start"] });
