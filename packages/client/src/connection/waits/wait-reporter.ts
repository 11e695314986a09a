// The waits of one group member, worker, pipeline, sink or relay.

import { type ClientWait, topicsPerWaitMax, type WaiterKind, waitErrorLengthMax } from "@varve/api";
import type { Clock } from "@varve/runtime";
import { errorText } from "@varve/runtime";

/** A shorter wait is not reported. */
const reportAfterMs = 5_000;
/** How long a postponed job stays reported after its delay. Another worker may finish it, which this one never learns. */
export const postponedLapseMs = 3_000;
/** A reporter ignores new keys beyond this many. */
const keysMax = 1_000;

/** Who waits, for `varve.reportWaits`. */
export interface Waiter {
  readonly kind: WaiterKind;
  /** The group's id, or the name of a relay's outbox. */
  readonly name: string;
  /** The topics that it reads. An error that names no topic is shown only to those who may read them all. */
  readonly topics: readonly string[];
}

/** What a client is stuck on. */
export interface WaitDetails {
  /** Any thrown value. The report has its message, followed by those of its causes. */
  readonly error: unknown;
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  /** The number of rows that wait in a relay's outbox. */
  readonly backlog?: number | undefined;
  /** When the wait began, in Unix milliseconds. Default: the first `set` of its key. */
  readonly sinceMs?: number | undefined;
  /** Called if an operator skips exactly this record, and perhaps again until the wait is cleared. */
  readonly skip?: (() => unknown) | undefined;
}

/** Tells the cluster what a client is stuck on, once a wait has lasted 5 s. No method throws or blocks. */
export interface WaitReporter {
  /** Starts or updates the wait with this key. A repeated key keeps its first time. */
  set(key: string, details: WaitDetails): void;
  clear(key: string): void;
  /** Clears all waits, and ignores later calls. */
  close(): void;
}

export interface OpenWait {
  details: WaitDetails;
  /** When the wait began, on the monotonic clock. */
  sinceMs: number;
  /** When the wait ends unless it is set again, on the monotonic clock. */
  lapsesAtMs: number;
}

/** The reporter as the SDK's own members and workers use it. */
export type OwnWaits = Pick<OpenWaits, "set" | "clear" | "close">;

/** The fields of a record or job that a wait names. A wait must not keep the record's batch in memory. */
export function placeOf({ topic, partition, offset }: Omit<WaitDetails, "error">): Omit<WaitDetails, "error"> {
  return { topic, partition, offset };
}

export class OpenWaits implements WaitReporter {
  readonly #waiter: Waiter;
  readonly #clock: Clock;
  readonly #onChange: (reporter: OpenWaits, dueMs: number) => void;
  readonly #waits = new Map<string, OpenWait>();
  #isClosed = false;

  /** @param onChange is told of each change, and of the monotonic time from which it belongs in a report. */
  constructor(waiter: Waiter, clock: Clock, onChange: (reporter: OpenWaits, dueMs: number) => void) {
    this.#waiter = waiter;
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /** @param lapseMs ends the wait after this long without another `set`, if its end may go unnoticed by this client. */
  set(key: string, details: WaitDetails, lapseMs: number = Number.POSITIVE_INFINITY): void {
    const known = this.#waits.get(key);
    if (this.#isClosed || (known === undefined && this.#waits.size === keysMax)) return;
    const nowMs = this.#clock.monotonicMs();
    const wait = known ?? { details, sinceMs: nowMs, lapsesAtMs: nowMs };
    wait.lapsesAtMs = nowMs + lapseMs;
    wait.details = { ...details };
    const givenMs = wait.details.sinceMs ?? Number.NaN;
    if (Number.isFinite(givenMs)) wait.sinceMs = nowMs - Math.max(0, this.#clock.wallMs() - Math.max(0, givenMs));
    this.#waits.set(key, wait);
    if (known === undefined) this.#onChange(this, wait.sinceMs + reportAfterMs);
  }

  clear(key: string): void {
    const wait = this.#waits.get(key);
    if (wait === undefined) return;
    this.#waits.delete(key);
    this.#onChange(this, wait.sinceMs + reportAfterMs);
  }

  close(): void {
    this.#isClosed = true;
    for (const key of this.#waits.keys()) this.clear(key);
  }

  /** The waits that have lasted long enough to be reported, the oldest first. */
  due(nowMs: number): readonly OpenWait[] {
    for (const [key, { lapsesAtMs }] of this.#waits) if (lapsesAtMs <= nowMs) this.clear(key);
    const due = [...this.#waits.values()].filter(({ sinceMs }) => nowMs - sinceMs >= reportAfterMs);
    return due.sort((a, b) => a.sinceMs - b.sinceMs);
  }

  describe({ details, sinceMs }: OpenWait, nowMs: number): ClientWait {
    const { kind, name } = this.#waiter;
    const { topic, error } = details;
    const topics = topic === undefined ? this.#waiter.topics : [topic];
    return {
      kind,
      name,
      topics: topics.slice(0, topicsPerWaitMax),
      topic,
      partition: asCount(details.partition),
      offset: asCount(details.offset),
      backlog: asCount(details.backlog),
      waitedMs: Math.floor(nowMs - sinceMs),
      // The broker could not check the right to read a topic that is left out.
      lastError: topics.length > topicsPerWaitMax ? "see the client's log" : errorText(error, waitErrorLengthMax),
      canSkip: details.skip !== undefined,
    };
  }
}

/** Drops a number that would make the broker reject the client's whole report. */
function asCount(value: number | undefined): number | undefined {
  return Number.isSafeInteger(value) && value! >= 0 ? value : undefined;
}
