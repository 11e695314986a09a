// Schedules: the cluster writes a record to a topic at each tick of a cron expression or an interval.
// All times are Unix milliseconds.

import type { Offset, PartitionId } from "@varve/model";
import type { Outcome } from "./outcome.ts";

/** The times at which a schedule fires (its ticks). It has either `cron` or `everyMs`. */
export interface ScheduleTiming {
  /** A cron expression: five fields, six with seconds first, or a name such as `@daily`. */
  readonly cron?: string | undefined;
  /** The IANA zone of `cron`. Default "UTC". */
  readonly timeZone?: string | undefined;
  /** The interval between the schedule's runs, counted from `startAtMs`, or else from the Unix epoch. */
  readonly everyMs?: number | undefined;
  /** The earliest time at which the schedule may fire, inclusive, in Unix milliseconds. */
  readonly startAtMs?: number | undefined;
  /** The latest time at which the schedule may fire, inclusive, in Unix milliseconds. */
  readonly endAtMs?: number | undefined;
}

/**
 * What a schedule does with ticks (scheduled runs) that are late by more than `graceMs`: "skip" writes none,
 * "once" the latest, and "all" up to `catchUpMax`.
 */
export type MissedTickRule = "skip" | "once" | "all";

export interface ScheduleHeader {
  readonly key: string;
  /** The header's value. Undefined stands for null. */
  readonly value?: Uint8Array | undefined;
}

/**
 * When a schedule fires, and the record that it writes each time. In a `ScheduleDescription`, the defaults are
 * filled in.
 */
export interface ScheduleDefinition {
  readonly timing: ScheduleTiming;
  readonly topic: string;
  /** The key of the record that the schedule writes each time it fires. Undefined stands for null. */
  readonly key?: Uint8Array | undefined;
  /** The value of the record that the schedule writes each time it fires. Undefined stands for null. */
  readonly value?: Uint8Array | undefined;
  readonly headers: readonly ScheduleHeader[];
  /** The priority of the jobs that the schedule writes. Higher priorities are delivered first. */
  readonly priority?: number | undefined;
  /** How long after its scheduled time a job of this schedule expires. */
  readonly expiresInMs?: number | undefined;
  /** The number of scheduled runs after which the schedule finishes. */
  readonly limit?: number | undefined;
  /** Which scheduled runs are still written if they are more than `graceMs` late. Default "once": only the latest. */
  readonly missed?: MissedTickRule | undefined;
  /** How late a scheduled run may be before it counts as missed. Default 60,000. */
  readonly graceMs?: number | undefined;
  /** The most missed runs that are still written with `missed: "all"`. Default 100. */
  readonly catchUpMax?: number | undefined;
}

/**
 * A schedule's state. "blocked" cannot write, for the reason in `problem`. "finished" has reached
 * its end time or its limit.
 */
export type ScheduleState = "active" | "paused" | "blocked" | "finished";

export interface ScheduleDescription {
  readonly name: string;
  readonly definition: ScheduleDefinition;
  /** The user with whose permissions the schedule writes. */
  readonly owner: string;
  readonly state: ScheduleState;
  /** Why the schedule cannot write, and what to do; otherwise empty. */
  readonly problem: string;
  /**
   * The next times at which the schedule fires, in Unix milliseconds. The first is in the past while the schedule
   * is behind.
   */
  readonly nextTicksMs: readonly number[];
  /** The number of scheduled runs whose record has been written. Manual runs do not count. */
  readonly runs: number;
  /** The scheduled time of the latest run whose record was written, in Unix milliseconds. */
  readonly lastTickMs: number | undefined;
  /** The number of scheduled runs whose record will never be written. Runs due during a pause do not count. */
  readonly missedTicks: number;
  /** The scheduled time of the latest run that was missed, in Unix milliseconds. */
  readonly lastMissedTickMs: number | undefined;
}

export interface SchedulePage {
  /** The page's schedules, ascending by name, each with the next time at which it fires. */
  readonly schedules: readonly ScheduleDescription[];
  readonly more: boolean;
}

export type ScheduleChange = "created" | "updated" | "unchanged";

export interface ScheduledRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
}

/**
 * The calls that manage schedules, which any broker serves. Those that name a schedule throw RESOURCE_NOT_FOUND if
 * it must exist, and CLUSTER_AUTHORIZATION_FAILED if it is another user's.
 */
export interface ScheduleApi {
  /**
   * Creates or updates a schedule, and is safe to repeat. An update keeps the counters and a pause, and also the
   * pending run times unless the timing changes.
   * @param callId a random uint32, or 0 for none. A retry with the same one reports the change of the first.
   * @throws {ClusterError} INVALID_CONFIG, MESSAGE_TOO_LARGE, or why the topic cannot take the record.
   */
  upsertSchedule(
    name: string,
    definition: ScheduleDefinition,
    callId: number,
    signal: AbortSignal,
  ): Promise<ScheduleChange>;
  describeSchedule(name: string, tickCount: number, signal: AbortSignal): Promise<ScheduleDescription>;
  /** The caller's schedules with names after `after`. Large records make a page shorter than `limit`. */
  listSchedules(after: string, limit: number, signal: AbortSignal): Promise<SchedulePage>;
  /** Pauses or resumes a schedule. A resumed one continues with its next scheduled time from now. */
  pauseSchedule(name: string, isPaused: boolean, signal: AbortSignal): Promise<void>;
  deleteSchedule(name: string, signal: AbortSignal): Promise<void>;
  /**
   * Writes a schedule's record now, in any state, without changing its scheduled runs or counters. Not safe to
   * repeat.
   */
  runSchedule(name: string, signal: AbortSignal): Promise<ScheduledRecord>;
  /**
   * Returns the next times at which a schedule with this timing would fire. Stores nothing.
   * @throws {ClusterError} INVALID_CONFIG
   */
  previewSchedule(timing: ScheduleTiming, tickCount: number, signal: AbortSignal): Promise<readonly number[]>;
}

/** The user and client host with whose permissions a schedule writes, as ACLs match them. */
export interface ScheduleOwner {
  readonly user: string;
  readonly host: string;
}

export interface ScheduleCaller extends ScheduleOwner {
  /** Whether the caller may now see and change the schedules of other users. */
  managesAll(): boolean;
}

/** A broker's store of schedules. It checks who owns a schedule, and no other permission of the caller. */
export interface ScheduleStore {
  apiFor(caller: ScheduleCaller): ScheduleApi;
}

export interface TickBatch {
  readonly id: PartitionId;
  /** One record batch. If it has a producer id, no other batch has that id and sequence in the partition. */
  readonly batch: Uint8Array;
  /** Whether this batch may have been sent before. */
  readonly isRetry: boolean;
  /** As in `ProduceEntry`. Once the topic has more partitions, the batch is rejected with FENCED_LEADER_EPOCH. */
  readonly placedUnder?: number | undefined;
}

export interface TickQuery {
  readonly id: PartitionId;
  /**
   * The time from which to search, in Unix milliseconds. Schedule runs (ticks) that were due earlier may be left
   * out.
   */
  readonly sinceMs: number;
  /** The offset from which to search: 0, or the `nextOffset` of the previous page. */
  readonly fromOffset: Offset;
}

export interface FoundTick {
  /** The schedule's name. */
  readonly name: string;
  readonly tickMs: number;
}

export interface TickPage {
  /** The schedule runs (ticks) whose records were found, by offset. A page can be empty although more follow. */
  readonly ticks: readonly FoundTick[];
  readonly nextOffset: Offset;
  readonly more: boolean;
}

/**
 * Appends a batch at most once, even across restarts, by a producer id and sequence that the caller has stored. It
 * checks no permissions.
 */
export interface OnceAppender {
  /**
   * Returns a producer id that no other producer has.
   * @throws {ClusterError} if no controller responds.
   */
  producerId(signal: AbortSignal): Promise<number>;
  /** Makes one attempt to append a batch, unless its partition has it. See `QueuePeerApi.appendTicks`. */
  append(batch: TickBatch, signal: AbortSignal): Promise<Outcome<Offset>>;
}
