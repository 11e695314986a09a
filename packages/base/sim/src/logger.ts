// A node's log lines, kept in memory for tests.

import type { LogFields, Logger } from "@varve/runtime";
import type { Incarnation } from "./incarnation.ts";

/** The most log lines that are kept per node. Older lines are dropped. */
const linesMax = 1_000;

export type LogLevel = "debug" | "info" | "warn" | "error";

export interface LogLine {
  /** The simulated time at which the line was logged. */
  readonly timeMs: number;
  readonly incarnation: number;
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

/** One node's log lines across restarts. */
export class LogBook {
  readonly #lines: LogLine[] = [];

  get lines(): readonly LogLine[] {
    return this.#lines;
  }

  add(line: LogLine): void {
    if (this.#lines.length === linesMax) this.#lines.shift();
    this.#lines.push(line);
  }

  text(): string {
    return this.#lines
      .map(({ timeMs, incarnation, level, message, fields }) => {
        const pairs = Object.entries(fields).map(
          ([name, value]) => ` ${name}=${value instanceof Error ? value.message : value}`,
        );
        return `${timeMs.toFixed(3)} ms  life ${incarnation}  ${level}  ${message}${pairs.join("")}`;
      })
      .join("\n");
  }
}

/** The logger of one simulated process. It drops lines after the process has crashed. */
export class SimLogger implements Logger {
  readonly #incarnation: Incarnation;
  readonly #book: LogBook;
  readonly #fields: LogFields;

  constructor(incarnation: Incarnation, book: LogBook, fields: LogFields = {}) {
    this.#incarnation = incarnation;
    this.#book = book;
    this.#fields = fields;
  }

  debug(message: string, fields?: LogFields): void {
    this.#add("debug", message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#add("info", message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#add("warn", message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#add("error", message, fields);
  }

  with(fields: LogFields): Logger {
    return new SimLogger(this.#incarnation, this.#book, { ...this.#fields, ...fields });
  }

  #add(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.#incarnation.alive) return;
    const { scheduler, number } = this.#incarnation;
    this.#book.add({
      timeMs: scheduler.nowMs,
      incarnation: number,
      level,
      message,
      fields: { ...this.#fields, ...fields },
    });
  }
}
