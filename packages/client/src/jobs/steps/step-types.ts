// The public types of durable steps. See docs/steps.md.

import { brandClass } from "@varve/model";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import type { JobRetryOptions } from "../settings/work-options.ts";

/** What the function of a step gets. */
export interface StepContext {
  /** The same in every attempt at this step, also after a crash or a redrive. Pass it to the service that you call. */
  readonly idempotencyKey: string;
  /** The number of this attempt, starting at 1. An attempt that a crash has interrupted is not counted. */
  readonly attempt: number;
  /** Aborts at the step's timeout, when the job is cancelled by force, and when its lock is lost. */
  readonly signal: AbortSignal;
  /** Throws `cause`, and makes this attempt the last. It is for a failure that no retry can fix. */
  readonly reject: (cause: Error) => never;
}

export interface StepOptions {
  /** Default: the job's retry options, or else the queue's. */
  readonly retry?: JobRetryOptions | undefined;
  /** How long one attempt may run. Default: the job's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

export interface WaitForOptions {
  /** How long to wait, from when the job first gets here. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Tells this wait from the job's other waits for the same event, as in a loop. Default: the event's name. */
  readonly name?: string | undefined;
}

/** What JSON keeps as it is. {@link Stored} must not map these: a branded string is an object, and `Json` is endless. */
type Json = string | number | boolean | null | undefined | readonly Json[] | { readonly [key: string]: Json };

/** The type of a value after it was stored as JSON. For example, a `Date` becomes a string. */
export type Stored<Value> = unknown extends Value
  ? Value
  : Value extends Json
    ? Value
    : Value extends Uint8Array
      ? Uint8Array
      : Value extends { toJSON(): infer Converted }
        ? Converted
        : Value extends object
          ? { [Key in keyof Value]: Stored<Value[Key]> }
          : Value;

/** A queue's `events` option: the schema of each event's data. */
export type EventDefinitions = Readonly<Record<string, StandardSchema>>;

declare const eventsKey: unique symbol;

/** The part of a queue's job types that holds its events. An application's declaration files need its name. */
export type EventTypes<Events> = { readonly [eventsKey]: Events };

/** A queue's job types, which also carry the types of its events. */
export type WithEvents<Jobs, Events> = string extends keyof Events ? Jobs : Jobs & EventTypes<Events>;

/** The `events` option of a queue with these job types. Without that option, any name and data are allowed. */
export type EventsOf<Jobs> = Jobs extends { readonly [eventsKey]: infer Events } ? Events : EventDefinitions;

/** The type of the data that `job.waitFor` resolves with. */
export type EventData<Schema> = Schema extends StandardSchema<unknown, infer Data> ? Data : never;

/** The arguments of `notify` after the event's name: its data, which is optional without a schema, and options. */
export type NotifyArguments<Schema, Options> =
  Schema extends StandardSchema<infer Data, unknown>
    ? unknown extends Data
      ? [data?: unknown, options?: Options]
      : [data: Data, options?: Options]
    : never;

/** The calls of a handler that make it durable. A worker supplies them, or in tests `fakeJob`. */
export interface JobSteps {
  step(name: string, run: (step: StepContext) => unknown, options: StepOptions & ResultOption): Promise<unknown>;
  sleep(name: string, durationMs: number): Promise<unknown>;
  waitFor(event: string, options: WaitForOptions): Promise<unknown>;
}

export interface ResultOption<Schema = StandardSchema | undefined> {
  /** The schema of the step's result. The step resolves with its output, which can restore a `Date`, for example. */
  readonly result?: Schema;
}

/** One line of a job's history, as `steps()` lists it. */
export interface JobStep {
  /** A "wait" is a call of `waitFor`. An "event" has arrived, but no wait has taken it. */
  readonly kind: "step" | "sleep" | "wait" | "event";
  readonly name: string;
  /** An "abandoned" one was waiting or retrying when its job ended for good, like the loser of a race. */
  readonly state: "done" | "retrying" | "failed" | "waiting" | "timedOut" | "abandoned" | "pending";
  /** When the sleep, the wait or the step's last attempt began, or the event was sent. Times are Unix milliseconds. */
  readonly startTimeMs: number;
  readonly endTimeMs?: number | undefined;
  /** When a waiting sleep ends, a wait times out, or a step is retried. */
  readonly dueTimeMs?: number | undefined;
  /** The name of the event that a wait is for. */
  readonly event?: string | undefined;
  readonly attempts?: number | undefined;
  /** A step's result, or an event's data. It is the stored bytes if this client lacks the queue's codec. */
  readonly result?: unknown;
  /** Set if `describeJob` has left the result out, since those of all steps are too large. */
  readonly isResultOmitted?: true;
  /** The message of a step's last error. */
  readonly error?: string | undefined;
}

/** What a step's error keeps. A later delivery must throw the same error as the first. */
export interface StoredError {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
  readonly stack?: string | undefined;
}

/**
 * Thrown by `job.step` when its last attempt has failed. `cause` has the `name`, `message`, `code` and `stack` of
 * that attempt's error, but not its class. Uncaught, it dead-letters the job.
 */
export class StepError extends Error {
  static {
    brandClass(StepError, "StepError");
  }

  override readonly name = "StepError";
  readonly step: string;
  readonly attempts: number;
  declare readonly cause: Error & Pick<StoredError, "code">;

  /** @internal */
  constructor(step: string, attempts: number, error: StoredError, remark = "") {
    const count = attempts === 1 ? "1 attempt" : `${attempts} attempts`;
    super(`step ${JSON.stringify(step)} failed after ${count}${remark}: ${error.message}`, {
      cause: Object.assign(new Error(error.message), error),
    });
    this.step = step;
    this.attempts = attempts;
  }
}

/** A mistake in a handler's use of steps, which no retry corrects. It dead-letters the job, and no `catch` sees it. */
export class StepUseError extends Error {
  override readonly name = "StepUseError";
}
