import { expect, test } from "vitest";
import { Fifo } from "../src/fifo.ts";

test("keeps its order while it wraps, grows and shrinks", () => {
  const fifo = new Fifo();
  const model = [];
  let next = 0;
  for (const [pushes, shifts] of [
    [5, 3],
    [9, 4],
    [200, 207],
    [3, 5],
    [20, 1],
  ]) {
    for (let count = 0; count < pushes; count++) {
      fifo.push(next);
      model.push(next++);
    }
    for (let count = 0; count < shifts; count++) expect(fifo.shift()).toBe(model.shift());
    const ends = { size: fifo.size, first: fifo.at(0), last: fifo.at(-1), beyond: fifo.at(fifo.size) };
    expect(ends).toEqual({ size: model.length, first: model.at(0), last: model.at(-1), beyond: undefined });
  }
});
