// The options of a live stream, and the messages that a WebSocket client sends.

import { int32Max, partitionNumber, topicName } from "./names.ts";
import { decodeOption, keyOptions, valueFormat } from "./records.ts";
import { array, integer, object, type Schema, type Static, text, unchecked } from "./schema.ts";

export const streamOptions = {
  from: text("end (only new records), start, a time such as -2h, an offset, or offsets such as 0:17,2:40.", {
    default: "end",
  }),
  cursor: text("From an earlier event, or from a page of the one named topic. It replaces `from` and the partitions."),
  ...keyOptions,
  filter: text("A CEL expression over key, value, text, headers, partition, offset and timestamp."),
  values: valueFormat,
  decode: decodeOption,
  sample: integer(
    "At most this many records per second. When more arrive, the stream skips ahead and reports the gap.",
    { minimum: 1 },
  ),
};
export type StreamOptions = Static<typeof streamOptionsSchema>;
const streamOptionsSchema = object({}, streamOptions);

export const streamPartitions = { ...array(partitionNumber, "Only with one named topic. Default: all."), minItems: 1 };

/** The id of a WebSocket message, which the client chooses and the responses repeat. */
export type MessageId = string | number;

type ClientMessages = ReturnType<typeof clientMessageSchemas>;
export type ClientMessage = Static<ClientMessages[keyof ClientMessages]>;
export type SubscribeMessage = Static<ClientMessages["subscribe"]>;
export type ProduceMessage = Static<ClientMessages["produce"]>;

/**
 * The schemas of a WebSocket client's messages, by type. The gateway checks `id` first, and keeps `records` as
 * JSON text, since parsing it would round numbers.
 */
export function clientMessageSchemas(topics: Schema<readonly string[]>) {
  const head = <Type extends string>(type: Type) => ({
    type: unchecked<Type>({ const: type }),
    id: unchecked<MessageId>({}),
  });
  const credit = integer(undefined, { minimum: 0, maximum: int32Max });
  return {
    subscribe: object({ ...head("subscribe"), topics, credit }, { ...streamOptions, partitions: streamPartitions }),
    credit: object({ ...head("credit"), credit }),
    unsubscribe: object(head("unsubscribe")),
    produce: object({ ...head("produce"), topic: topicName, records: text() }),
  };
}
