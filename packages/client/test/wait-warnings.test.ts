// When a run of retries becomes a warning.

import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { outageGapMs, subjectsPerOutageMax, type Wait, WaitWarnings } from "../src/base/retries/wait-warnings.ts";

const diskFull = { code: "KAFKA_STORAGE_ERROR", message: "the disk is full" };

function start() {
  let nowMs = 0;
  const warnings: string[] = [];
  const waits = new WaitWarnings({ monotonicMs: () => nowMs } as Clock, (message) => warnings.push(message));
  /** Fails each wait once a second. */
  const retry = (failing: readonly Wait[], cause: typeof diskFull, seconds: number) => {
    for (let second = 0; second < seconds; second += 1, nowMs += 1_000)
      for (const wait of failing) wait.retrying(cause);
  };
  return { waits, warnings, retry };
}

test("warns once per cause, and again in the next outage", () => {
  const { waits, warnings, retry } = start();
  const wait = waits.track("a is waiting");
  retry([wait], diskFull, 100);
  retry([wait], { code: "NOT_ENOUGH_REPLICAS", message: "too few replicas" }, 100);
  expect(warnings).toEqual([
    "a is waiting (5 s so far): the disk is full",
    "a is waiting (5 s so far): too few replicas",
  ]);
  wait.end();
  retry([], diskFull, outageGapMs / 1_000);
  retry([wait], diskFull, 6);
  expect(warnings).toHaveLength(3);
});

test("short failures with progress between them do not add up", () => {
  const { waits, warnings, retry } = start();
  const wait = waits.track("a is waiting");
  for (let outages = 0; outages < 10; outages += 1) {
    retry([wait], diskFull, 4);
    wait.end();
  }
  expect(warnings).toEqual([]);
});

test("a failover is reported only if it lasts far longer than usual", () => {
  const { waits, warnings, retry } = start();
  const wait = waits.track("a is waiting");
  retry([wait], { code: "NETWORK_EXCEPTION", message: "no response" }, 9);
  retry([wait], { code: "COORDINATOR_NOT_AVAILABLE", message: "no leader" }, 2);
  retry([wait], { code: "NOT_COORDINATOR", message: "moved" }, 2);
  expect(warnings).toEqual([]);
  retry([wait], { code: "NETWORK_EXCEPTION", message: "no response" }, 60);
  expect(warnings).toEqual(["a is waiting (20 s so far): no response"]);
});

test("a thousand waits in one outage give a few warnings", () => {
  const { waits, warnings, retry } = start();
  const all = Array.from({ length: 1_000 }, (_, at) => waits.track(`group ${Math.floor(at / 10)} is waiting`));
  retry(all, diskFull, 100);
  expect(new Set(warnings).size).toBe(subjectsPerOutageMax);
  expect(warnings).toHaveLength(subjectsPerOutageMax);
});
