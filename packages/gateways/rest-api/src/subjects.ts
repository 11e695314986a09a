// The live tail of a subject filter.

import { subjectProtocolNames } from "@varve/model";
import type { Field, LogRecord } from "./records.ts";
import { integer, type Static, text } from "./schema.ts";

/** The most characters in the subject filter of `GET /v1/subjects/stream`. */
export const tailFilterLengthMax = 1_024;

export type TailProtocol = Static<typeof tailFields.protocol>;
export const tailFields = {
  protocol: text("Decides the filter's syntax, the topics that it reads, and the separator in subjects.", {
    enum: subjectProtocolNames,
  }),
  filter: text(
    "As in sensors/+/temp (mqtt), orders.> (nats), orders.# (amqp, stomp), the pattern news:* (redis) or a prefix (zeromq).",
    {
      maxLength: tailFilterLengthMax,
    },
  ),
};

export const tailOptions = {
  sample: integer("At most this many messages per second, or fewer if large. Of the rest, the newest follow.", {
    minimum: 1,
  }),
};

/** One message from `GET /v1/subjects/stream`, as the data of an unnamed server-sent event. */
export interface TailMessage {
  readonly subject: NonNullable<Field>;
  readonly record: LogRecord;
}
