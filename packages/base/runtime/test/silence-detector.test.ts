import { expect, test } from "vitest";
import type { Clock } from "../src/clock.ts";
import { PauseHistory, type PeerInterest, SilenceDetector } from "../src/silence-detector.ts";

/** A detector with a timeout of 1 s, whose peer responds after `responseMs`. */
function watchedPeer() {
  let nowMs = 0;
  let pending: { readonly sentMs: number; readonly resolve: () => void } | undefined;
  const peer = { responseMs: 0, probes: 0 };
  const clock = { monotonicMs: () => nowMs } as Clock;
  const pauses = new PauseHistory(clock, 1_000);
  const detector = new SilenceDetector({
    clock,
    peer: 2,
    pauses,
    timeoutMs: 1_000,
    timeoutMsMax: 6_000,
    probe: () =>
      new Promise<void>((resolve) => {
        peer.probes += 1;
        pending = { sentMs: nowMs, resolve };
      }),
  });
  /** @returns the states seen. */
  async function run(durationMs: number, interest: PeerInterest = "awaited", beforeTick = () => {}) {
    const states = new Set<string>();
    for (const untilMs = nowMs + durationMs; nowMs < untilMs; nowMs += 100) {
      beforeTick();
      detector.tick(100, interest);
      states.add(detector.state);
      if (pending !== undefined && nowMs - pending.sentMs >= peer.responseMs) pending.resolve();
      await new Promise((resolve) => setImmediate(resolve));
    }
    return [...states];
  }
  return { peer, detector, pauses, run };
}

test("a peer that sends messages is not probed, and an idle one about once per timeout", async () => {
  const { peer, detector, run } = watchedPeer();
  await run(5_000, "awaited", () => detector.heard());
  await run(5_000, "none");
  expect(peer.probes).toBe(0);
  await run(9_000, "watched");
  expect(peer.probes).toBe(10);
});

test("silence counts from the first probe, and any message ends it", async () => {
  const { peer, detector, run } = watchedPeer();
  peer.responseMs = Number.POSITIVE_INFINITY;
  expect(await run(1_000)).toEqual(["responsive", "overdue"]);
  expect(await run(100)).toEqual(["silent"]);
  detector.heard();
  expect(detector.state).toBe("responsive");
});

test.each([
  { seenMs: 2_500, isReported: false, backoffMs: 5_000 },
  { seenMs: 2_500, isReported: true, backoffMs: 0 },
  { seenMs: 1_500, isReported: true, backoffMs: 5_000 },
  { seenMs: 500, isReported: true, backoffMs: 0 },
])("a pause includes the time that only another observer saw: %j", async ({ seenMs, isReported, backoffMs }) => {
  const { peer, detector, pauses, run } = watchedPeer();
  peer.responseMs = Number.POSITIVE_INFINITY;
  await run(100);
  if (isReported) detector.noteSilentElsewhere();
  await run(seenMs);
  detector.heard();
  await run(100);
  expect(pauses.backoffMs(3)).toBe(backoffMs);
});

test("a stall of the observer takes back as much silence as it lasted", async () => {
  const { peer, detector, run } = watchedPeer();
  peer.responseMs = Number.POSITIVE_INFINITY;
  await run(1_000);
  detector.tick(-500, "awaited");
  expect(await run(500)).toEqual(["overdue"]);
  expect(await run(100)).toEqual(["silent"]);
});

test("the timeout grows with the latency of a link that fills up, and shrinks a minute after it drains", async () => {
  const { peer, detector, run } = watchedPeer();
  for (peer.responseMs of [400, 1_200, 3_000]) expect(await run(2 * peer.responseMs + 200)).not.toContain("silent");
  peer.responseMs = 0;
  await run(61_000);
  expect(detector.timeoutMs).toBe(1_000);
});
