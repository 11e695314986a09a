// Random controller histories: safety holds after every event, and every kind of event occurs.

import { expect, test } from "vitest";
import { drawnHistory } from "../quorum/history.ts";

const seedsEach = 18;
const total = new Map<string, number>();

test.each([1, 2, 3, 4, 5, 6])(`${seedsEach} random histories break no promise (part %i of 6)`, async (part) => {
  const first = 1 + (part - 1) * seedsEach;
  for (let seed = first; seed < first + seedsEach; seed++) {
    for (const [what, count] of await drawnHistory(seed)) total.set(what, (total.get(what) ?? 0) + count);
  }
});

test("every kind of event has happened in them", () => {
  const events = [
    ...["committed", "lost", "read", "snapshot", "installed snapshot"],
    ...[
      "die",
      "dieAtEffect",
      "cut",
      "breakStreams",
      "pause",
      "failSync",
      "forget",
      "forgetPromises",
      "loseDisk",
      "resign",
      "close",
    ],
    ...["added", "removed"],
  ];
  for (const event of events) expect(total.get(event) ?? 0, event).toBeGreaterThan(10);
});
