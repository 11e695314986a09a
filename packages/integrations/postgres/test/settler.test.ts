// When sent rows are moved out of the pending table.

import { setTimeout } from "node:timers/promises";
import { beforeEach, expect, test, vi } from "vitest";
import { moveIntervalMs, Settler, waitingRowsMax } from "../src/outbox/settler.ts";

vi.mock("node:timers/promises", () => ({ setTimeout: vi.fn() }));

beforeEach(() => {
  vi.useFakeTimers();
  vi.mocked(setTimeout).mockImplementation((ms) => new Promise((resolve) => globalThis.setTimeout(resolve, ms)));
  return () => void vi.useRealTimers();
});

const batchOf = (batch: number, length = 1) => ({
  batch,
  rows: Array.from({ length }, () => ["0", `row of ${batch}`]),
});

/** A settler whose moves last until the test ends them. */
function settlerWithMoves() {
  const moves: ({ batches: number[] } & PromiseWithResolvers<void>)[] = [];
  const settle = (markers) => {
    moves.push({ batches: markers.map(({ batch }) => batch), ...Promise.withResolvers() });
    return moves.at(-1)!.promise;
  };
  const settler = new Settler({ settle, signal: new AbortController().signal });
  return { settler, moves, batches: () => moves.map(({ batches }) => batches) };
}

test("the first batch is moved at once, and those that follow share a move", async () => {
  const { settler, moves, batches } = settlerWithMoves();
  for (const batch of [1, 2, 3]) await settler.add(batchOf(batch));
  expect(settler.rowIds).toEqual(["row of 1", "row of 2", "row of 3"]);
  moves[0]!.resolve();
  await vi.advanceTimersByTimeAsync(moveIntervalMs - 1);
  expect(batches()).toEqual([[1]]);
  await vi.advanceTimersByTimeAsync(1);
  expect(batches()).toEqual([[1], [2, 3]]);
  expect(settler.rowIds).toEqual(["row of 2", "row of 3"]);
});

test("many waiting rows hold the sender back until the last move has ended", async () => {
  const { settler, moves, batches } = settlerWithMoves();
  await settler.add(batchOf(1));
  const added = vi.fn();
  void settler.add(batchOf(2, waitingRowsMax)).then(added);
  await vi.advanceTimersByTimeAsync(10 * moveIntervalMs);
  expect(added).not.toHaveBeenCalled();
  moves[0]!.resolve();
  await vi.advanceTimersByTimeAsync(0);
  expect(added).toHaveBeenCalled();
  expect(batches()).toEqual([[1], [2]]);
});

test("no move follows one that has failed, and its rows stay excluded", async () => {
  const { settler, moves, batches } = settlerWithMoves();
  for (const batch of [1, 2]) await settler.add(batchOf(batch));
  moves[0]!.reject(new Error("superseded"));
  await expect(settler.failed).rejects.toThrow("superseded");
  await expect(settler.flush()).rejects.toThrow("superseded");
  await vi.advanceTimersByTimeAsync(10 * moveIntervalMs);
  expect(batches()).toEqual([[1]]);
  expect(settler.rowIds).toEqual(["row of 1", "row of 2"]);
});
