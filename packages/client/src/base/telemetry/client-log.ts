// Passes a client's warnings and lifecycle events to the application. See docs/observability.md.

import { ClusterError, toFailure } from "@varve/model";
import { describeFailure } from "../errors/describe-failure.ts";
import { describeValue } from "../errors/describe-value.ts";
import type { ConsumerRecord } from "../records/consumer-record.ts";
import type { Tracing } from "./tracing.ts";

/**
 * A logger's method. Called as `(message, fields)`, or as `(fields, message)` on a logger of pino
 * or bunyan.
 */
// biome-ignore lint/suspicious/noExplicitAny: the order of the arguments depends on the logger
export type LogMethod = (first: any, second: any) => unknown;

/** A logger such as pino's, winston's or `console`. */
export interface ClientLogger {
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
}

/**
 * The structured fields of a client's log line. `event` is a stable name to filter by. No field
 * holds a credential, or a record's key, value or headers.
 */
export interface LogFields {
  readonly event: string;
  readonly [field: string]: string | number | readonly string[] | undefined;
}

export interface ClientLogOptions {
  readonly logger: ClientLogger | undefined;
  readonly onWarning: ((message: string) => void) | undefined;
  /** Emits a process warning. */
  readonly warnProcess: (message: string) => unknown;
  readonly tracing: Tracing;
}

type OutageCallback = (address: string, error: ClusterError) => void;
type Level = keyof ClientLogger;

const levels: readonly Level[] = ["info", "warn", "error"];

export class ClientLog {
  readonly #options: ClientLogOptions;

  /**
   * Wraps the application's logger and warning callback.
   * @throws {ClusterError} INVALID_CONFIG unless the logger has a method for each level.
   */
  constructor(options: ClientLogOptions) {
    const { logger } = options;
    const missing = levels.filter((level) => logger !== undefined && typeof logger?.[level] !== "function");
    if (missing.length > 0) {
      const given = typeof logger === "function" ? "a function" : describeValue(logger);
      const problem = missing.length === levels.length ? `is ${given}` : `lacks ${missing.join(", ")}`;
      const expected = "the methods info, warn and error, as on pino(), a winston logger or console";
      throw new ClusterError("INVALID_CONFIG", `logger ${problem}; expected ${expected}`);
    }
    this.#options = options;
  }

  /** Reports a likely mistake or a long wait. It goes to `onWarning` and the logger, or else is a process warning. */
  warning(message: string, fields?: Partial<LogFields>): void {
    const { logger, onWarning, warnProcess, tracing } = this.#options;
    this.write("warn", message, { event: "warning", ...fields });
    if (logger !== undefined && onWarning === undefined) return;
    // In a microtask, so that a callback that throws cannot break the code that warns.
    void Promise.resolve().then(() => tracing.within(undefined, () => (onWarning ?? warnProcess)(message)));
  }

  /**
   * Logs an event, if the application has given a logger.
   * @param record puts the call into that record's trace.
   */
  write(level: Level, message: string, fields: LogFields, record?: ConsumerRecord): void {
    const { logger, warnProcess, tracing } = this.#options;
    if (logger === undefined) return;
    const log = () => (takesFieldsFirst(logger) ? logger[level](fields, message) : logger[level](message, fields));
    Promise.resolve()
      .then(() => tracing.within(record, log))
      .catch((error: unknown) => {
        if (level !== "info") warnProcess(`${message} (the logger failed: ${toFailure(error).message})`);
      });
  }

  /**
   * Logs that a handler has thrown for a record or job, when the application gave no `onError`.
   * @returns whether the log line is enough, so that the caller need not emit a warning too.
   */
  handlerFailed(record: ConsumerRecord, group: string, attempt: number, error: unknown): boolean {
    const { logger, onWarning } = this.#options;
    if (logger === undefined) return false;
    const fields = { event: "handler.failed", group, ...positionFields(record), attempt, ...errorFields(error) };
    this.write("warn", "a handler failed", fields, record);
    return onWarning === undefined;
  }

  /** Wraps the application's `onUnreachable` callback, so that the start of each broker outage is also logged. */
  withOutages(onUnreachable: OutageCallback | undefined): OutageCallback | undefined {
    if (this.#options.logger === undefined) return onUnreachable;
    return (address, error) => {
      this.write("warn", "a broker is unreachable", { event: "broker.unreachable", address, error: error.message });
      onUnreachable?.(address, error);
    };
  }

  /** Logs a change in the partitions that a group member owns. */
  partitions(
    change: "assigned" | "revoked" | "lost",
    group: string,
    owned: readonly { readonly name: string }[],
  ): void {
    if (this.#options.logger === undefined || owned.length === 0) return;
    const fields = { event: `partitions.${change}`, group, partitions: owned.map(({ name }) => name) };
    this.write(change === "lost" ? "warn" : "info", `partitions ${change}`, fields);
  }

  deadLettered(record: ConsumerRecord, group: string, deadLetterTopic: string): void {
    const fields = { event: "record.dead-lettered", group, ...positionFields(record), deadLetterTopic };
    this.write("warn", "a record goes to the dead-letter topic", fields, record);
  }

  /** Logs when a group member or a queue worker is ready, and how it ends. */
  follow(kind: "consumer" | "worker", group: string, ready: Promise<void>, closed: Promise<void>): void {
    if (this.#options.logger === undefined) return;
    let hasEnded = false;
    const log = (level: Level, what: string, more?: Partial<LogFields>) =>
      this.write(level, `${kind} ${what}`, { event: `${kind}.${what}`, group, ...more });
    const ended = (failure?: { readonly error: unknown }) => {
      hasEnded = true;
      if (failure === undefined || isAbort(failure.error)) log("info", "stopped");
      else log("error", "failed", errorFields(failure.error));
    };
    closed.then(
      () => ended(),
      (error: unknown) => ended({ error }),
    );
    ready.then(
      () => hasEnded || log("info", "started"),
      () => {},
    );
  }
}

function positionFields({ topic, partition, offset }: ConsumerRecord): Partial<LogFields> {
  return { topic, partition, offset };
}

/**
 * Converts an error to log fields. They are text, since an error object can hold anything, such as an HTTP request
 * with its credentials.
 */
function errorFields(error: unknown): Partial<LogFields> {
  const code = error instanceof ClusterError ? { code: error.code } : undefined;
  return { ...code, error: describeFailure(error) ?? toFailure(error).message };
}

function isAbort(error: unknown): boolean {
  return (error as { readonly name?: unknown } | null | undefined)?.name === "AbortError";
}

/**
 * Whether a logger takes its fields before the message, as pino (recognized by `bindings`) and bunyan
 * (`addSerializers`) do.
 */
function takesFieldsFirst(logger: ClientLogger): boolean {
  return "bindings" in logger || "addSerializers" in logger;
}
