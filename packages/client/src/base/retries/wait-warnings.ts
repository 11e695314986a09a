// Turns a long run of retries into one warning that says what the client waits for, and why.

import { type ErrorCode, getOrInsert } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** How long the client retries for one cause before it warns. */
export const waitWarningMs = 5_000;
/**
 * How long the client retries before it warns, if the errors are those of an ordinary failover. That can take a
 * controller election and a broker session timeout.
 */
export const failoverWarningMs = 20_000;
/**
 * If no retry has failed with a given cause for this long, that outage counts as over, and the cause may be warned
 * of again.
 */
export const outageGapMs = 30_000;
/**
 * The most warnings that the client emits during one outage with one cause. Each names a different operation that
 * is being retried.
 */
export const subjectsPerOutageMax = 3;

/** The error codes that a failover produces in any order, and that therefore count as one cause of waiting. */
const failoverCodes: ReadonlySet<string> = new Set<ErrorCode>([
  "BROKER_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "FENCED_LEADER_EPOCH",
  "NETWORK_EXCEPTION",
  "NOT_COORDINATOR",
  "NOT_LEADER_OR_FOLLOWER",
  "REQUEST_TIMED_OUT",
  "UNKNOWN_LEADER_EPOCH",
]);

/**
 * The reason why the client is retrying an operation: a `ClusterError` or `Failure`, or a condition that is no
 * error, such as an open transaction, with a constant `code` of its own.
 */
export interface WaitCause {
  readonly code: string;
  readonly message: string;
  /**
   * Looks up a more detailed explanation of why the client is waiting. Called only when a warning is emitted; if
   * it fails, the warning uses `message`.
   */
  readonly explain?: () => Promise<string | undefined>;
}

/** Tracks one retry loop, and warns if it lasts. It holds no timer, so it needs no disposal. */
export interface Wait {
  /** Reports a failed attempt that will be retried. */
  retrying(cause: WaitCause): void;
  /**
   * Reports that the retried operation has made progress, so that its wait no longer counts towards a warning.
   * Cheap enough to call after every success.
   */
  end(): void;
}

export class WaitWarnings {
  readonly #clock: Clock;
  readonly #warn: (message: string, code: string) => void;
  /** The current outages by cause, each with the operations that have been warned about. */
  readonly #outages = new Map<string, { readonly subjects: Set<string>; lastMs: number }>();

  constructor(clock: Clock, warn: (message: string, code: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
  }

  /**
   * Starts tracking one retry loop, so that the client warns if it lasts.
   * @param subject says who waits for what, as in "a member of group billing is waiting to join". Loops with equal
   * subjects share one warning.
   * @param subjectsMax the loop warns only if fewer subjects than this have warned of the same cause. Pass 1 for a
   * vague subject, so that any more specific warning suppresses it.
   */
  track(subject: string, subjectsMax: number = subjectsPerOutageMax): Wait {
    let causes: Map<string, { readonly sinceMs: number; isReported: boolean }> | undefined;
    return {
      retrying: ({ code, message, explain }) => {
        const nowMs = this.#clock.monotonicMs();
        const isFailover = failoverCodes.has(code);
        const key = isFailover ? "failover" : code;
        causes ??= new Map();
        const cause = getOrInsert(causes, key, () => ({ sinceMs: nowMs, isReported: false }));
        const waitedMs = nowMs - cause.sinceMs;
        if (waitedMs < (isFailover ? failoverWarningMs : waitWarningMs)) return;
        const isNews = this.#joinOutage(key, subject, subjectsMax, nowMs) && !cause.isReported;
        cause.isReported = true;
        if (!isNews) return;
        const warn = (why = message) =>
          this.#warn(`${subject} (${Math.round(waitedMs / 1_000)} s so far): ${why}`, code);
        if (explain === undefined) warn();
        else explain().then(warn, () => warn());
      },
      end() {
        causes = undefined;
      },
    };
  }

  /**
   * Records that the operation `subject` is being retried because of the cause `key`.
   * @returns whether to warn: true if the subject is new in this outage, and fewer than `subjectsMax` have been
   * warned about.
   */
  #joinOutage(key: string, subject: string, subjectsMax: number, nowMs: number): boolean {
    const known = this.#outages.get(key);
    const outage =
      known !== undefined && nowMs - known.lastMs < outageGapMs
        ? known
        : { subjects: new Set<string>(), lastMs: nowMs };
    this.#outages.set(key, outage);
    outage.lastMs = nowMs;
    if (outage.subjects.has(subject) || outage.subjects.size >= subjectsMax) return false;
    outage.subjects.add(subject);
    return true;
  }
}
