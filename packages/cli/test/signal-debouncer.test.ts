// Debouncing of repeated signals.

import { expect, test } from "vitest";
import { repeatedSignalMs, SignalDebouncer } from "../src/signal-debouncer.ts";

test("an immediate repeat is ignored, and a later one counts", () => {
  const interruptions = new SignalDebouncer();
  expect(interruptions.counts("SIGINT", 0)).toBe(true);
  expect(interruptions.counts("SIGINT", 3)).toBe(false);
  expect(interruptions.counts("SIGINT", repeatedSignalMs - 1)).toBe(false);
  expect(interruptions.counts("SIGINT", repeatedSignalMs)).toBe(true);
  expect(interruptions.counts("SIGINT", repeatedSignalMs + 3)).toBe(false);
});

test("a different signal is not a repeat", () => {
  const interruptions = new SignalDebouncer();
  expect(interruptions.counts("SIGINT", 0)).toBe(true);
  expect(interruptions.counts("SIGTERM", 1)).toBe(true);
});
