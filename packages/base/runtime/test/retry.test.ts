// Delays, errors and cancellation of the retry loop, on a virtual clock.

import { expect, test } from "vitest";
import { type Clock, exactBackoff, retry, retryUntilAborted } from "../src/index.ts";

/** Each timer fires in the next microtask, and moves the time. */
function virtualClock(): Clock {
  let nowMs = 0;
  return {
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    defer: queueMicrotask,
    setTimer(delayMs, callback) {
      nowMs += delayMs;
      queueMicrotask(callback);
      return { cancel() {} };
    },
  };
}

const fail = (failures = 0): Promise<never> => Promise.reject(new Error(`failure ${failures + 1}`));

test("the backoff doubles up to its cap, until an attempt succeeds", async () => {
  const clock = virtualClock();
  const startsMs: number[] = [];
  const attempt = async (failures: number) => {
    startsMs.push(clock.monotonicMs());
    return failures < 4 ? fail() : "done";
  };
  expect(await retry(attempt, { clock, backoff: exactBackoff(10, 30), shouldRetry: () => true })).toBe("done");
  expect(startsMs).toEqual([0, 10, 30, 60, 90]);
});

test("a declined error is thrown without a further backoff", async () => {
  const clock = virtualClock();
  const retrying = retry(fail, { clock, backoff: 100, shouldRetry: (_error, failures) => failures < 3 });
  await expect(retrying).rejects.toThrow("failure 3");
  expect(clock.monotonicMs()).toBe(200);
});

test("an abort fails `retry` with its reason, and ends `retryUntilAborted` quietly", async () => {
  for (const run of [retry, retryUntilAborted]) {
    const caller = new AbortController();
    const running = run(fail, { clock: virtualClock(), signal: caller.signal, backoff: 100, shouldRetry: () => true });
    caller.abort(new Error("closing"));
    if (run === retry) await expect(running).rejects.toThrow("closing");
    else await expect(running).resolves.toBeUndefined();
  }
});

test("`retryUntilAborted` throws a declined error, and starts no attempt after an abort", async () => {
  const policy = { clock: virtualClock(), backoff: 100, shouldRetry: () => false };
  const { signal } = new AbortController();
  await expect(retryUntilAborted(fail, { ...policy, signal })).rejects.toThrow("failure 1");
  await expect(retryUntilAborted(fail, { ...policy, signal: AbortSignal.abort() })).resolves.toBeUndefined();
});
