// MQTT's strings (MQTT 5, section 1.5.4): well-formed UTF-8 of at most 65,535 bytes.

import { bytesOfSubject, exactTextOf, type Subject } from "@varve/model";

export const fieldBytesMax = 65_535;

const printableAscii = /^[ -~]*$/;
/**
 * The characters for which an MQTT receiver may close the connection, so that one message could disconnect every
 * subscriber (section 5.4.9).
 */
export const disallowedCharacters: RegExp = /[\p{Cc}\p{NChar}]/gu;

/** Decodes bytes as text, or returns undefined if MQTT cannot carry them as a string. */
export function textOfBytes(bytes: Uint8Array): string | undefined {
  if (bytes.length > fieldBytesMax) return undefined;
  // A byte order mark is an ordinary character (MQTT-1.5.4-3).
  const text = exactTextOf(bytes);
  return text !== undefined && text.search(disallowedCharacters) < 0 ? text : undefined;
}

export function isMqttString(subject: Subject): boolean {
  if (subject.length > fieldBytesMax) return false;
  return printableAscii.test(subject) || textOfBytes(bytesOfSubject(subject)) !== undefined;
}
