// Logs why connections are closed. Clients that have not logged in share a budget of lines.

import type { Clock, LogFields, Logger } from "@varve/runtime";
import { unauthenticatedLogLinesPerMinute } from "./limits.ts";

const minuteMs = 60_000;

export class CloseLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #linesLeft = 0;
  #omitted = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  write(fields: LogFields, isAuthenticated: boolean): void {
    if (!isAuthenticated && !this.#takeLine()) {
      this.#omitted += 1;
      return;
    }
    this.#logger.warn(
      "closing Kafka connection",
      this.#omitted === 0 ? fields : { ...fields, omittedLines: this.#omitted },
    );
    this.#omitted = 0;
  }

  #takeLine(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + minuteMs;
      this.#linesLeft = unauthenticatedLogLinesPerMinute;
    }
    this.#linesLeft -= 1;
    return this.#linesLeft >= 0;
  }
}
