// Jumps over long idle stretches of virtual time. An idle cluster still exchanges millions of
// heartbeats and polls a day, which would take minutes to simulate.
//
// A jump resembles suspending every machine at once: wall clocks advance and monotonic clocks do
// not, so no session or lock expires. Due times, retention and other expiries use wall time.

import type { Clock, Timer } from "@varve/runtime";
import type { ScheduledEvent, SimDisk, World } from "@varve/sim";

/**
 * The longest timer that a jump over idle time leaves alone. Such timers are heartbeats, polls and request
 * timeouts.
 */
export const shortTimerMsMax = 60_000;
/**
 * The longest wait in `TestCluster.pass` that is simulated in full, without jumping over idle time. Also the
 * longest first jump; later jumps grow with the idle time.
 */
const exactPassMsMax = 600_000;
/**
 * How much time is simulated in full between jumps over idle time, and before a deadline. The period outlasts the
 * log cleaner's default backoff.
 */
const awakeMs = 16_000;
/** A job schedule that fires more often than this counts as dense: it would keep the cluster from idling for long. */
const denseTicksMs = 1_800_000;
/**
 * The time simulated in full around each firing of a frequent job schedule (see `denseTicksMs`), instead of
 * `awakeMs` and the usual idle time. A scheduler reads its clock this often.
 */
const tickAwakeMs = 1_000;
/** The margin around a due time that covers the rounding of wall clocks. */
const dueSlackMs = 2;
/**
 * Matches the files that an idle node writes when it erases its journal. That leads to no further work, so it
 * delays no jump in time.
 */
const journalErasurePaths = /^(journal\/|(recovery-point|log-start)-offset-checkpoint)/;

/** A long timer, whose remaining delay each jump over idle time shortens. */
interface LongTimer {
  /** When the timer is due, in the cluster's elapsed time including jumps. */
  readonly dueMs: number;
  readonly start: (delayMs: number) => Timer;
  running: Timer;
}

export class FastForward {
  readonly #world: World;
  readonly #nextQueueDeadlineInMs: () => number;
  readonly #nextTickInMs: () => number;
  /** The servers' long housekeeping timers. One that falls due within a jump in time runs once, after it. */
  readonly #serverTimers = new Set<LongTimer>();
  /** The timers that end the pending calls of `TestCluster.pass`. No jump over idle time crosses one. */
  readonly #passes = new Set<LongTimer>();
  /** The number of pending timers that must run in monotonic time, and so prevent jumps. */
  #holds = 0;
  #skippedMs = 0;
  #activeMs = 0;
  #testActiveMs = 0;
  /** Whether a node has written to its disk since the last check. */
  #hasWritten = false;
  /** When the next job or scheduled record is due, as of the last check, in the cluster's elapsed time. */
  #dueMs = Number.POSITIVE_INFINITY;
  #check: ScheduledEvent | undefined;

  /**
   * Creates the skipper of idle virtual time. The functions give the time until a delayed job is due and until a
   * schedule next fires; infinite if there is none.
   */
  constructor(world: World, nextQueueDeadlineInMs: () => number, nextTickInMs: () => number) {
    this.#world = world;
    this.#nextQueueDeadlineInMs = nextQueueDeadlineInMs;
    this.#nextTickInMs = nextTickInMs;
  }

  get #elapsedMs(): number {
    return this.#world.nowMs + this.#skippedMs;
  }

  /** Notes that the test has done something, so that every short timer must run before the next jump in time. */
  noteActivity(): void {
    this.#activeMs = this.#elapsedMs;
    this.#testActiveMs = this.#elapsedMs;
    this.#check ??= this.#scheduleCheck();
  }

  /** Resolves after `durationMs` of cluster time, including the idle time that is skipped. */
  delay(durationMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        this.noteActivity();
        resolve();
      };
      const setTimer = (delayMs: number, callback: () => void) => this.#world.after(delayMs, callback);
      if (durationMs <= exactPassMsMax) this.#hold(setTimer, durationMs, end);
      else this.#track(this.#passes, setTimer, durationMs, end);
    });
  }

  /** Prevents jumps over idle time for `durationMs`. */
  holdFor(durationMs: number): void {
    const setTimer = (delayMs: number, callback: () => void) => this.#world.scheduler.afterInOrder(delayMs, callback);
    this.#hold(setTimer, durationMs, () => this.noteActivity());
  }

  /** Watches a node's disk, since a write shows that the node is not idle. */
  watchDisk(disk: SimDisk): void {
    disk.onEffect = (_, kind, path) => {
      this.#hasWritten ||= kind === "disk.write" && !journalErasurePaths.test(path);
    };
  }

  serverClock(clock: Clock): Clock {
    return withLongTimers(clock, (delayMs, callback) =>
      this.#track(this.#serverTimers, clock.setTimer.bind(clock), delayMs, callback),
    );
  }

  /**
   * Wraps a client's clock so that its long timers prevent jumps in time. They are backoffs or time limits that
   * the application chose.
   */
  clientClock(clock: Clock): Clock {
    return withLongTimers(clock, (delayMs, callback) => this.#hold(clock.setTimer.bind(clock), delayMs, callback));
  }

  #hold(setTimer: Clock["setTimer"], delayMs: number, callback: () => void): Timer {
    let isPending = true;
    const release = () => {
      if (isPending) this.#holds -= 1;
      isPending = false;
    };
    this.#holds += 1;
    const timer = setTimer(delayMs, () => {
      release();
      callback();
    });
    return {
      cancel() {
        release();
        timer.cancel();
      },
    };
  }

  #track(timers: Set<LongTimer>, setTimer: Clock["setTimer"], delayMs: number, callback: () => void): Timer {
    const start = (leftMs: number) =>
      setTimer(leftMs, () => {
        timers.delete(timer);
        callback();
      });
    const timer: LongTimer = { dueMs: this.#elapsedMs + delayMs, start, running: start(delayMs) };
    timers.add(timer);
    return {
      cancel() {
        timers.delete(timer);
        timer.running.cancel();
      },
    };
  }

  #scheduleCheck(): ScheduledEvent {
    const { scheduler } = this.#world;
    return scheduler.afterInOrder(this.#nextTickInMs() < denseTicksMs ? tickAwakeMs : awakeMs, () => {
      this.#jumpIfIdle();
      // A world without other events must still report that it is stuck.
      this.#check = scheduler.nextMs === undefined ? undefined : this.#scheduleCheck();
    });
  }

  #jumpIfIdle(): void {
    const nowMs = this.#elapsedMs;
    let freeMs = this.#nextQueueDeadlineInMs();
    const tickInMs = this.#nextTickInMs();
    // A tick or job that has just come due no longer shows as a deadline, and may not have caused a write yet.
    if (this.#hasWritten || nowMs >= this.#dueMs - dueSlackMs) this.#activeMs = nowMs;
    this.#dueMs = nowMs + Math.min(freeMs, tickInMs);
    this.#hasWritten = false;
    const idleMs = nowMs - this.#activeMs;
    if (this.#holds > 0 || idleMs === 0 || nowMs - this.#testActiveMs <= shortTimerMsMax) return;
    for (const { dueMs } of this.#passes) freeMs = Math.min(freeMs, dueMs - nowMs);
    if (tickInMs < denseTicksMs && freeMs > shortTimerMsMax) {
      if (tickInMs > 2 * tickAwakeMs) this.#jump(Math.floor(Math.min(freeMs - awakeMs, tickInMs - tickAwakeMs)));
      return;
    }
    freeMs = Math.min(freeMs, tickInMs);
    if (idleMs <= shortTimerMsMax || !Number.isFinite(freeMs) || freeMs <= 2 * awakeMs) return;
    // Jumps grow with the idle time, so that work with several stages, like compaction, gets its turns.
    this.#jump(Math.floor(Math.min(freeMs - awakeMs, Math.max(exactPassMsMax, idleMs))));
  }

  #jump(byMs: number): void {
    this.#skippedMs += byMs;
    for (const { clock } of this.#world.nodes) clock.jump(byMs);
    for (const timer of [...this.#serverTimers, ...this.#passes]) {
      timer.running.cancel();
      timer.running = timer.start(Math.max(0, timer.dueMs - this.#elapsedMs));
    }
  }
}

function withLongTimers(clock: Clock, setLongTimer: Clock["setTimer"]): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    defer: (callback) => clock.defer(callback),
    setTimer: (delayMs, callback) =>
      delayMs > shortTimerMsMax ? setLongTimer(delayMs, callback) : clock.setTimer(delayMs, callback),
  };
}
