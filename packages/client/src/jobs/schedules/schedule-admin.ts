// `varve.admin.schedules`: has the cluster write a record at each tick of a cron expression or an interval.

import type { ScheduleChange, ScheduledRecord } from "@varve/api";
import { ClusterError, ignoring, scheduleLimits } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { withDefaults } from "../../base/options/options.ts";
import { FinalError } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicRef } from "../../log/typed/topic.ts";
import {
  checkText,
  type Schedule,
  type ScheduleOptions,
  type ScheduleTimes,
  toDefinition,
  toSchedule,
  toTiming,
} from "./definition.ts";
import { ScheduleCalls } from "./schedule-calls.ts";

export interface TickOptions extends CallOptions {
  /** How many of the schedule's upcoming run times to return. Default 5, at most 100. */
  readonly count?: number | undefined;
}

export interface ScheduleListOptions extends CallOptions {
  /** The cursor at which to continue the list: the `next` of the previous page. */
  readonly after?: string | undefined;
  /** The most schedules in one page. Default 100, at most 500. Large records make a page shorter. */
  readonly limit?: number | undefined;
}

export interface SchedulePage {
  /** The page's schedules, sorted by name, each with the time of its next run. */
  readonly schedules: readonly Schedule[];
  /** The cursor to pass as `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

const tickBounds = { count: { default: 5, min: 0, max: scheduleLimits.previewTicksMax, about: "Ticks to return." } };
const pageBounds = {
  limit: { default: 100, min: 1, max: scheduleLimits.pageSchedulesMax, about: "Schedules to return." },
};

/**
 * Manages schedules, by which the cluster writes a record repeatedly, on a cron expression or at an interval. A
 * schedule belongs to the user who last upserted it. Calls about another user's schedule throw
 * CLUSTER_AUTHORIZATION_FAILED, unless the caller may alter the cluster. See docs/schedules.md.
 */
export class ScheduleAdmin {
  readonly #context: ClientContext;
  readonly #calls: ScheduleCalls;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#calls = new ScheduleCalls(context);
  }

  /**
   * Creates the schedule, or replaces its definition. Every replica of a service may call it at each
   * start: the counters are kept, a paused schedule stays paused, and the upcoming run times change
   * only if the timing options do.
   *
   * ```ts
   * await varve.admin.schedules.upsert("nightly", { cron: "0 3 * * *", topic: "reports", record: { value: "all" } });
   * ```
   * @throws {ClusterError} INVALID_CONFIG, or why the topic cannot take the record. Nothing has changed then.
   * @throws {ChangeError} with the outcome `unknown` if the schedule may be stored. The call is safe to repeat.
   */
  async upsert<T extends TopicRef>(
    name: string,
    schedule: ScheduleOptions<T>,
    { signal }: CallOptions = {},
  ): Promise<ScheduleChange> {
    const what = `storing schedule ${checkName(name)}`;
    const definition = await toDefinition(name, schedule);
    const callId = this.#context.ports.entropy.u32() || 1;
    return this.#calls.changeWithRetries(
      what,
      ({ schedules }, within) =>
        schedules.upsertSchedule(name, definition, callId, within).catch(failAtOnceWithoutTopic),
      signal,
    );
  }

  /**
   * Returns a schedule with its status and its upcoming run times.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  async describe(name: string, options: TickOptions = {}): Promise<Schedule> {
    checkNames("schedules.describe", options, ["count", "signal"]);
    const { count } = withDefaults(tickBounds, options);
    const described = await this.#calls.read(
      `describing schedule ${checkName(name)}`,
      ({ schedules }, within) => schedules.describeSchedule(name, count, within),
      options.signal,
    );
    return toSchedule(described);
  }

  /** Returns a schedule with its status and upcoming run times, or undefined if there is no such schedule. */
  get(name: string, options: TickOptions = {}): Promise<Schedule | undefined> {
    return this.describe(name, options).catch(ignoring("RESOURCE_NOT_FOUND"));
  }

  /**
   * Stops a schedule until `resume`. Runs that fall into the pause are not made up for, and do not count as
   * missed.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  pause(name: string, { signal }: CallOptions = {}): Promise<void> {
    return this.#setPaused(name, true, signal);
  }

  /**
   * Lets a paused schedule write its records again.
   * @throws {ClusterError} RESOURCE_NOT_FOUND
   */
  resume(name: string, { signal }: CallOptions = {}): Promise<void> {
    return this.#setPaused(name, false, signal);
  }

  /**
   * Deletes a schedule. The records that it has written stay. The request is not retried.
   * @throws {ChangeError} such as RESOURCE_NOT_FOUND; its `outcome` says whether the change may have
   * applied.
   */
  async delete(name: string, { signal }: CallOptions = {}): Promise<void> {
    const what = `deleting schedule ${checkName(name)}`;
    await this.#calls.changeOnce(what, ({ schedules }, within) => schedules.deleteSchedule(name, within), signal);
  }

  /**
   * Writes a schedule's record now, even if the schedule is paused or finished. The request is not
   * retried.
   * @throws {ChangeError} such as RESOURCE_NOT_FOUND; its `outcome` says whether the record may be
   * written.
   */
  async run(name: string, { signal }: CallOptions = {}): Promise<ScheduledRecord> {
    const what = `running schedule ${checkName(name)}`;
    return this.#calls.changeOnce(what, ({ schedules }, within) => schedules.runSchedule(name, within), signal);
  }

  /** One page of the schedules that the caller may see. */
  async list(options: ScheduleListOptions = {}): Promise<SchedulePage> {
    checkNames("schedules.list", options, ["after", "limit", "signal"]);
    const { limit } = withDefaults(pageBounds, options);
    const after = checkText("after", options.after) ?? "";
    const page = await this.#calls.read(
      "listing schedules",
      ({ schedules }, within) => schedules.listSchedules(after, limit, within),
      options.signal,
    );
    return { schedules: page.schedules.map(toSchedule), next: page.more ? page.schedules.at(-1)?.name : undefined };
  }

  /**
   * Returns the upcoming times, in Unix milliseconds, at which a schedule with these options would fire. Stores
   * nothing.
   */
  async preview(times: ScheduleTimes, options: TickOptions = {}): Promise<readonly number[]> {
    checkNames("schedules.preview", options, ["count", "signal"]);
    const { count } = withDefaults(tickBounds, options);
    const timing = toTiming(times);
    return this.#calls.read(
      "previewing a schedule",
      ({ schedules }, within) => schedules.previewSchedule(timing, count, within),
      options.signal,
    );
  }

  async #setPaused(name: string, isPaused: boolean, signal: AbortSignal | undefined): Promise<void> {
    await this.#calls.changeWithRetries(
      `${isPaused ? "pausing" : "resuming"} schedule ${checkName(name)}`,
      ({ schedules }, within) => schedules.pauseSchedule(name, isPaused, within),
      signal,
    );
  }
}

/**
 * Rethrows an upsert's error, and marks an unknown topic as final. Other calls retry that error, but
 * here the broker has already checked current metadata.
 */
function failAtOnceWithoutTopic(error: unknown): never {
  throw error instanceof ClusterError && error.code === "UNKNOWN_TOPIC_OR_PARTITION" ? new FinalError(error) : error;
}

function checkName(name: string): string {
  return checkText("the schedule's name", name ?? null);
}
