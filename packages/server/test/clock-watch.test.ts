// How one node's clock responds to leaps, drift and its peers' clocks.

import type { Clock } from "@varve/runtime";
import { expect, test } from "vitest";
import { ClockWatch } from "../src/clocks/clock-watch.ts";
import { referenceNodes } from "../src/clocks/majority.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** A peer's offset from the true time, or why it reports none. */
type Peer = number | "down" | "old";

/** A machine with the one timer that a `ClockWatch` needs. */
class Machine implements Clock {
  trueMs = Date.UTC(2026, 0);
  /** How much the wall clock gains in each millisecond. */
  drift = 0;
  #offsetMs = 0;
  #timer: { readonly dueMs: number; readonly callback: () => void } | undefined;

  wallMs = () => Math.floor(this.trueMs + this.#offsetMs);
  monotonicMs = () => this.trueMs - Date.UTC(2026, 0);
  defer = setImmediate;

  setTimer(delayMs: number, callback: () => void) {
    this.#timer = { dueMs: this.trueMs + delayMs, callback };
    return { cancel: () => (this.#timer = undefined) };
  }

  jump(byMs: number): void {
    this.#offsetMs += byMs;
  }

  async runFor(durationMs: number): Promise<void> {
    for (const endMs = this.trueMs + durationMs; this.trueMs < endMs;) {
      await new Promise((resolve) => setImmediate(resolve));
      const nextMs = Math.min(endMs, this.#timer?.dueMs ?? endMs);
      this.jump((nextMs - this.trueMs) * this.drift);
      this.trueMs = nextMs;
      if (nextMs < endMs) this.#timer!.callback();
    }
  }
}

function watchAmong(peers: Peer[], startOffsetMs = 0) {
  const machine = new Machine();
  machine.jump(startOffsetMs);
  const watch = new ClockWatch(machine, { info() {}, warn() {} }, peers.length === 0);
  const trueMs = () => machine.trueMs;
  const hoursOff = (timeMs: number) => Math.round((timeMs - trueMs()) / hourMs) + 0;
  const start = async () => {
    watch.start({
      nodeId: 0,
      references: () => [0, ...peers].map((_, nodeId) => ({ nodeId, address: "" })),
      async read({ nodeId }) {
        const peer = peers[nodeId - 1]!;
        if (peer === "down") return { kind: "failed", code: "BROKER_NOT_AVAILABLE" };
        const clockOriginMs = peer === "old" ? undefined : trueMs() + peer - machine.monotonicMs();
        return { kind: "ok", value: { clockOriginMs, tripMs: 0 } };
      },
    });
    await watch.compare();
  };
  const hours = () => ({ wall: hoursOff(watch.clock.wallMs()), deletion: hoursOff(watch.clock.deletionMs()) });
  return { machine, watch, start, hours, trueMs };
}

test.each<[Peer[], number]>([
  [[0, 0], 8 * dayMs],
  [[0, 0], -2 * dayMs],
  [[0, "down"], dayMs],
  [[0, "old"], dayMs],
  [[0], dayMs],
  [[0, 0, 0, dayMs], dayMs],
])("among the peers %j, no read sees a leap of %i ms or its end", async (peers, leapMs) => {
  const { machine, watch, start, hours } = watchAmong(peers);
  await start();
  machine.jump(leapMs);
  expect(hours()).toEqual({ wall: 0, deletion: 0 });
  await machine.runFor(30_000);
  expect(hours()).toEqual({ wall: 0, deletion: 0 });
  expect(watch.errorMs).toBeCloseTo(leapMs, -1);
  machine.jump(-leapMs);
  expect(watch.clock.wallMs()).toBe(machine.wallMs());
  expect(watch.errorMs).toBeUndefined();
});

test("a node that starts with a wrong clock deletes nothing by age before it has the majority's time", async () => {
  const peers: Peer[] = ["down", "down"];
  const { machine, watch, start, hours } = watchAmong(peers, dayMs);
  await start();
  expect(watch.clock.deletionMs()).toBe(0);
  peers.fill(0);
  await machine.runFor(1_000);
  expect(hours()).toEqual({ wall: 0, deletion: 0 });
  peers.fill("down");
  await machine.runFor(60_000);
  expect(hours()).toEqual({ wall: 0, deletion: 0 });
});

test("a leap that the peers confirm, as after a suspend, is followed and is no error", async () => {
  const peers: Peer[] = [0, "down"];
  const { machine, watch, start, hours } = watchAmong(peers);
  await start();
  machine.jump(dayMs);
  peers[0] = dayMs;
  expect(watch.errorMs).toBeUndefined();
  await machine.runFor(10);
  expect(hours()).toEqual({ wall: 24, deletion: 24 });
  expect(watch.errorMs).toBeUndefined();
});

test("a drifting clock is corrected beyond 5 s, and trusted again within 2.5 s", async () => {
  const { machine, watch, start, trueMs } = watchAmong([0, 0]);
  await start();
  machine.drift = 0.01;
  await machine.runFor(400_000);
  expect(watch.errorMs).toBeUndefined();
  await machine.runFor(200_000);
  expect(Math.abs(watch.clock.wallMs() - trueMs())).toBeLessThan(200);
  machine.drift = -0.01;
  await machine.runFor(200_000);
  expect(watch.errorMs).toBeCloseTo(4_000, -3);
  await machine.runFor(200_000);
  expect(watch.errorMs).toBeUndefined();
});

test.each<[Peer[], number]>([
  [[], 0],
  [["old", "old"], 10],
  [["down", "down"], 11_000],
])("among the peers %j, a leap is followed after %i ms, and by deletions after an hour", async (later, waitMs) => {
  const peers = later.map((): Peer => 0);
  const { machine, watch, start, hours } = watchAmong(peers);
  if (peers.length > 0) await start();
  Object.assign(peers, later);
  machine.jump(dayMs);
  watch.clock.wallMs();
  await machine.runFor(waitMs);
  expect(hours()).toEqual({ wall: 24, deletion: 0 });
  await machine.runFor(hourMs - 60_000);
  expect(hours()).toEqual({ wall: 24, deletion: 0 });
  await machine.runFor(61_000);
  expect(hours()).toEqual({ wall: 24, deletion: 24 });
  expect(watch.status.leap).toBeUndefined();
});

test("a single node whose clock leaps back and returns has no doubt left", () => {
  const { machine, watch, hours } = watchAmong([]);
  machine.jump(-dayMs);
  expect(hours()).toEqual({ wall: -24, deletion: -24 });
  machine.jump(dayMs);
  expect(hours()).toEqual({ wall: 0, deletion: 0 });
  expect(watch.status.leap).toBeUndefined();
});

test("without a majority, deletions go by the earliest clock for an hour", async () => {
  const { machine, start, hours } = watchAmong([0, "down"], dayMs);
  await start();
  expect(hours()).toEqual({ wall: 24, deletion: 0 });
  await machine.runFor(hourMs + 10_000);
  expect(hours()).toEqual({ wall: 24, deletion: 24 });
});

test("the reference nodes are the controllers and the first live brokers of other hosts, five in all", () => {
  const hosts = ["a", "a", "b", "b", "c", "", "", "d", "e"];
  const brokers = hosts.map((host, id) => ({ id, host, clusterAddress: "", isFenced: id === 4 }));
  expect(referenceNodes([{ nodeId: 1, address: "" }], brokers).map(({ nodeId }) => nodeId)).toEqual([1, 2, 5, 6, 7]);
});
