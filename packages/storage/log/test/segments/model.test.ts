// Compares a log with the reference model on random histories.

import { test } from "vitest";
import { History } from "./history.ts";

const seeds = 60;

async function playAll(deathsIn: number): Promise<void> {
  for (let seed = 1; seed <= seeds; seed++) {
    const history = new History(seed);
    try {
      await history.play(deathsIn);
    } catch (error) {
      throw new Error(`seed ${seed}\n${history.trace.join("\n")}`, { cause: error });
    }
  }
}

test(`a log matches the model over ${seeds} histories that crash between operations`, () => playAll(0));

test(`a log matches the model over ${seeds} histories that crash at any disk operation, including recovery`, () =>
  playAll(0.7));
