// Logs an event that clients can repeat at will. Each protocol and reason has a budget of lines.

import { type Clock, type LogFields, type Logger, ThrottledLogger } from "@varve/runtime";
import { logLinesPerMinute } from "./limits.ts";

export class LimitedLog {
  readonly #log: ThrottledLogger;
  readonly #message: string;

  constructor(logger: Logger, clock: Clock, message: string) {
    this.#message = message;
    const throttle = { intervalMs: 60_000, linesMax: logLinesPerMinute, reportsOmitted: true };
    this.#log = new ThrottledLogger({ clock, logger }, throttle);
  }

  write(level: "info" | "warn" | "error", fields: LogFields & { protocol: string; reason: string }): void {
    this.#log.write(level, this.#message, fields, `${fields.protocol} ${fields.reason}`);
  }
}
