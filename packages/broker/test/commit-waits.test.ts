// How a leader adds up the time that its commits wait for each replica.

import type { Offset } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { CommitWaits, type TimedLeadership } from "../src/observations/commit-waits.ts";

interface Script {
  /** How long each of the replicas 1 to 3 takes for an append in this second. */
  readonly takesMs: (second: number) => readonly number[];
  readonly inSyncReplicas?: readonly number[];
  readonly demoted?: readonly number[];
  readonly intervalMs?: number;
  readonly idleMs?: number;
}

/** Makes 30 appends, each of which all replicas store before the next. */
function waitsAfter({ takesMs, inSyncReplicas = [1, 2, 3], demoted = [], intervalMs = 1_000, idleMs = 0 }: Script) {
  let nowMs = 0;
  const waits = new CommitWaits({ monotonicMs: () => nowMs } as Clock, (id) => demoted.includes(id));
  const ends = new Map<number, number>();
  const leadership: TimedLeadership = {
    replicas: [1, 2, 3],
    inSyncReplicas,
    isOver: false,
    onProgress: undefined,
    hasSecured: (id, end) => (ends.get(id) ?? 0) >= end,
  };
  for (let end = 1; end <= 30; end += 1) {
    const startMs = end * intervalMs;
    nowMs = startMs;
    waits.appended(leadership, end as Offset);
    for (const [at, tookMs] of [...takesMs(startMs / 1_000).entries()].sort(([, one], [, other]) => one - other)) {
      nowMs = startMs + tookMs;
      ends.set(at + 1, end);
      leadership.onProgress?.();
    }
    waits.tick();
  }
  expect(leadership.onProgress).toBeUndefined();
  nowMs += idleMs;
  return Object.fromEntries(waits.waits.map(({ brokerId, ...wait }) => [brokerId, wait]));
}

test.each([1_000, 6_000])(
  "the slowest replica's wait is its lag behind the next, at a write in %i ms",
  (intervalMs) => {
    expect(waitsAfter({ takesMs: () => [5, 10, 210], intervalMs })).toMatchObject({
      1: { sustainedMs: 0 },
      2: { sustainedMs: 0, baseMs: 210 },
      3: { sustainedMs: 200, peakMs: 200, baseMs: 10 },
    });
  },
);

test("a replica outside the ISR hides no wait, and is measured only if it is demoted", () => {
  const script = { takesMs: () => [105, 5, 500], inSyncReplicas: [1, 2] };
  expect(waitsAfter(script)[1]).toMatchObject({ sustainedMs: 100, hasOnePeer: true });
  expect(waitsAfter(script)[3]).toBeUndefined();
  expect(waitsAfter({ ...script, demoted: [3] })[3]).toMatchObject({
    sustainedMs: 395,
    baseMs: 105,
    hasOnePeer: false,
  });
});

test("one hiccup counts for nothing, and recurring ones add up", () => {
  const hiccups = (isSlow: (second: number) => boolean) =>
    waitsAfter({ takesMs: (second) => [5, 5, isSlow(second) ? 805 : 5] })[3];
  expect(hiccups((second) => second >= 22 && second <= 25)).toMatchObject({ sustainedMs: 0, peakMs: 0 });
  expect(hiccups((second) => second % 10 === 5)).toMatchObject({ sustainedMs: 50, peakMs: 0 });
  expect(hiccups((second) => second % 4 === 0)).toMatchObject({ sustainedMs: 200, peakMs: 800 });
});

test("waits lapse once the writes have stopped", () => {
  expect(waitsAfter({ takesMs: () => [5, 5, 200], idleMs: 12_000 })).toEqual({});
});
