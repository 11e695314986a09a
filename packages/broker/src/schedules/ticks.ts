// Computes a schedule's ticks (the times at which it fires), and which late ones it skips. Pure.

import type { ScheduleDefinition, ScheduleTiming } from "@varve/api";
import { scheduleDefaults } from "@varve/model";

/** Returns a schedule's first firing time (tick) after `afterMs`; Infinity if there is none. */
export type NextTick = (afterMs: number) => number;

/**
 * Parses a cron expression in a time zone.
 * @throws {ClusterError} INVALID_CONFIG for a bad expression or zone, or an expression that never matches.
 */
export type ParseCron = (expression: string, timeZone: string) => NextTick;

/**
 * The most late firings of a schedule that are counted one by one. The rest are estimated from the mean interval
 * of these, so that a long outage costs little.
 */
const countedTicksMax = 2_000;

/**
 * Turns a schedule's timing into the function that computes its firing times (ticks).
 * @param timing is valid, except perhaps for its expression and zone.
 * @throws as `parseCron`
 */
export function ticksOf(timing: ScheduleTiming, parseCron: ParseCron): NextTick {
  const { cron, timeZone = scheduleDefaults.timeZone, everyMs = 0, startAtMs = 0, endAtMs } = timing;
  const next: NextTick =
    cron === undefined
      ? (afterMs) => startAtMs + (Math.floor((afterMs - startAtMs) / everyMs) + 1) * everyMs
      : parseCron(cron, timeZone);
  return (afterMs) => {
    const tickMs = next(Math.max(afterMs, startAtMs - 1));
    return endAtMs !== undefined && tickMs > endAtMs ? Number.POSITIVE_INFINITY : tickMs;
  };
}

/** Lists a schedule's first `count` firing times (ticks) after `afterMs`, up to and including `untilMs`. */
export function listTicks(next: NextTick, afterMs: number, untilMs: number, count: number): number[] {
  const ticksMs: number[] = [];
  for (let tickMs = afterMs; ticksMs.length < count; ticksMs.push(tickMs)) {
    tickMs = next(tickMs);
    if (tickMs > untilMs) break;
  }
  return ticksMs;
}

export type MissedRule = Pick<ScheduleDefinition, "missed" | "graceMs" | "catchUpMax">;

export interface MissedTicks {
  readonly count: number;
  /** The time of the schedule's last missed firing (tick). The schedule continues after it. */
  readonly lastMs: number;
}

/**
 * Counts the late firings (ticks) after `afterMs` that a schedule skips at `nowMs` under its rule for missed ones.
 * Undefined if it skips none.
 */
export function missedTicks(next: NextTick, rule: MissedRule, afterMs: number, nowMs: number): MissedTicks | undefined {
  const { missed, graceMs = scheduleDefaults.graceMs, catchUpMax = scheduleDefaults.catchUpMax } = rule;
  const kept = { skip: 0, once: 1, all: catchUpMax }[missed ?? scheduleDefaults.missed];
  const lateMs = nowMs - graceMs - 1;
  const late = listTicks(next, afterMs, lateMs, countedTicksMax + kept);
  const count = late.length - kept;
  if (count <= 0) return undefined;
  if (count < countedTicksMax) return { count, lastMs: late[count - 1]! };
  // Bisects for the last tick that is followed by `kept` late ones.
  let [beforeMs, lastMs] = [afterMs, lateMs];
  while (lastMs - beforeMs > 1) {
    const middleMs = Math.floor((beforeMs + lastMs) / 2);
    if (listTicks(next, middleMs, lateMs, kept + 1).length > kept) beforeMs = middleMs;
    else lastMs = middleMs;
  }
  const meanMs = (late[count - 1]! - late[0]!) / (count - 1);
  return { count: 1 + Math.round((lastMs - late[0]!) / meanMs), lastMs };
}
