// The discrete-event scheduler. Everything in a simulation runs from its heap, in virtual time.

import type { Random } from "./random.ts";
import { Trace } from "./trace.ts";

/**
 * Resolves once the microtask queue is empty. In Node: `() => new Promise((done) =>
 * setImmediate(done))`.
 */
export type Turn = () => Promise<void>;

/**
 * The value that a simulated event returns if it ran only simulator code and settled no promise. The scheduler
 * then skips draining microtasks.
 */
export const quiet = "quiet";

/** An event's callback. Microtasks are drained afterwards unless it returns `quiet`. */
export type EventCallback = () => unknown;

/** An event that has not run yet. */
export interface ScheduledEvent {
  readonly timeMs: number;
  /** Prevents the event from running. Idempotent. */
  cancel(): void;
}

class Event implements ScheduledEvent {
  readonly timeMs: number;
  readonly tie: number;
  readonly sequence: number;
  run: EventCallback | undefined;
  readonly #onCancelled: () => void;

  constructor(timeMs: number, tie: number, sequence: number, run: EventCallback, onCancelled: () => void) {
    this.timeMs = timeMs;
    this.tie = tie;
    this.sequence = sequence;
    this.run = run;
    this.#onCancelled = onCancelled;
  }

  cancel(): void {
    if (this.run === undefined) return;
    this.run = undefined;
    this.#onCancelled();
  }
}

/** The fewest cancelled events for which it is worth rebuilding the event heap without them. */
const sweptEventsMin = 256;

export class Scheduler {
  readonly trace: Trace = new Trace();
  readonly #turn: Turn;
  readonly #ties: Random;
  #heap: Event[] = [];
  /** How many events in the heap are cancelled. */
  #cancelled = 0;
  readonly #onScheduled: (() => void) | undefined;
  #sequence = 0;
  #nowMs = 0;
  #stepped = 0;

  /**
   * Creates a scheduler of simulated events, with the time at zero.
   * @param planned called whenever an event is scheduled.
   */
  constructor(random: Random, turn: Turn, planned?: () => void) {
    this.#ties = random.stream("ties");
    this.#turn = turn;
    this.#onScheduled = planned;
  }

  /** Fractional milliseconds since the simulation started. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** How many events have run. */
  get steps(): number {
    return this.#stepped;
  }

  /** Schedules an event. Simultaneous events run in seeded random order. */
  after(delayMs: number, run: EventCallback): ScheduledEvent {
    return this.#schedule(this.#nowMs + Math.max(0, delayMs), this.#ties.u32() + 1, run);
  }

  /** Like `after`, but simultaneous events run in FIFO order, ahead of those from `after`. */
  afterInOrder(delayMs: number, run: EventCallback): ScheduledEvent {
    return this.#schedule(this.#nowMs + Math.max(0, delayMs), 0, run);
  }

  /**
   * Runs the next event and drains its microtasks.
   * @returns whether there was an event; synchronously if it was `quiet`, as most are.
   */
  step(): boolean | Promise<boolean> {
    if (!this.runNext()) return false;
    return this.#wasQuiet ? true : this.#turn().then(isTrue);
  }

  /** Drains microtasks queued outside events, such as by the test itself. */
  async settle(): Promise<void> {
    await this.#turn();
  }

  /** The time of the next event, if any. */
  get nextMs(): number | undefined {
    this.#dropCancelled();
    return this.#heap[0]?.timeMs;
  }

  #wasQuiet = false;

  /**
   * Runs the next event without draining microtasks.
   * @returns false if there is none.
   */
  runNext(): boolean {
    this.#dropCancelled();
    const event = this.#heap[0];
    if (event === undefined) return false;
    this.#removeFirst();
    this.#nowMs = event.timeMs;
    this.#stepped++;
    const run = event.run as EventCallback;
    event.run = undefined;
    this.#wasQuiet = false;
    this.#wasQuiet = run() === quiet;
    return true;
  }

  #schedule(timeMs: number, tie: number, run: EventCallback): Event {
    const event = new Event(timeMs, tie, this.#sequence++, run, this.#onCancelled);
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent] as Event;
      if (!before(event, above)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
    this.#onScheduled?.();
    return event;
  }

  /**
   * Counts a cancelled event, and purges the heap once there are many. Most timeouts are cancelled long before
   * their time, and would otherwise outnumber the live events.
   */
  readonly #onCancelled = (): void => {
    this.#cancelled += 1;
    if (this.#cancelled < sweptEventsMin || 2 * this.#cancelled < this.#heap.length) return;
    this.#heap = this.#heap.filter(({ run }) => run !== undefined);
    this.#cancelled = 0;
    for (let at = (this.#heap.length >> 1) - 1; at >= 0; at--) this.#siftDown(this.#heap[at] as Event, at);
  };

  #dropCancelled(): void {
    for (; this.#cancelled > 0 && (this.#heap[0] as Event).run === undefined; this.#cancelled--) this.#removeFirst();
  }

  #removeFirst(): void {
    const last = this.#heap.pop() as Event;
    if (this.#heap.length > 0) this.#siftDown(last, 0);
  }

  #siftDown(event: Event, from: number): void {
    const heap = this.#heap;
    let at = from;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!before(heap[child] as Event, event)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = event;
  }
}

function isTrue(): boolean {
  return true;
}

function before(one: Event, other: Event): boolean {
  if (one.timeMs !== other.timeMs) return one.timeMs < other.timeMs;
  if (one.tie !== other.tie) return one.tie < other.tie;
  return one.sequence < other.sequence;
}
