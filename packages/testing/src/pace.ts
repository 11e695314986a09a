// How the time of a simulated world goes on inside a test: with the real clock, so that a test waits as it would for a real cluster, or only while
// the test waits for something, as fast as the machine can.

import type { World } from "@varve/sim";
import { realTimers } from "./real-timers.ts";

/** What the process stood still for beyond this, or could not keep up with, does not pass in the world either: nobody there times out for it. */
const leapMsMax = 20;
/** The world is so much ahead of the real clock: a chain of short delays is run through at once and not with a timer for each. */
const leadMs = 1;
/** A world where nothing happens looks at the real clock this often: what is asked of it from outside is timed from its last look. */
const lookMsMax = 10;

export interface Pace {
  /** Lets the world go on until `promise` is settled. */
  run<Value>(promise: Promise<Value>): Promise<Value>;
  /** Lets so much time pass in the world. */
  pass(durationMs: number): Promise<void>;
  /** Nothing happens in the world any more when it resolves. */
  stop(): Promise<void>;
}

/** Wakes the one who waits for it. */
export class Bell {
  #wake: () => void = () => {};

  ring(): void {
    this.#wake();
  }

  /** Resolves when it rings, at the latest after `durationMs`. */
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

/** Time stands still while nobody waits in `run` or `pass`. */
export function virtualPace(world: World): Pace {
  let waiting = 0;
  let going: Promise<void> | undefined;
  const run = <Value>(promise: Promise<Value>): Promise<Value> => {
    waiting += 1;
    const settle = () => {
      waiting -= 1;
    };
    promise.then(settle, settle);
    // One loop for all who wait: two would run the same events at once.
    going ??= world
      .runUntil(() => waiting === 0)
      .finally(() => {
        going = undefined;
      });
    return Promise.race([promise, going.then(() => promise)]);
  };
  return {
    run,
    pass: (durationMs) => run(passed(world, durationMs)),
    async stop() {
      waiting = 0;
      await going?.catch(() => {});
    },
  };
}

/** @param bell rung when something is planned in the world. */
export function realPace(world: World, bell: Bell): Pace {
  let isStopped = false;
  const going = follow(world, bell, () => isStopped);
  // Heard of by whoever waits, and by `stop`.
  going.catch(() => {});
  const run = <Value>(promise: Promise<Value>): Promise<Value> => Promise.race([promise, going.then(() => promise)]);
  return {
    run,
    pass: (durationMs) => run(passed(world, durationMs)),
    stop() {
      isStopped = true;
      bell.ring();
      return going;
    },
  };
}

async function follow(world: World, bell: Bell, isStopped: () => boolean): Promise<void> {
  let lookedMs = realTimers.now();
  let dueMs = world.nowMs + leadMs;
  while (!isStopped()) {
    const nowMs = realTimers.now();
    dueMs += Math.min(nowMs - lookedMs, leapMsMax);
    lookedMs = nowMs;
    await world.runFor(Math.max(0, dueMs - world.nowMs));
    const idleMs = (world.scheduler.nextMs ?? Number.POSITIVE_INFINITY) - dueMs - (realTimers.now() - lookedMs);
    if (idleMs > 0 && !isStopped()) await bell.wait(Math.min(idleMs, lookMsMax));
  }
}

function passed(world: World, durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    world.after(durationMs, resolve);
  });
}
