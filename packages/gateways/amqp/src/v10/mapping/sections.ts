// Finds the sections of an encoded message (AMQP 1.0, 3.2). The body is located, but not decoded.

import { Decoder, type Entries, isKind, type Value } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { Fields } from "../codec/fields.ts";
import { decodeError } from "../errors.ts";

/** The position of each field in a message's properties section. */
export const propertyFields = {
  messageId: 0,
  userId: 1,
  to: 2,
  subject: 3,
  replyTo: 4,
  correlationId: 5,
  contentType: 6,
  contentEncoding: 7,
  absoluteExpiryTime: 8,
  creationTime: 9,
  groupId: 10,
  groupSequence: 11,
  replyToGroupId: 12,
} as const;

/** The values of the annotations `x-opt-jms-dest` and `x-opt-jms-reply-to`. */
export const jmsDestinations = { queue: 0, topic: 1, temporaryQueue: 2, temporaryTopic: 3 } as const;

export interface Sections {
  header: Fields | undefined;
  annotations: Entries;
  properties: Fields | undefined;
  applicationProperties: Entries;
  /** The offset after the header and the delivery annotations, which concern only one hop and are not stored. */
  keptStart: number;
  /**
   * The kind of the message's body. "encoded" is anything but one binary, string or null, and its byte range
   * covers the whole body sections.
   */
  bodyKind: "binary" | "text" | "empty" | "encoded";
  bodyStart: number;
  bodyEnd: number;
}

/**
 * Splits an AMQP 1.0 message into its sections.
 * @throws {AmqpError}
 */
export function readSections(bytes: Uint8Array): Sections {
  const sections: Sections = {
    header: undefined,
    annotations: [],
    properties: undefined,
    applicationProperties: [],
    keptStart: 0,
    bodyKind: "empty",
    bodyStart: bytes.length,
    bodyEnd: bytes.length,
  };
  const decoder = new Decoder(bytes);
  let firstBodyStart: number | undefined;
  for (let previous = 0; decoder.position < bytes.length;) {
    const start = decoder.position;
    const code = decoder.descriptor();
    if (code < codes.header || code > codes.footer) throw decodeError("a message has an unknown section");
    const isRepeatable = code === codes.data || code === codes.amqpSequence;
    if (code < previous || (code === previous && !isRepeatable))
      throw decodeError("a message's sections are repeated or out of order");
    // rhea writes the footer before the body.
    previous = code === codes.footer && firstBodyStart === undefined ? codes.applicationProperties : code;
    if (code < codes.data || code === codes.footer) {
      readSection(sections, code, decoder.value());
      if (code <= codes.deliveryAnnotations) sections.keptStart = decoder.position;
      continue;
    }
    const format = bytes[decoder.position]!;
    const contentStart = decoder.skip();
    sections.bodyKind = firstBodyStart === undefined ? bodyKindOf(format) : "encoded";
    firstBodyStart ??= start;
    sections.bodyStart = sections.bodyKind === "encoded" ? firstBodyStart : contentStart;
    sections.bodyEnd = decoder.position;
  }
  return sections;
}

function readSection(sections: Sections, code: number, value: Value): void {
  if (value === null) return;
  if (code === codes.header) sections.header = new Fields(code, value);
  else if (code === codes.properties) sections.properties = new Fields(code, value);
  else if (!isKind(value, "map")) throw decodeError("annotations and application properties must be maps");
  else if (code === codes.messageAnnotations) sections.annotations = value.entries;
  else if (code === codes.applicationProperties) sections.applicationProperties = value.entries;
}

function bodyKindOf(format: number): Sections["bodyKind"] {
  if (format === 0xa0 || format === 0xb0) return "binary";
  if (format === 0xa1 || format === 0xb1) return "text";
  return format === 0x40 ? "empty" : "encoded";
}

export function lookUp(entries: Entries, name: string): Value {
  for (const [key, value] of entries) if (key === name) return value;
  return null;
}
