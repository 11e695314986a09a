// CRC-32C (Castagnoli) in JavaScript, for short inputs and where the native module is missing.
// Source: RFC 3720, appendix B.4; the slicing-by-8 method of Kounavis and Berry (2005).

export const crc32cPolynomial = 0x82f63b78;

const tables = /* @__PURE__ */ buildTables();

/**
 * Builds the CRC lookup tables, eight of 256 entries in one array. Entry i of table k is the checksum of byte i
 * followed by k zero bytes.
 */
function buildTables(): Int32Array {
  const built = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) !== 0 ? (crc >>> 1) ^ crc32cPolynomial : crc >>> 1;
    built[byte] = crc;
  }
  for (let byte = 0; byte < 256; byte++) {
    for (let table = 1; table < 8; table++) {
      const shorter = built[(table - 1) * 256 + byte]!;
      built[table * 256 + byte] = (shorter >>> 8) ^ built[shorter & 0xff]!;
    }
  }
  return built;
}

/** Computes the unsigned CRC-32C of `bytes[from, to)` in plain JavaScript. */
export function crc32cInScript(bytes: Uint8Array, from = 0, to: number = bytes.length): number {
  const t = tables;
  let crc = -1;
  let at = from;
  for (const stop = to - 7; at < stop; at += 8) {
    crc ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    crc =
      t[1792 + (crc & 0xff)]! ^
      t[1536 + ((crc >>> 8) & 0xff)]! ^
      t[1280 + ((crc >>> 16) & 0xff)]! ^
      t[1024 + (crc >>> 24)]! ^
      t[768 + bytes[at + 4]!]! ^
      t[512 + bytes[at + 5]!]! ^
      t[256 + bytes[at + 6]!]! ^
      t[bytes[at + 7]!]!;
  }
  for (; at < to; at++) crc = t[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
