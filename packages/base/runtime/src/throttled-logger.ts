// Limits the lines that a repeating event writes to the log.

import type { Clock } from "./clock.ts";
import type { LogFields, Logger } from "./logger.ts";

export interface LogThrottle {
  /** The period within which repeated log lines are limited. A key's interval starts with its first line. */
  readonly intervalMs: number;
  /** The most lines that may be logged in an interval under one key, which groups similar lines. Default 1. */
  readonly linesMax?: number;
  /**
   * How many different keys (groups of similar lines) may log in an interval. If set, all keys have the same
   * interval. Set it if clients choose the keys: without it, no key is ever forgotten.
   */
  readonly keysMax?: number;
  /** Whether the next line that is logged after similar ones were dropped counts them in the field `omittedLines`. */
  readonly reportsOmitted?: boolean;
}

interface ThrottlePorts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
}

/**
 * A logger that drops repeated lines beyond a rate limit. Lines with the same `key` count against the same limit,
 * whatever their level and message.
 */
export class ThrottledLogger {
  readonly #ports: ThrottlePorts;
  readonly #throttle: LogThrottle;
  readonly #budgets = new Map<string, { endMs: number; lines: number; omitted: number }>();
  #sharedEndMs = Number.NEGATIVE_INFINITY;

  constructor(ports: ThrottlePorts, throttle: LogThrottle) {
    this.#ports = ports;
    this.#throttle = throttle;
  }

  warn(message: string, fields: LogFields, key: string = ""): void {
    this.write("warn", message, fields, key);
  }

  write(level: "info" | "warn" | "error", message: string, fields: LogFields, key: string = ""): void {
    const { intervalMs, linesMax = 1, keysMax, reportsOmitted = false } = this.#throttle;
    const nowMs = this.#ports.clock.monotonicMs();
    if (keysMax !== undefined) {
      if (nowMs >= this.#sharedEndMs) {
        this.#sharedEndMs = nowMs + intervalMs;
        this.#budgets.clear();
      }
      if (this.#budgets.size >= keysMax && !this.#budgets.has(key)) return;
    }
    let budget = this.#budgets.get(key);
    if (budget === undefined || nowMs >= budget.endMs) {
      budget = { endMs: nowMs + intervalMs, lines: 0, omitted: budget?.omitted ?? 0 };
      this.#budgets.set(key, budget);
    }
    if (budget.lines >= linesMax) {
      budget.omitted += 1;
      return;
    }
    const { omitted: omittedLines } = budget;
    budget.lines += 1;
    budget.omitted = 0;
    this.#ports.logger[level](message, reportsOmitted && omittedLines > 0 ? { ...fields, omittedLines } : fields);
  }
}
