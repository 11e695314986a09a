// The relay's bound on dead letters, against a staging topic in which some queues' targets store nothing.

import { compileJobFilter } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { groupHeader, LettersInFlight } from "../src/dead-letters/letters-in-flight.ts";

const encoder = new TextEncoder();

/**
 * Takes letters in order for a minute, as the relay does. Only those of the queue "healthy" end.
 * @param backlog the queue and count of each run of letters.
 */
function relay(backlog: readonly (readonly [string, number])[], letterBytes: number) {
  let nowMs = 0;
  let onTimer: (() => void) | undefined;
  const clock = { monotonicMs: () => nowMs, setTimer: (_: number, run: () => void) => (onTimer = run) };
  const inFlight = new LettersInFlight(clock as unknown as Clock, () => {});
  const runs = backlog.map(([queue, left]) => ({ queue, left }));
  let [held, passed] = [0, 0];
  for (; nowMs < 60_000; nowMs += 250) {
    const due = onTimer;
    onTimer = undefined;
    due?.();
    const passes = inFlight.filter === undefined ? () => true : compileJobFilter(inFlight.filter);
    for (const run of runs) {
      if (run.left === 0 || !passes({ key: null, headers: [{ key: groupHeader, value: encoder.encode(run.queue) }] }))
        continue;
      for (; run.left > 0 && inFlight.credit() > 0; run.left -= 1) {
        const ended = inFlight.add(run.queue, letterBytes);
        if (run.queue === "healthy") ended();
        if (run.queue === "healthy") passed += 1;
        else held += 1;
      }
      if (run.left > 0) break;
    }
  }
  return { passed, held, heldBytes: held * letterBytes };
}

const blocked = (queues: number, letters: number) =>
  Array.from({ length: queues }, (_, at) => [`orders.region-${at}`, letters] as const);

test.each([
  [9, 5_000, 100],
  [200, 5_000, 100],
  [200, 100, 100_000],
  [10_000, 1, 100],
])("%i blocked queues with %i letters of %i bytes each hold up no other", (queues, letters, bytes) => {
  expect(relay([...blocked(queues, letters), ["healthy", 3_000]], bytes).passed).toBe(3_000);
});

test("the letters of blocked queues take bounded memory", () => {
  expect(relay(blocked(1_000, 5_000), 100).held).toBeLessThanOrEqual(32_000);
  expect(relay(blocked(1_000, 5_000), 1_048_576).heldBytes).toBeLessThanOrEqual(134_217_728);
});
