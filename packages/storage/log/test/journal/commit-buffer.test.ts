// Commits are written as whole pages, so that the kernel never has to read one first.

import { expect, test } from "vitest";
import { CommitBuffer } from "../../src/journal/commit-buffer.ts";
import { partitionBytes } from "../../src/journal/frame.ts";
import { partition } from "../harness.ts";
import { scriptCompression } from "../history/batches.ts";

test.each([
  [56, 4_096],
  [4_096, 4_096],
  [4_097, 8_192],
  [200_001, 200_704],
])("a commit of %i bytes is zero-padded to %i", (frameBytes, writtenBytes) => {
  const buffer = new CommitBuffer();
  buffer.bytes.fill(0xff);
  buffer.put("create", partitionBytes(partition(0)), 1, frameBytes);
  const written = buffer.seal({ number: 1, salt: 2 }, scriptCompression);
  expect(written.length).toBe(writtenBytes);
  expect(written.subarray(frameBytes)).toEqual(new Uint8Array(writtenBytes - frameBytes));
});
