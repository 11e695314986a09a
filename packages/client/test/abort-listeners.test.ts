// Node 20 warns of a signal with more than ten listeners.

import { getEventListeners } from "node:events";
import { untilAborted } from "@varve/runtime";
import { expect, test } from "vitest";
import { withDeadline } from "../src/base/retries/deadline.ts";
import { hedgedRequest } from "../src/connection/brokers/hedged-request.ts";

const never = new Promise<never>(() => {});

function manualClock() {
  const timers: (() => void)[] = [];
  return { timers, setTimer: (_ms, fire) => timers.push(fire) && { cancel() {} } };
}

test("concurrent calls share one listener on a signal, and all end with it", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  await untilAborted(Promise.resolve(), signal);
  await expect.poll(() => getEventListeners(signal, "abort")).toEqual([]);
  const calls = Array.from({ length: 20 }, () => [
    untilAborted(never, signal),
    withDeadline(manualClock(), 1, "waiting", signal, (within) => untilAborted(never, within)),
  ]).flat();
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  controller.abort("closed");
  expect(await Promise.allSettled(calls)).toEqual(calls.map(() => ({ status: "rejected", reason: "closed" })));
});

test("each attempt of a hedged request has its own signal", async () => {
  const clock = manualClock();
  const controller = new AbortController();
  const signals = new Set<AbortSignal>();
  const send = (_address, signal) => signals.add(signal) && never;
  const options = { clock, addresses: ["a"], send, prefersTlsError: false, onUnresponsive() {} };
  const request = hedgedRequest(options, controller.signal);
  for (let at = 0; at < 11; at += 1) clock.timers[at]!();
  controller.abort("closed");
  await expect(request).rejects.toBe("closed");
  expect([...signals].map(({ reason }) => reason)).toEqual(Array(12).fill("closed"));
});
