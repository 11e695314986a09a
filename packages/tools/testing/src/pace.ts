// Advances simulated time, either with the real clock or at full speed while the test waits.

import type { World } from "@varve/sim";
import { realTimers } from "./real-timers.ts";

/**
 * The most simulated time that passes per step with a real clock, so that a stalled or overloaded test process
 * causes no timeouts in the cluster.
 */
const stepMsMax = 20;
/** How far simulated time runs ahead of the real clock, so that a chain of short delays needs no real timers. */
const leadMs = 1;
/** How often an idle simulated cluster reads the real clock. External calls are timed from the last reading. */
const pollMsMax = 10;

export interface Pace {
  /** Advances the simulated cluster's time until `promise` settles. */
  run<Value>(promise: Promise<Value>): Promise<Value>;
  /** Stops running the simulated cluster's events, and resolves when no more will run. */
  stop(): Promise<void>;
}

/** An interruptible sleep for a single waiter. */
export class Wakeup {
  #wake: () => void = () => {};

  notify(): void {
    this.#wake();
  }

  /** Sleeps until `notify` is called or `durationMs` has passed. */
  wait(durationMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        this.#wake = () => {};
        realTimers.clearTimeout(timer);
        resolve();
      };
      const timer = realTimers.setTimeout(this.#wake, durationMs);
    });
  }
}

/** Drives a virtual clock, which advances at full speed but only during `run`. */
export function virtualPace(world: World): Pace {
  let waiting = 0;
  let loop: Promise<void> | undefined;
  const run = <Value>(promise: Promise<Value>): Promise<Value> => {
    waiting += 1;
    const settle = () => {
      waiting -= 1;
    };
    promise.then(settle, settle);
    // All waiters share one loop, since two would run the same events concurrently.
    loop ??= world
      .runUntil(() => waiting === 0)
      .finally(() => {
        loop = undefined;
      });
    return Promise.race([promise, loop.then(() => promise)]);
  };
  return {
    run,
    async stop() {
      waiting = 0;
      await loop?.catch(() => {});
    },
  };
}

/**
 * Drives simulated time so that it follows the real clock.
 * @param wakeup notified when an event is scheduled in the world.
 */
export function realPace(world: World, wakeup: Wakeup): Pace {
  let isStopped = false;
  const loop = followRealClock(world, wakeup, () => isStopped);
  // `run` and `stop` report the error.
  loop.catch(() => {});
  const run = <Value>(promise: Promise<Value>): Promise<Value> => Promise.race([promise, loop.then(() => promise)]);
  return {
    run,
    stop() {
      isStopped = true;
      wakeup.notify();
      return loop;
    },
  };
}

async function followRealClock(world: World, wakeup: Wakeup, isStopped: () => boolean): Promise<void> {
  let polledMs = realTimers.now();
  let dueMs = world.nowMs + leadMs;
  while (!isStopped()) {
    const nowMs = realTimers.now();
    dueMs += Math.min(nowMs - polledMs, stepMsMax);
    polledMs = nowMs;
    await world.runFor(Math.max(0, dueMs - world.nowMs));
    const idleMs = (world.scheduler.nextMs ?? Number.POSITIVE_INFINITY) - dueMs - (realTimers.now() - polledMs);
    if (idleMs > 0 && !isStopped()) await wakeup.wait(Math.min(idleMs, pollMsMax));
  }
}

export function delay(world: World, durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    world.after(durationMs, resolve);
  });
}
