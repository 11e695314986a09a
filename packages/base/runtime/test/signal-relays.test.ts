// The relays through which older versions of Node follow a long-lived signal.

import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test, vi } from "vitest";
import { combineThroughRelays } from "../src/node/signal-relays.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

test("every follower aborts with the source's reason, also after a collection", async () => {
  const source = new AbortController();
  const reasons: unknown[] = [];
  for (let at = 0; at < 1_000; at += 1) {
    const combined = combineThroughRelays([combineThroughRelays([source.signal]), new AbortController().signal]);
    if (at % 100 === 0) combined.addEventListener("abort", () => reasons.push(combined.reason), { once: true });
  }
  await nextTurn();
  collect();
  source.abort("closed");
  expect(reasons).toEqual(Array(10).fill("closed"));
  expect(combineThroughRelays([source.signal]).reason).toBe("closed");
});

test("no signal is passed to AbortSignal.any more than 256 times", () => {
  const { signal } = new AbortController();
  using any = vi.spyOn(AbortSignal, "any");
  for (let at = 0; at < 1_000; at += 1) combineThroughRelays([signal]);
  const uses = Map.groupBy(any.mock.calls, ([signals]) => [...signals][0]);
  expect(Array.from(uses.values(), (calls) => calls.length)).toEqual([255, 256, 256, 233]);
});
