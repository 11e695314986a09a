// Serves the schedule calls on any broker, with reads and compare-and-set writes on the catalog.

import type {
  CatalogChange,
  CatalogEntry,
  ScheduleApi,
  ScheduleCaller,
  ScheduleChange,
  ScheduleDescription,
  ScheduleTiming,
} from "@varve/api";
import { topicByName } from "@varve/metadata";
import { ClusterError, isSameList, scheduleLimits, throwIfFailed } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { TimeSlicer } from "@varve/runtime";
import { rejectInternal } from "../coordinators/internal-topic.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { sendTicks } from "./append-ticks.ts";
import type { ScheduleContext } from "./context.ts";
import { putProgress } from "./outbox.ts";
import { clockSkewMsMax, Schedule } from "./schedule.ts";
import {
  cursorOf,
  failureCodec,
  failurePrefix,
  fullKey,
  nameOfSpec,
  ownerFullKey,
  type Progress,
  partitionKey,
  prefixOf,
  progressKey,
  progressOf,
  type Spec,
  schedulePrefix,
  scheduleTable,
  specCodec,
  specKey,
} from "./stored.ts";
import { listTicks, ticksOf } from "./ticks.ts";
import { checkDefinition, checkName, checkRange, checkTiming } from "./validate.ts";

const askForPermission = "ask for the alter permission on the cluster";
const attemptsMax = 20;
/**
 * How many attempts to change a schedule are conditional on its stored progress. Later attempts are not, since a
 * schedule can fire faster than a call completes.
 */
const progressAttemptsMax = 3;
/** A `startAt` that is at most this old counts as now. */
const recentMs = 60_000;
const pageBytesTarget = 1_048_576;
/**
 * How far ahead a preview looks for a schedule's firing times: a hundred years. This bounds the work for a cron
 * expression that rarely matches.
 */
const previewMsMax = 3_155_760_000_000;

interface Found {
  readonly schedule: Schedule;
  readonly entry: CatalogEntry;
  readonly progress: Progress;
}

interface Entries {
  readonly found?: Found;
  /** The stored entry with the schedule's progress. The entry remains for a while after the schedule is deleted. */
  readonly stored: CatalogEntry | undefined;
}

type Decide<Result> = (current: Entries, attempt: number) => readonly [Result, ...CatalogChange[]];

export function scheduleApi(context: ScheduleContext, caller: ScheduleCaller): ScheduleApi {
  const { broker, catalog, parseCron } = context;
  const { clock, metadata } = broker;
  const isVisible = ({ user }: Spec) => user === caller.user || caller.managesAll();

  async function read(name: string, signal: AbortSignal, remedy = askForPermission): Promise<Entries> {
    checkName(name);
    const { entries } = await catalog.list(scheduleTable, { prefix: prefixOf(name) }, signal);
    const stored = entries.find(({ key }) => key === progressKey(name));
    const entry = entries.find(({ key }) => key === specKey(name));
    if (entry === undefined) {
      // A reserved name gets the error of a taken one, so that the error does not show whether its schedule exists.
      if (!context.mayTakeName(caller, name)) throw ownedByOther(name, remedy);
      return { stored };
    }
    const spec = specCodec.decode(entry.value);
    if (!isVisible(spec)) throw ownedByOther(name, remedy);
    return { found: { schedule: new Schedule(context, name, spec), entry, progress: progressOf(stored) }, stored };
  }

  async function find(name: string, signal: AbortSignal): Promise<Found> {
    const { found } = await read(name, signal);
    if (found === undefined) throw notFound(name);
    return found;
  }

  /**
   * Reads a schedule's catalog entries, decides on a change and writes it. Repeats that if another write came in
   * between.
   */
  async function change<Result>(
    name: string,
    signal: AbortSignal,
    decide: Decide<Result>,
    remedy?: string,
  ): Promise<Result> {
    for (let attempt = 1; attempt <= attemptsMax; attempt += 1) {
      const [result, ...changes] = decide(await read(name, signal, remedy), attempt);
      if (changes.length === 0) return result;
      const written = await catalog.write(scheduleTable, changes, signal);
      if (written.kind === "written") return result;
      if (written.key === fullKey) {
        const limits = `${scheduleLimits.schedulesMax} schedules or ${scheduleLimits.bytesMax} bytes of them`;
        throw new ClusterError("POLICY_VIOLATION", `the cluster has reached its limit of ${limits}; delete some`);
      }
      if (written.key === ownerFullKey(caller.user)) {
        const { ownerShare, schedulesMax, bytesMax } = scheduleLimits;
        const limits = `${ownerShare * schedulesMax} schedules or ${ownerShare * bytesMax} bytes of them`;
        throw new ClusterError("POLICY_VIOLATION", `a user may own ${limits}; delete some, or ${askForPermission}`);
      }
    }
    throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `other calls keep changing schedule ${name}; try again`);
  }

  /**
   * Brings the metadata up to date if it lacks a schedule's topic. The schedule may have been stored through a
   * broker that knew the topic before this one.
   */
  async function learnTopics(schedules: readonly Found[], signal: AbortSignal): Promise<void> {
    if (schedules.some(({ schedule }) => !metadata.image.topics.has(schedule.spec.topicId)))
      await readBarrier(broker, signal);
  }

  async function describe(
    schedules: readonly Found[],
    tickCount: number,
    signal: AbortSignal,
  ): Promise<ScheduleDescription[]> {
    await learnTopics(schedules, signal);
    const { entries } = await catalog.list(scheduleTable, { prefix: failurePrefix }, signal);
    const failures = new Map(entries.map(({ key, value }) => [key, failureCodec.decode(value)]));
    const slicer = new TimeSlicer(clock);
    const described: ScheduleDescription[] = [];
    for (const { schedule, progress: stored } of schedules) {
      const nowMs = clock.wallMs();
      const { definition, user: owner, isPaused } = schedule.spec;
      // The scheduler counts missed ticks only when the schedule can write again.
      const progress = schedule.withMissed(stored, nowMs);
      const problem = schedule.problem(progress, nowMs, (id) => failures.get(failurePrefix + partitionKey(id)));
      const isFinished = schedule.nextTickMs(progress) === undefined;
      described.push({
        name: schedule.name,
        definition,
        owner,
        state: isPaused ? "paused" : problem !== "" ? "blocked" : isFinished ? "finished" : "active",
        problem,
        nextTicksMs: isPaused ? [] : schedule.ticksAfter(progress, nowMs + previewMsMax, tickCount),
        runs: progress.runs,
        lastTickMs: progress.lastTickMs || undefined,
        missedTicks: progress.missedTicks,
        lastMissedTickMs: progress.lastMissedTickMs || undefined,
      });
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return described;
  }

  return {
    async upsertSchedule(name, given, callId, signal) {
      checkName(name);
      const definition = checkDefinition(given);
      ticksOf(definition.timing, parseCron);
      // Stale metadata could bind the schedule to a deleted topic of this name.
      await readBarrier(broker, signal);
      const { image } = metadata;
      rejectInternal(image, definition.topic);
      const topic = topicByName(image, definition.topic);
      if (topic === undefined) {
        const quoted = JSON.stringify(definition.topic.slice(0, 300));
        throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${quoted} does not exist; create it first`);
      }
      const { user, host } = caller;
      const requested = { definition, topicId: topic.topicId, user, host, userId: image.users.get(user)?.userId ?? "" };
      throwIfFailed(new Schedule(context, name, { ...requested, isPaused: false, sinceMs: 0 }).checkRecord(topic));
      const limitKeys = caller.managesAll() ? [fullKey] : [fullKey, ownerFullKey(user)];
      const notFull = limitKeys.map((key): CatalogChange => ({ kind: "check", key, ifVersion: 0 }));

      const decide: Decide<ScheduleChange> = ({ found, stored }, attempt) => {
        const nowMs = clock.wallMs();
        if (found === undefined) {
          // A broker whose clock is ahead of this one may just have fired a deleted namesake.
          const firedMs = cursorOf({ sinceMs: nowMs }, progressOf(stored));
          const sinceMs = firedMs < nowMs + clockSkewMsMax ? firedMs : nowMs;
          const lastUpsert = { callId, change: "created" } as const;
          const create = putSpec(name, { ...requested, isPaused: false, sinceMs, lastUpsert }, 0);
          return ["created", create, { kind: "delete", key: progressKey(name) }, ...notFull];
        }
        const { schedule, entry, progress } = found;
        const old = schedule.spec;
        const timing = withKeptStart(definition.timing, old.definition.timing, nowMs);
        const wanted = { ...requested, definition: { ...definition, timing } };
        const isSame = isSameList(specCodec.encode({ ...old, ...wanted, host: old.host }), entry.value);
        if (isSame && callId !== 0 && old.lastUpsert?.callId === callId) return [old.lastUpsert.change];
        // Replicas of a service call from different hosts. The stored host matters only if it has lost its permission.
        if (isSame && (old.host === host || context.mayWrite(old, topic.name))) return ["unchanged"];
        const keepsTicks = hasSameTicks(old.definition.timing, timing) && schedule.nextTickMs(progress);
        const lastUpsert = { callId, change: "updated" } as const;
        const spec = { ...old, ...wanted, sinceMs: keepsTicks ? old.sinceMs : nowMs, lastUpsert };
        const grows = specCodec.encode(spec).length > entry.value.length;
        const counted = keepsTicks ? [] : countMissed(found, stored, nowMs, attempt);
        return ["updated", putSpec(name, spec, entry.version), ...counted, ...(grows ? notFull : [])];
      };
      return change(name, signal, decide, `choose another name, such as one that starts with "${topic.name}:"`);
    },

    async describeSchedule(name, tickCount, signal) {
      checkRange("the number of ticks", tickCount, 0, scheduleLimits.previewTicksMax);
      return (await describe([await find(name, signal)], tickCount, signal))[0]!;
    },

    async listSchedules(after, limit, signal) {
      checkRange("limit", limit, 1, Number.MAX_SAFE_INTEGER);
      if (after !== "") checkName(after);
      const listed: Found[] = [];
      const count = Math.min(limit, scheduleLimits.pageSchedulesMax);
      let previous: CatalogEntry | undefined;
      let bytes = 0;
      for (let more = true; more;) {
        const query = { prefix: schedulePrefix, after: previous?.key ?? specKey(after) };
        const page = await catalog.list(scheduleTable, query, signal);
        for (const entry of page.entries) {
          const name = nameOfSpec(entry.key);
          const spec = name === undefined ? undefined : specCodec.decode(entry.value);
          if (name !== undefined && spec !== undefined && isVisible(spec)) {
            if (listed.length === count || bytes >= pageBytesTarget)
              return { schedules: await describe(listed, 1, signal), more: true };
            const progress = progressOf(previous?.key === progressKey(name) ? previous : undefined);
            listed.push({ schedule: new Schedule(context, name, spec), entry, progress });
            bytes += entry.value.length;
          }
          previous = entry;
        }
        more = page.more;
      }
      return { schedules: await describe(listed, 1, signal), more: false };
    },

    pauseSchedule: (name, isPaused, signal) =>
      change(name, signal, ({ found, stored }, attempt) => {
        if (found === undefined) throw notFound(name);
        const { spec } = found.schedule;
        if (spec.isPaused === isPaused) return [undefined];
        const sinceMs = clock.wallMs();
        const put = putSpec(name, { ...spec, isPaused, sinceMs }, found.entry.version);
        return [undefined, put, ...countMissed(found, stored, sinceMs, attempt)];
      }),

    deleteSchedule: (name, signal) =>
      change(name, signal, ({ found, stored }, attempt) => {
        if (found === undefined) throw notFound(name);
        const remove: CatalogChange = { kind: "delete", key: specKey(name), ifVersion: found.entry.version };
        const key = progressKey(name);
        const ifVersion = attempt <= progressAttemptsMax ? (stored?.version ?? 0) : undefined;
        if (stored === undefined) return [undefined, remove, { kind: "delete", key, ifVersion }];
        const expiresAtMs = clock.wallMs() + clockSkewMsMax;
        return [undefined, remove, { kind: "put", key, value: stored.value, expiresAtMs, ifVersion }];
      }),

    async runSchedule(name, signal) {
      const found = await find(name, signal);
      await learnTopics([found], signal);
      const { schedule } = found;
      const target = schedule.target();
      if ("code" in target) throw new ClusterError(target.code, `schedule ${name} cannot write: ${target.message}`);
      const { id, placedUnder, batchBytesMax } = target;
      const { topic, key = null, value = null } = schedule.spec.definition;
      const records = new BatchBuilder({ bytesTarget: batchBytesMax, bytesMax: batchBytesMax }, broker.compression);
      const nowMs = clock.wallMs();
      records.append(nowMs, key, value, schedule.headersAt(nowMs, true));
      const outcome = await sendTicks(broker, { id, batch: records.finish(), placedUnder, isRetry: false }, signal);
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
      return { topic, partition: id.partition, offset: outcome.value };
    },

    async previewSchedule(timing, tickCount) {
      checkRange("the number of ticks", tickCount, 0, scheduleLimits.previewTicksMax);
      const nowMs = clock.wallMs();
      return listTicks(ticksOf(checkTiming(timing), parseCron), nowMs, nowMs + previewMsMax, tickCount);
    },
  };
}

function putSpec(name: string, spec: Spec, ifVersion: number): CatalogChange {
  return { kind: "put", key: specKey(name), value: specCodec.encode(spec), ifVersion };
}

/**
 * Returns the stored change that counts a schedule's unwritten firings up to and including `nowMs` as missed. It
 * goes with an edit, such as a pause, that moves the schedule past them.
 */
function countMissed(
  { schedule, progress }: Found,
  stored: CatalogEntry | undefined,
  nowMs: number,
  attempt: number,
): CatalogChange[] {
  if (attempt > progressAttemptsMax) return [];
  const counted = schedule.withMissed(progress, nowMs + 1, { missed: "skip", graceMs: 0 });
  return counted === progress ? [] : [{ ...putProgress(schedule.name, counted), ifVersion: stored?.version ?? 0 }];
}

/**
 * Gives a timing that starts now the start of the running schedule, if they are otherwise equal. With
 * `startAt: Date.now()`, a service that restarts more often than its interval would never get a tick.
 */
function withKeptStart(timing: ScheduleTiming, old: ScheduleTiming, nowMs: number): ScheduleTiming {
  const kept = { ...timing, startAtMs: old.startAtMs };
  const startsNow = timing.startAtMs !== undefined && timing.startAtMs <= nowMs && nowMs - timing.startAtMs < recentMs;
  return startsNow && old.startAtMs !== undefined && old.startAtMs <= nowMs && hasSameTicks(kept, old) ? kept : timing;
}

function hasSameTicks(one: ScheduleTiming, other: ScheduleTiming): boolean {
  return (["cron", "timeZone", "everyMs", "startAtMs"] as const).every((field) => one[field] === other[field]);
}

function ownedByOther(name: string, remedy: string): ClusterError {
  return new ClusterError("CLUSTER_AUTHORIZATION_FAILED", `schedule ${name} belongs to another user; ${remedy}`);
}

function notFound(name: string): ClusterError {
  return new ClusterError("RESOURCE_NOT_FOUND", `there is no schedule ${name}`);
}
