// Converts between bytes and text: UTF-8, JSON, Latin-1, base64 and hex.
//
// A default `TextDecoder` drops a leading byte order mark (BOM), which would give two keys the same text. The UTF-8
// functions here keep it. A caller that reads a document, where the BOM is not content, applies `withoutBom`.

declare const btoa: (latin1: string) => string;
declare const atob: (base64: string) => string;

const encoder = /* @__PURE__ */ new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true });
const strictDecoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Encodes text as UTF-8. A lone surrogate becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array<ArrayBuffer> {
  return encoder.encode(text);
}

/** Decodes UTF-8, and keeps a leading BOM. Invalid bytes become U+FFFD. */
export function decodeUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/**
 * Decodes UTF-8, and keeps a leading BOM.
 * @throws {TypeError} if the bytes are invalid.
 */
export function decodeUtf8Strictly(bytes: Uint8Array): string {
  return strictDecoder.decode(bytes);
}

/** Decodes UTF-8, and keeps a leading BOM. Returns undefined if the bytes are invalid. */
export function exactTextOf(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export function isUtf8(bytes: Uint8Array): boolean {
  return exactTextOf(bytes) !== undefined;
}

export function withoutBom(text: string): string {
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text;
}

export function encodeJson(value: unknown): Uint8Array<ArrayBuffer> {
  return encodeUtf8(JSON.stringify(value));
}

/**
 * Parses JSON in UTF-8, and skips a leading BOM. Does not check that the value is a `Value`.
 * @throws {SyntaxError}
 */
export function decodeJson<Value = unknown>(bytes: Uint8Array): Value {
  return JSON.parse(withoutBom(decodeUtf8(bytes)));
}

/** Returns the encoding that a file's BOM names, or UTF-8. Windows PowerShell redirects output as UTF-16. */
export function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/**
 * Decodes a user's file in the encoding that its BOM names, and drops the BOM. Invalid bytes become U+FFFD.
 * @param fatal throws a `TypeError` for invalid bytes instead.
 */
export function decodeFile(bytes: Uint8Array, fatal = false): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes);
}

/** Like {@link decodeFile}, but returns undefined if the bytes are invalid. */
export function tryDecodeFile(bytes: Uint8Array): string | undefined {
  try {
    return decodeFile(bytes, true);
  } catch {
    return undefined;
  }
}

/** Converts bytes to a string with one character for each. */
export function latin1Of(bytes: Uint8Array): string {
  // Bounds the arguments of one call.
  const step = 4_096;
  if (bytes.length <= step) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  let text = "";
  for (let at = 0; at < bytes.length; at += step) text += latin1Of(bytes.subarray(at, at + step));
  return text;
}

export function bytesOfLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Encodes bytes, or a string with one character for each, as standard base64 with padding. */
export function toBase64(bytes: Uint8Array | string): string {
  return btoa(typeof bytes === "string" ? bytes : latin1Of(bytes));
}

/**
 * Decodes standard base64 to a string with one character for each byte. Padding is optional, and spaces and line
 * ends are skipped.
 * @throws if the text is not base64.
 */
export function latin1OfBase64(text: string): string {
  return atob(text);
}

/** Like {@link latin1OfBase64}, but returns bytes. */
export function fromBase64(text: string): Uint8Array {
  return bytesOfLatin1(latin1OfBase64(text));
}

/** Converts base64 in the URL-safe alphabet to the standard one, which it leaves unchanged. */
export function standardBase64Of(text: string): string {
  return text.replaceAll("-", "+").replaceAll("_", "/");
}

const hexPairs = /* @__PURE__ */ Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** Formats each byte as two lowercase hexadecimal digits. */
export function toHex(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += hexPairs[byte];
  return text;
}

/** Decodes pairs of hexadecimal digits, which the caller has validated. */
export function fromHex(hex: string): Uint8Array {
  return new Uint8Array(hex.length >> 1).map((_, at) => Number.parseInt(hex.slice(2 * at, 2 * at + 2), 16));
}

/** Converts a key, value or header for JSON: to text if the bytes are UTF-8, and otherwise to `{ b64 }`. */
export function jsonFieldOf(bytes: Uint8Array | null): string | { readonly b64: string } | null {
  return bytes && (exactTextOf(bytes) ?? { b64: toBase64(bytes) });
}
