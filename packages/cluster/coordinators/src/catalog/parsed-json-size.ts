// Estimates the heap of a parsed JSON object from its text. Many short tags or arguments take ten times their text.

const [quote, backslash, comma, colon] = [0x22, 0x5c, 0x2c, 0x3a];
const [openArray, closeArray, openObject, closeObject] = [0x5b, 0x5d, 0x7b, 0x7d];
/** From this lead byte on, UTF-8 encodes characters that make V8 store a whole string with two bytes for each. */
const wideLeadByteMin = 0xc4;

const containerBytes = 88;
const itemBytes = 24;
/**
 * The estimated heap of a JSON member whose name a client has chosen: a string, and a hidden class or a slot in a
 * dictionary.
 */
const memberBytes = 112;

/**
 * Estimates the heap of a JSON value once it is parsed. The outer object's own members have a fixed shape, so only
 * their text counts.
 */
export function parsedJsonBytes(json: Uint8Array): number {
  let bytes = json.length;
  let depth = 0;
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at]!;
    if (byte === quote) {
      const start = at;
      let isWide = false;
      for (at += 1; at < json.length && json[at] !== quote; at += json[at] === backslash ? 2 : 1)
        isWide ||= json[at]! >= wideLeadByteMin;
      if (isWide) bytes += at - start;
    } else if (byte === openArray || byte === openObject) {
      depth += 1;
      if (depth > 1) bytes += containerBytes;
    } else if (byte === closeArray || byte === closeObject) depth -= 1;
    else if (depth > 1 && byte === comma) bytes += itemBytes;
    else if (depth > 1 && byte === colon) bytes += memberBytes;
  }
  return bytes;
}
