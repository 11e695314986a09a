// Converts between bytes and text.

const strictDecoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Decodes UTF-8 exactly, with any byte order mark. Returns undefined for other bytes. */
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

export function toBase64(bytes: Uint8Array): string {
  return btoa(latin1Of(bytes));
}

/** Converts a key, value or header for JSON: to text if the bytes are UTF-8, and otherwise to `{ b64 }`. */
export function jsonFieldOf(bytes: Uint8Array | null): string | { readonly b64: string } | null {
  return bytes && (exactTextOf(bytes) ?? { b64: toBase64(bytes) });
}
