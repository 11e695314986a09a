// Converts between strings, bytes and the quoted strings of .proto files. A "byte string" has one character per byte.

import { bytesOfLatin1, decodeUtf8, encodeUtf8, latin1Of, withoutBom } from "@varve/model";

const nonAscii = /[\x80-\uffff]/;

export function toByteString(text: string): string {
  return nonAscii.test(text) ? latin1Of(encodeUtf8(text)) : text;
}

export function fromByteString(byteString: string): string {
  return nonAscii.test(byteString) ? withoutBom(decodeUtf8(bytesOfLatin1(byteString))) : byteString;
}

const escapes: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };

/** Unescapes the content of a .proto string literal. The result has one character per byte. */
export function unescapeBytes(text: string): string {
  const sequence = /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|(u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/g;
  return toByteString(text).replace(sequence, (_, octal?: string, hex?: string, unicode?: string, other = "") => {
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8) & 0xff);
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    if (unicode !== undefined) return toByteString(String.fromCodePoint(Number.parseInt(unicode.slice(1), 16)));
    return escapes[other] ?? other;
  });
}

export function escapeBytes(byteString: string): string {
  return byteString.replace(/["\\]|[^ -~]/g, (character) =>
    character === '"' || character === "\\"
      ? `\\${character}`
      : `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`,
  );
}

/** Writes bytes as a .proto string literal. Valid UTF-8 stays readable. */
export function quote(byteString: string): string {
  const text = fromByteString(byteString);
  if (toByteString(text) !== byteString) return `"${escapeBytes(byteString)}"`;
  return `"${text.replace(/[^\xa0-\uffff]+/g, (run) => escapeBytes(toByteString(run)))}"`;
}
