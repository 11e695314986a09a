// Subjects and the headers that all protocols share. This is a stored format: docs/formats/messages.md.

import { type ProtocolName, protocols } from "./protocols.ts";
import { bytesOfLatin1, decodeUtf8, encodeUtf8, latin1Of } from "./text.ts";

/**
 * A message's subject: an MQTT topic, a NATS subject, a Redis channel or a record's key. The string has one
 * character per byte, since some protocols allow any bytes. An ASCII subject equals its text.
 */
export type Subject = string;

export const messageHeaders = {
  contentType: "content-type",
  /** The header with the subject to reply to, written with the same level separator as the record's key. */
  replyTo: "varve.reply.subject",
  correlationId: "varve.correlation.id",
  /** The header with the time at which the message expires, in decimal Unix milliseconds, as for a job. */
  expiresAt: "varve.expires.at",
} as const;

/**
 * The prefix of headers that hold one gateway's own data, which only it writes and reads. It is followed by the
 * protocol's name, a dot and any suffix.
 */
export const protocolHeaderPrefix = "varve.via.";

/** Returns the character that separates subject levels in a topic's record keys. */
export function separatorOfTopic(topic: string): string {
  const owner = Object.hasOwn(protocols, topic) ? protocols[topic as ProtocolName] : undefined;
  return owner === undefined || owner.topic !== undefined ? "/" : owner.separator;
}

/** Changes a subject's separator. Characters that would be mistaken for the new one change too, so it is reversible. */
export function translateSubject(subject: Subject, from: string, to: string): Subject {
  return from === to ? subject : swap(swap(subject, from, "/"), "/", to);
}

function swap(subject: Subject, one: string, other: string): Subject {
  if (one === other) return subject;
  return subject
    .split(one)
    .map((level) => level.replaceAll(other, one))
    .join(other);
}

export function subjectOfBytes(bytes: Uint8Array): Subject {
  return latin1Of(bytes);
}

/** Reused arrays for the arguments of `String.fromCharCode`, indexed by their length. */
const codeArrays: number[][] = [];
const codeArrayLengthMax = 64;

/**
 * Converts `bytes[start, start + length)` to a subject, with one character per byte. For a short one it allocates
 * only the result.
 */
export function subjectAt(bytes: Uint8Array, start: number, length: number): Subject {
  if (length > codeArrayLengthMax) return subjectOfBytes(bytes.subarray(start, start + length));
  codeArrays[length] ??= Array.from({ length }, () => 0);
  const codes = codeArrays[length];
  for (let at = 0; at < length; at += 1) codes[at] = bytes[start + at]!;
  return String.fromCharCode.apply(null, codes);
}

export function bytesOfSubject(subject: Subject): Uint8Array {
  return bytesOfLatin1(subject);
}

export function subjectOfText(text: string): Subject {
  return /^[ -~]*$/.test(text) ? text : subjectOfBytes(encodeUtf8(text));
}

/**
 * Decodes a subject's bytes as UTF-8. Invalid bytes become U+FFFD. A leading U+FEFF stays, or the text would name
 * another subject.
 */
export function textOfSubject(subject: Subject): string {
  return decodeUtf8(bytesOfSubject(subject));
}
