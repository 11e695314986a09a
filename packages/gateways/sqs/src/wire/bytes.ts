// Conversions between bytes and the text forms that SQS uses.

import { exactTextOf, fromBase64, toHex } from "@varve/model";

/** Matches a character that XML 1.0 cannot carry, and that SQS therefore forbids in both protocols. */
const forbiddenCharacter = /[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

export const isAllowedText = (text: string): boolean => !forbiddenCharacter.test(text);

/** Decodes UTF-8 text, or returns undefined unless it is text that SQS allows. */
export function allowedTextOf(bytes: Uint8Array): string | undefined {
  const text = exactTextOf(bytes);
  return text !== undefined && isAllowedText(text) ? text : undefined;
}

/** Formats the first 16 bytes, which must look random, as a UUID of version 4. */
export function uuidOf(bytes: Uint8Array): string {
  const hex = toHex(bytes.subarray(0, 16));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
}

/** Decodes base64, or returns undefined if the text is not valid. */
export function tryFromBase64(text: string): Uint8Array | undefined {
  try {
    return fromBase64(text);
  } catch {
    return undefined;
  }
}
