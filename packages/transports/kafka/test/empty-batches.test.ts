// Which of compaction's empty batches a Fetch response keeps.

import { batchHeaderBytes } from "@varve/record";
import { expect, test } from "vitest";
import { dropEmptyBatches } from "../src/handlers/data/empty-batches.ts";

/** One batch header per letter: upper case has a record, lower case is empty. */
function chunkOf(letters: string): Buffer {
  const headers = [...letters].map((letter) => {
    const header = Buffer.alloc(batchHeaderBytes, letter);
    header.writeInt32BE(batchHeaderBytes - 12, 8);
    header.writeInt32BE(letter === letter.toUpperCase() ? 1 : 0, 57);
    return header;
  });
  return Buffer.concat(headers);
}

test.each([
  ["AB C", "AB C"],
  ["abCdeFG", "C FG"],
  ["Ab cd Efg", "A E g"],
  ["ab c", "c"],
])("chunks %s are sent as %s", (stored, sent) => {
  expect(dropEmptyBatches(stored.split(" ").map(chunkOf))).toEqual(sent.split(" ").map(chunkOf));
});
