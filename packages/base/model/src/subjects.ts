// Subjects and the headers that all protocols share. This is a stored format: docs/formats/messages.md.

import { type ProtocolName, protocols } from "./protocols.ts";

/**
 * An MQTT topic, a NATS subject, a Redis channel or a record's key, with one character per byte,
 * since some protocols allow any bytes. ASCII text is the same in both forms.
 */
export type Subject = string;

export const messageHeaders = {
  contentType: "content-type",
  /** A subject, with the separator of the record's key. */
  replyTo: "varve.reply.subject",
  correlationId: "varve.correlation.id",
  /** Unix time in decimal milliseconds, as for a job. */
  expiresAt: "varve.expires.at",
} as const;

/** Followed by a protocol's name, a dot and anything: that gateway's own data, which only it writes and reads. */
export const protocolHeaderPrefix = "varve.via.";

/** The separator in the keys of a topic. */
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
  const step = 4_096;
  if (bytes.length <= step) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  let subject = "";
  for (let at = 0; at < bytes.length; at += step) subject += subjectOfBytes(bytes.subarray(at, at + step));
  return subject;
}

/** By length, arrays for the arguments of `String.fromCharCode`. */
const codeArrays: number[][] = [];
const codeArrayLengthMax = 64;

/** As `subjectOfBytes` for `bytes[start, start + length)`. A short one allocates only the result. */
export function subjectAt(bytes: Uint8Array, start: number, length: number): Subject {
  if (length > codeArrayLengthMax) return subjectOfBytes(bytes.subarray(start, start + length));
  codeArrays[length] ??= Array.from({ length }, () => 0);
  const codes = codeArrays[length];
  for (let at = 0; at < length; at += 1) codes[at] = bytes[start + at]!;
  return String.fromCharCode.apply(null, codes);
}

export function bytesOfSubject(subject: Subject): Uint8Array {
  const bytes = new Uint8Array(subject.length);
  for (let at = 0; at < subject.length; at += 1) bytes[at] = subject.charCodeAt(at);
  return bytes;
}

export function subjectOfText(text: string): Subject {
  return /^[ -~]*$/.test(text) ? text : subjectOfBytes(new TextEncoder().encode(text));
}

/** Bytes that are not UTF-8 become U+FFFD. A leading U+FEFF stays, or this would name another subject. */
export function textOfSubject(subject: Subject): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytesOfSubject(subject));
}
