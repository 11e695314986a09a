// Splitting of large admin requests.

import { expect, test } from "vitest";
import { inChunks } from "../src/queries/in-chunks.ts";

test("chunks are filled to the limit, and outcomes keep their order", async () => {
  const calls: (readonly number[])[] = [];
  const call = async (piece: readonly number[]) => {
    calls.push(piece);
    return piece.map((wanted) => -wanted);
  };
  expect(await inChunks([1, 2, 3, 4, 5], 2, call)).toEqual([-1, -2, -3, -4, -5]);
  expect(calls).toEqual([[1, 2], [3, 4], [5]]);
  expect(await inChunks([], 2, call)).toEqual([]);
  expect(calls).toHaveLength(3);
});
