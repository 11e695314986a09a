// The syntax of subjects, and the keys by which nodes tell each other about subscriptions.

import { exactFilter, filterSyntaxes, type SubjectFilter } from "@varve/gateway";
import { bytesOfSubject, isUtf8, protocols, type Subject } from "@varve/model";
import { controlLineBytesMax } from "./limits.ts";

export const separator: string = protocols.nats.separator;

/** Parses a subscription's subject into a filter. Undefined if a token is empty, or `>` is not the last. */
export const filterOf: (subject: Subject) => SubjectFilter | undefined = filterSyntaxes.nats.parse;

/** Whether a subject is a valid literal, to which a pedantic client may publish. */
export function isLiteral(subject: Subject): boolean {
  const filter = filterOf(subject);
  return filter?.rest === "none" && !filter.levels.includes(null);
}

/** Whether a MSG line can carry a subject: UTF-8 without spaces, control characters or empty tokens. */
export function isExpressible(subject: Subject): boolean {
  if (subject.length > controlLineBytesMax) return false;
  const dot = 0x2e;
  let previous = dot;
  let allBits = 0;
  for (let at = 0; at < subject.length; at += 1) {
    const byte = subject.charCodeAt(at);
    if (byte <= 0x20 || byte === 0x7f || (byte === dot && previous === dot)) return false;
    allBits |= byte;
    previous = byte;
  }
  return previous !== dot && (allBits < 0x80 || isUtf8(bytesOfSubject(subject)));
}

// Every subscription counts under its subject. A member of a queue group also counts under a key that
// matches the group's `groupSubject`. These start with a space, which no client's subject has.

export function groupSubject(queue: string): Subject {
  return ` ${queue}`;
}

export function memberKey(queue: string, subject: Subject): string {
  return `${groupSubject(queue)} ${subject}`;
}

/** Returns the subject in a queue group member's key (`memberKey`), or undefined for any other key. */
export function subjectOfMemberKey(key: string): Subject | undefined {
  return key.startsWith(" ") ? key.slice(key.lastIndexOf(" ") + 1) : undefined;
}

export function filterOfKey(key: string): SubjectFilter | undefined {
  return key.startsWith(" ") ? exactFilter(key.slice(0, key.lastIndexOf(" ")), separator) : filterOf(key);
}
