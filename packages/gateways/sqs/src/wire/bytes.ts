// Conversions between bytes and the text forms that SQS uses.

import { bytesOfSubject, exactTextOf, subjectOfBytes } from "@varve/model";

const encoder = new TextEncoder();
const hexPairs = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
/** Matches a character that XML 1.0 cannot carry, and that SQS therefore forbids in both protocols. */
const forbiddenCharacter = /[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

export const utf8 = (text: string): Uint8Array => encoder.encode(text);

export const isAllowedText = (text: string): boolean => !forbiddenCharacter.test(text);

/** Decodes UTF-8 text, or returns undefined unless it is text that SQS allows. */
export function allowedTextOf(bytes: Uint8Array): string | undefined {
  const text = exactTextOf(bytes);
  return text !== undefined && isAllowedText(text) ? text : undefined;
}

export function hexOf(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += hexPairs[byte];
  return text;
}

/** Formats the first 16 bytes, which must look random, as a UUID of version 4. */
export function uuidOf(bytes: Uint8Array): string {
  const hex = hexOf(bytes.subarray(0, 16));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
}

export const toBase64 = (bytes: Uint8Array): string => btoa(subjectOfBytes(bytes));

/** Decodes base64, or returns undefined if the text is not valid. */
export function fromBase64(text: string): Uint8Array | undefined {
  try {
    return bytesOfSubject(atob(text));
  } catch {
    return undefined;
  }
}
