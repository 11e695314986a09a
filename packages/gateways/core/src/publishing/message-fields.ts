// Turns a message's subjects and headers into record fields. Format: docs/formats/messages.md.

import type { RecordField } from "@varve/client";
import {
  bytesOfSubject,
  messageHeaders,
  type ProtocolName,
  protocols,
  type Subject,
  separatorOfTopic,
  translateSubject,
} from "@varve/model";
import type { OutgoingMessage } from "./contract.ts";

const nonAscii = /[\u0080-\u00ff]/;

/** Converts a subject to a record field. An ASCII subject stays a string, which saves allocating an array. */
export function fieldOf(subject: Subject): RecordField {
  return nonAscii.test(subject) ? bytesOfSubject(subject) : subject;
}

export function headersOf(
  protocol: ProtocolName,
  { headers, replyTo }: OutgoingMessage,
  topic: string,
): OutgoingMessage["headers"] {
  if (replyTo === undefined) return headers;
  const subject = translateSubject(replyTo, protocols[protocol].separator, separatorOfTopic(topic));
  return [...(headers ?? []), [messageHeaders.replyTo, fieldOf(subject)]];
}
