// JSON logging through pino. Loading pino is slow, so lines are buffered until startup is over, a
// warning is logged, or the process exits.

import { createRequire } from "node:module";
import { types } from "node:util";
import type { Logger as Pino, pino } from "pino";
import type { LogFields, Logger } from "../logger.ts";
import { terminalLine } from "./log-line.ts";
import { LogOutput } from "./log-output.ts";

export const logLevels = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof logLevels)[number];

export interface LogOptions {
  readonly level: LogLevel;
  /** The file descriptor to log to: 1 for stdout, 2 for stderr, or that of an open file. */
  readonly descriptor: number;
  /** Human-readable lines instead of JSON. For terminals only. */
  readonly pretty?: boolean;
}

export interface NodeLogger extends Logger {
  with(fields: LogFields): NodeLogger;
  /** Writes all buffered lines synchronously. */
  flush(): void;
  /** Changes the minimum level of this logger, and of those related to it by `with`. */
  setLevel(level: LogLevel): void;
  /** A logger to the same output, with a level of its own. */
  atLevel(level: LogLevel): NodeLogger;
}

/**
 * The delay after which pino is loaded even if nothing was logged. The first line might report descriptor
 * exhaustion, when loading would fail.
 */
const loadDelayMsMax = 500;
/** The most log lines that are buffered before pino is loaded. One more loads it at once. */
const waitingLinesMax = 100;

interface Line {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
  readonly wallMs: number;
}

/** Buffers lines until pino is loaded, then forwards them. */
class Sink {
  readonly #options: LogOptions;
  readonly #output: LogOutput;
  #lines: Line[] = [];
  #pino: Pino | undefined;
  readonly #timer: NodeJS.Timeout;
  #lineMs = 0;

  constructor(options: LogOptions) {
    this.#options = options;
    this.#output = new LogOutput(options.descriptor);
    this.#timer = setTimeout(() => this.#load(), loadDelayMsMax).unref();
    process.once("exit", () => this.flush());
  }

  put(line: Line): void {
    if (this.#pino !== undefined) {
      this.#log(this.#pino, line);
      return;
    }
    this.#lines.push(line);
    if (line.level === "warn" || line.level === "error" || this.#lines.length > waitingLinesMax) this.#load();
  }

  flush(): void {
    if (this.#lines.length > 0) this.#load();
    this.#output.flush();
  }

  #load(): void {
    clearTimeout(this.#timer);
    const load = createRequire(import.meta.url)("pino") as typeof pino;
    const { pretty } = this.#options;
    const output = this.#output;
    const instance = load(
      {
        level: "debug",
        base: { pid: process.pid },
        timestamp: () => `,"time":"${new Date(this.#lineMs).toISOString()}"`,
      },
      pretty ? { write: (json) => output.write(terminalLine(json)) } : output,
    );
    this.#pino = instance;
    for (const line of this.#lines) this.#log(instance, line);
    this.#lines = [];
  }

  #log(instance: Pino, line: Line): void {
    this.#lineMs = line.wallMs;
    instance[line.level](line.fields, line.message);
  }
}

class BoundLogger implements NodeLogger {
  readonly #sink: Sink;
  readonly #bound: LogFields;
  readonly #threshold: { level: LogLevel };

  constructor(sink: Sink, bound: LogFields, threshold: { level: LogLevel }) {
    this.#threshold = threshold;
    this.#sink = sink;
    this.#bound = bound;
  }

  debug(message: string, fields?: LogFields): void {
    this.#put("debug", message, fields);
  }
  info(message: string, fields?: LogFields): void {
    this.#put("info", message, fields);
  }
  warn(message: string, fields?: LogFields): void {
    this.#put("warn", message, fields);
  }
  error(message: string, fields?: LogFields): void {
    this.#put("error", message, fields);
  }
  with(fields: LogFields): NodeLogger {
    return new BoundLogger(this.#sink, { ...this.#bound, ...serializeErrors(fields) }, this.#threshold);
  }
  setLevel(level: LogLevel): void {
    this.#threshold.level = level;
  }
  atLevel(level: LogLevel): NodeLogger {
    return new BoundLogger(this.#sink, this.#bound, { level });
  }
  flush(): void {
    this.#sink.flush();
  }

  #put(level: LogLevel, message: string, fields: LogFields | undefined): void {
    if (logLevels.indexOf(level) < logLevels.indexOf(this.#threshold.level)) return;
    this.#sink.put({
      level,
      message,
      fields: fields ? { ...this.#bound, ...serializeErrors(fields) } : this.#bound,
      wallMs: Date.now(),
    });
  }
}

/** Replaces each Error, which has no useful JSON form, with its stack and those of its causes. */
function serializeErrors(fields: LogFields): LogFields {
  const result: Record<string, string | number | boolean | undefined> = {};
  for (const [name, value] of Object.entries(fields)) result[name] = isError(value) ? stacks(value) : value;
  return result;
}

/** Whether a value is an error. `instanceof` alone misses the errors of another `vm` context. */
function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

function stacks(error: Error): string {
  const stack = error.stack ?? `${error.name}: ${error.message}`;
  return isError(error.cause) ? `${stack}\ncaused by ${stacks(error.cause)}` : stack;
}

export function nodeLogger(options: LogOptions): NodeLogger {
  return new BoundLogger(new Sink(options), {}, { level: options.level });
}
