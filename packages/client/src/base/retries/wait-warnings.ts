// Turns a long run of retries into one warning that says what the client waits for, and why.

import type { ErrorCode } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** How long the client retries for one cause before it warns. */
export const waitWarningMs = 5_000;
/**
 * How long the client retries before it warns, if the errors are those of an ordinary failover. That can take a
 * controller election and a broker session timeout.
 */
export const failoverWarningMs = 20_000;
/** An outage is over when no wait has reported its cause for this long. */
export const outageGapMs = 30_000;
/** The most warnings per cause and outage, each about a different waiting operation. */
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
 * Why the client is retrying: a `ClusterError` or `Failure`, or a cause that is no error, with a constant `code`
 * of its own.
 */
export interface WaitCause {
  readonly code: string;
  readonly message: string;
  /** Looks up a better message. Called only for a warning; if it fails, `message` is used. */
  readonly explain?: () => Promise<string | undefined>;
}

/** Tracks one retry loop, and warns if it lasts. It holds no timer, so it needs no disposal. */
export interface Wait {
  /** Reports a failed attempt that will be retried. */
  retrying(cause: WaitCause): void;
  /** Reports progress. Cheap enough to call after every success. */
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
   * Starts tracking one retry loop.
   * @param subject who waits for what: "a member of group billing is waiting to join". Waits with equal subjects
   * share their warning.
   * @param subjectsMax 1 for a vague subject, which then yields to any other with the same cause.
   */
  track(subject: string, subjectsMax: number = subjectsPerOutageMax): Wait {
    let causes: Map<string, { readonly sinceMs: number; isReported: boolean }> | undefined;
    return {
      retrying: ({ code, message, explain }) => {
        const nowMs = this.#clock.monotonicMs();
        const isFailover = failoverCodes.has(code);
        const key = isFailover ? "failover" : code;
        causes ??= new Map();
        const cause = causes.get(key) ?? { sinceMs: nowMs, isReported: false };
        causes.set(key, cause);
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
   * Adds a waiting operation to the outage with this cause.
   * @returns whether it is new there and among the first few, and so gets a warning.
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
