// Which empty and redriven batches a Fetch response keeps.

import { batchHeaderBytes, recordCountOf } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { dropEmptyBatches } from "../src/handlers/data/empty-batches.ts";

/** One batch header per letter: upper case has a record, lower case is empty, and R is redriven. */
function chunkOf(letters: string): Buffer {
  const headers = [...letters].map((letter) => {
    const header = Buffer.alloc(batchHeaderBytes, letter);
    header.writeInt32BE(batchHeaderBytes - 12, 8);
    header.writeInt16BE(letter === "R" ? 0x4000 : 0, 21);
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
  ["ARB RC", "A B C"],
])("chunks %s are sent as %s", (stored, sent) => {
  expect(dropEmptyBatches(stored.split(" ").map(chunkOf), nodeCompression)).toEqual(sent.split(" ").map(chunkOf));
});

test("a redriven batch at the end is sent without its records", () => {
  const sent = dropEmptyBatches([chunkOf("AR")], nodeCompression);
  expect(sent.map((chunk) => recordCountOf(chunk, 0))).toEqual([1, 0]);
});
