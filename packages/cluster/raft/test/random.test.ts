// Runs random histories on a quorum: lost, late, repeated and reordered messages, slow writes, crashes before and
// after a write, cut links, membership changes and snapshots. Every invariant must hold after every event, and the
// quorum must work once the faults are healed.

import { expect, test } from "vitest";
import { drawnHistory, type HistoryCounts } from "./random-history.ts";

const seeds = 300;

test(`${seeds} random histories keep every invariant, and every kind of event happens in them`, () => {
  const total = new Map<string, number>();
  for (let seed = 1; seed <= seeds; seed++) {
    let counts: HistoryCounts;
    try {
      counts = drawnHistory(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
    for (const [what, count] of counts) total.set(what, (total.get(what) ?? 0) + count);
  }
  const events = [
    "elected",
    "payload",
    "configuration",
    "empty",
    "read",
    "crash",
    "written crash",
    "cut",
    "snapshot",
    "restored",
    "transfer",
    "lost",
    "stuck",
    "urgent",
    "lost log",
    "lost disk",
  ];
  for (const event of events) expect(total.get(event) ?? 0, event).toBeGreaterThan(20);
  // This event is rare, since it needs many conditions at once.
  expect(total.get("defect") ?? 0, "defect").toBeGreaterThan(0);
});
