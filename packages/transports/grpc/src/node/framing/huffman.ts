// Decodes HPACK's Huffman code. Source: RFC 7541, 5.2 and appendix B.

import { Buffer } from "node:buffer";
import { errorCodes } from "../session.ts";
import { ProtocolError } from "./frames.ts";

/**
 * HPACK's Huffman code, as the bytes that have a code of each length in bits. The code is canonical: codes count
 * up through this list. The last code of all marks the end of a string, and must not be sent.
 */
const bytesByLength: Readonly<Record<number, string>> = {
  5: "012aceiost",
  6: " %-./3456789=A_bdfghlmnpru",
  7: ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
  8: "&*,;XZ",
  10: '!"()?',
  11: "'+|",
  12: "#>",
  13: "\x00$@[]~",
  14: "^}",
  15: "<`{",
  19: "\\\xc3\xd0",
  20: "\x80\x82\x83\xa2\xb8\xc2\xe0\xe2",
  21: "\x99\xa1\xa7\xac\xb0\xb1\xb3\xd1\xd8\xd9\xe3\xe5\xe6",
  22: "\x81\x84\x85\x86\x88\x92\x9a\x9c\xa0\xa3\xa4\xa9\xaa\xad\xb2\xb5\xb9\xba\xbb\xbd\xbe\xc4\xc6\xe4\xe8\xe9",
  23: "\x01\x87\x89\x8a\x8b\x8c\x8d\x8f\x93\x95\x96\x97\x98\x9b\x9d\x9e\xa5\xa6\xa8\xae\xaf\xb4\xb6\xb7\xbc\xbf\xc5\xe7\xef",
  24: "\x09\x8e\x90\x91\x94\x9f\xab\xce\xd7\xe1\xec\xed",
  25: "\xc7\xcf\xea\xeb",
  26: "\xc0\xc1\xc8\xc9\xca\xcd\xd2\xd5\xda\xdb\xee\xf0\xf2\xf3\xff",
  27: "\xcb\xcc\xd3\xd4\xd6\xdd\xde\xdf\xf1\xf4\xf5\xf6\xf7\xf8\xfa\xfb\xfc\xfd\xfe",
  28: "\x02\x03\x04\x05\x06\x07\x08\x0b\x0c\x0e\x0f\x10\x11\x12\x13\x14\x15\x17\x18\x19\x1a\x1b\x1c\x1d\x1e\x1f\x7f\xdc\xf9",
  30: "\x0a\x0d\x16",
};
const codeBitsMin = 5;
const codeBitsMax = 30;
/** `bytesByLength` without gaps, which is several times faster to index. */
const candidatesByLength = Array.from({ length: codeBitsMax + 1 }, (_, bits) =>
  Buffer.from(bytesByLength[bits] ?? "", "latin1"),
);
const countsByLength = Uint8Array.from(candidatesByLength, ({ length }) => length);

/**
 * Decodes a Huffman-coded HPACK string.
 * @returns the bytes as Latin-1.
 * @throws {ProtocolError}
 */
export function decodeHuffman(bytes: Uint8Array): string {
  const decoded = Buffer.allocUnsafe(Math.floor((8 * bytes.length) / codeBitsMin));
  let length = 0;
  // The bits read so far, and their value less the first code of that length.
  let bits = 0;
  let rank = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    for (let shift = 7; shift >= 0; shift--) {
      rank = (rank << 1) | ((byte >> shift) & 1);
      const count = countsByLength[++bits]!;
      if (rank < count) {
        decoded[length++] = candidatesByLength[bits]![rank]!;
        bits = 0;
        rank = 0;
      } else if (bits === codeBitsMax) throw new ProtocolError(errorCodes.compression, "a header has an end mark");
      else rank -= count;
    }
  }
  const padding = (1 << bits) - 1;
  if (bits > 7 || ((bytes.at(-1) ?? 0) & padding) !== padding)
    throw new ProtocolError(errorCodes.compression, "a header has invalid padding");
  return decoded.toString("latin1", 0, length);
}
