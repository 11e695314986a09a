// One schedule: its ticks (the times at which it fires), its records, and whether it can write them.

import type { ScheduleDefinition } from "@varve/api";
import { effectiveMinInSync, type TopicImage } from "@varve/metadata";
import {
  ClusterError,
  encodeUtf8,
  type Failure,
  type PartitionId,
  queueHeaders,
  scheduleHeaders,
  stepJobProblem,
} from "@varve/model";
import { batchHeaderBytes, type HeaderField, partitionForKey, recordBytesBound } from "@varve/record";
import { internalTopicFailure, isInternal } from "../coordinators/internal-topic.ts";
import type { ScheduleContext } from "./context.ts";
import { cursorOf, type Progress, type Spec } from "./stored.ts";
import { listTicks, type MissedRule, missedTicks, type NextTick, ticksOf } from "./ticks.ts";

/**
 * The largest difference between two nodes' clocks that schedules tolerate. A larger one means that a clock is
 * wrong.
 */
export const clockSkewMsMax = 300_000;
/** A Unix time with as many digits as any real firing time, for estimating the size of a schedule's record. */
const widestTickMs = 9_999_999_999_999;

export interface Target {
  readonly id: PartitionId;
  readonly placedUnder: number;
  readonly batchBytesMax: number;
}

/**
 * The firings (ticks) of one schedule whose records were found in one partition: the first time, the last and the
 * count.
 */
export interface TickRun {
  readonly firstMs: number;
  readonly lastMs: number;
  readonly count: number;
}

export class Schedule {
  readonly name: string;
  readonly spec: Spec;
  readonly #context: ScheduleContext;
  readonly #next: NextTick;
  /** The error if this broker cannot parse the schedule's timing, as when its Node.js lacks a new time zone. */
  readonly #unreadable: Failure | undefined;
  #recordBytes: number | undefined;

  constructor(context: ScheduleContext, name: string, spec: Spec) {
    this.#context = context;
    this.name = name;
    this.spec = spec;
    try {
      this.#next = ticksOf(spec.definition.timing, context.parseCron);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#next = () => Number.POSITIVE_INFINITY;
      this.#unreadable = { code: error.code, message: error.message };
    }
  }

  /** An upper bound on the size of one of the schedule's records in a batch. */
  get recordBytes(): number {
    const { key = null, value = null } = this.spec.definition;
    this.#recordBytes ??= recordBytesBound(key, value, this.headersAt(widestTickMs, true));
    return this.#recordBytes;
  }

  /**
   * The schedule's first `count` firing times that are left to write, up to and including `untilMs`. Ignores a
   * pause.
   */
  ticksAfter(progress: Progress, untilMs: number, count: number): number[] {
    const left = (this.spec.definition.limit ?? Number.POSITIVE_INFINITY) - progress.runs;
    return listTicks(this.#next, cursorOf(this.spec, progress), untilMs, Math.min(count, left));
  }

  /** The time of the schedule's next unwritten firing (tick), or undefined if the schedule has finished. */
  nextTickMs(progress: Progress): number | undefined {
    return this.ticksAfter(progress, Number.MAX_SAFE_INTEGER, 1)[0];
  }

  /**
   * Returns the schedule's progress after counting as missed the late firings that `rule` skips at `nowMs`, or
   * `progress` itself if there are none.
   */
  withMissed(progress: Progress, nowMs: number, rule: MissedRule = this.spec.definition): Progress {
    const { definition, isPaused } = this.spec;
    if (isPaused || progress.runs >= (definition.limit ?? Number.POSITIVE_INFINITY)) return progress;
    const missed = missedTicks(this.#next, rule, cursorOf(this.spec, progress), nowMs);
    if (missed === undefined) return progress;
    return { ...progress, missedTicks: progress.missedTicks + missed.count, lastMissedTickMs: missed.lastMs };
  }

  /**
   * Moves the schedule's progress past the firings whose records a promoted or restored topic already holds. The
   * topic must exist.
   * @returns undefined if earlier firings, which another partition may have lost, must be written first.
   */
  withCopied(progress: Progress, { firstMs, lastMs, count }: TickRun, nowMs: number): Progress | undefined {
    const { config, partitions } = this.#context.broker.metadata.image.topics.get(this.spec.topicId)!;
    // A schedule's records share their key, so in a compacted topic the last one stands for all before it.
    const isCompacted = config["cleanup.policy"].includes("compact");
    const mayHaveLost = partitions.size > 1 && !isCompacted;
    if (mayHaveLost && this.ticksAfter(this.withMissed(progress, nowMs), firstMs - 1, 1).length > 0) return undefined;
    const passed = missedTicks(this.#next, { missed: "skip", graceMs: 0 }, cursorOf(this.spec, progress), lastMs + 1);
    const total = passed?.count ?? 0;
    const written = isCompacted ? total : Math.min(count, total);
    const missed = progress.missedTicks + total - written;
    return { ...progress, runs: progress.runs + written, lastTickMs: lastMs, missedTicks: missed };
  }

  headersAt(tickMs: number, isManual: boolean): readonly HeaderField[] {
    const { headers, priority, expiresInMs } = this.spec.definition;
    const fields: HeaderField[] = headers.map(({ key, value = null }) => ({ key, value }));
    fields.push({ key: scheduleHeaders.name, value: this.name }, { key: scheduleHeaders.tick, value: String(tickMs) });
    if (isManual) fields.push({ key: scheduleHeaders.manual, value: "1" });
    if (priority !== undefined) fields.push({ key: queueHeaders.priority, value: String(priority) });
    if (expiresInMs !== undefined) fields.push({ key: queueHeaders.expiresAt, value: String(tickMs + expiresInMs) });
    return fields;
  }

  /** The error if the topic, with its current settings, can never accept the schedule's record. */
  checkRecord({ name, config }: TopicImage): Failure | undefined {
    if (isInternal(this.#context.broker.metadata.image, name)) return internalTopicFailure(name);
    if (this.spec.definition.key === undefined && config["cleanup.policy"].includes("compact"))
      return { code: "INVALID_RECORD", message: `topic ${name} is compacted, so the record needs a key` };
    const problem =
      config["job.steps"] && stepJobProblem(this.headersAt(0, false).map(({ key, value }) => [key, value]));
    if (problem) return { code: "INVALID_CONFIG", message: `topic ${name} has job.steps: ${problem}` };
    const bytes = batchHeaderBytes + this.recordBytes;
    const limit = config["segment.bytes"] < config["max.message.bytes"] ? "segment.bytes" : "max.message.bytes";
    if (bytes <= config[limit]) return undefined;
    const message = `the record needs up to ${bytes} bytes, but topic ${name} has ${limit}=${config[limit]}`;
    return { code: "MESSAGE_TOO_LARGE", message };
  }

  /** The partition for the schedule's next record, or why this broker's metadata says that it cannot be written now. */
  target(): Target | Failure {
    const { image } = this.#context.broker.metadata;
    const { definition, topicId, user, userId } = this.spec;
    const topic = image.topics.get(topicId);
    if (topic === undefined) return topicGone(definition, image.topicIds.has(definition.topic));
    const denial = (cause: string): Failure => ({
      code: "TOPIC_AUTHORIZATION_FAILED",
      message: `${cause}; upsert the schedule as a user who may write to topic ${topic.name}`,
    });
    if (userId !== "" && image.users.get(user)?.userId !== userId) return denial("the owner's user was removed");
    if (!this.#context.mayWrite(this.spec, topic.name)) return denial("the owner has lost the write permission");
    const failure = this.#unreadable ?? this.checkRecord(topic);
    if (failure !== undefined) return failure;
    const { name, config, partitions } = topic;
    const partition = partitionOfTick(this.name, definition.key, partitions.size);
    const state = partitions.get(partition)!;
    if (state.leader === undefined)
      return { code: "LEADER_NOT_AVAILABLE", message: `${name}-${partition} has no leader` };
    if (state.inSyncReplicas.length < effectiveMinInSync(config["min.insync.replicas"], state))
      return { code: "NOT_ENOUGH_REPLICAS", message: `${name}-${partition} is below min.insync.replicas` };
    const batchBytesMax = Math.min(config["max.message.bytes"], config["segment.bytes"]);
    return { id: { topicId, partition }, placedUnder: partitions.size, batchBytesMax };
  }

  /**
   * Why the schedule cannot write its records; empty if it can, or has no firings left.
   * @param appendFailureOf returns why the last append to a partition failed, if it did.
   */
  problem(progress: Progress, nowMs: number, appendFailureOf: (id: PartitionId) => string | undefined): string {
    if (this.#unreadable !== undefined) return this.#unreadable.message;
    const target = this.target();
    const isFinished = () => this.nextTickMs(progress) === undefined;
    if ("code" in target) return isFinished() ? "" : target.message;
    if (cursorOf(this.spec, progress) > nowMs + clockSkewMsMax && !isFinished())
      return "a broker's clock was far ahead, and the schedule waits for that time; delete it and create it again";
    return appendFailureOf(target.id) ?? "";
  }
}

/** Places a schedule's record by its key, or else by the schedule's name, which keeps its records in order. */
export function partitionOfTick(name: string, key: Uint8Array | null | undefined, partitionCount: number): number {
  return partitionForKey(key ?? encodeUtf8(name), partitionCount);
}

function topicGone({ topic }: ScheduleDefinition, isRecreated: boolean): Failure {
  const message = isRecreated
    ? `topic ${topic} was deleted and created again; upsert the schedule to write to the new one`
    : `topic ${topic} was deleted; create it and upsert the schedule, or delete the schedule`;
  return { code: "UNKNOWN_TOPIC_OR_PARTITION", message };
}
