// Recognizes files that cannot be read as text, by their first bytes.

import type { Buffer } from "node:buffer";

/** File formats that cannot be read as input: a pattern for their first bytes in hex, and a description with advice. */
const foreignFormats: readonly (readonly [RegExp, string])[] = [
  [/^(fffe0000|0000feff)/, "UTF-32; convert it to UTF-8"],
  [/^(504b0304|d0cf11e0)/, "a ZIP archive or a workbook; extract it, or export it as CSV"],
  [/^1f8b08/, "compressed with gzip; pipe it through zcat"],
  [/^28b52ffd/, "compressed with zstd; pipe it through zstdcat"],
  [/^425a683.314159/, "compressed with bzip2; pipe it through bzcat"],
  [/^fd377a585a00/, "compressed with xz; pipe it through xzcat"],
  [/^04224d18/, "compressed with LZ4; pipe it through lz4cat"],
  [/^(5041523115|4f626a01)/, "a Parquet or Avro file; export it as JSON lines"],
  [/^.{512}007573746172/, "a tar archive; extract it"],
  [/^(00)?((?!00)..00){3}/, "probably UTF-16 without a byte order mark; convert it to UTF-8"],
];

/** Recognizes a file that cannot be read as text by its first bytes, and says what it is and what to do about it. */
export function foreignFormatOf(head: Buffer): string | undefined {
  const hex = head.toString("hex", 0, 262);
  return foreignFormats.find(([magic]) => magic.test(hex))?.[1];
}
