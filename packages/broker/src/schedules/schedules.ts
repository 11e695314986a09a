// Adds schedules to a broker. Nothing runs until the catalog has one. See docs/decisions/0037-schedules.md.

import type { Catalog, ScheduleStore } from "@varve/api";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { ScheduleContext, ScheduleOptions } from "./context.ts";
import { scheduleFindings } from "./findings.ts";
import { scheduleApi } from "./schedule-api.ts";
import { Scheduler } from "./scheduler.ts";
import { scheduleTable } from "./stored.ts";

export function createSchedules(
  broker: BrokerContext,
  catalog: Catalog,
  logger: Logger,
  metrics: Metrics,
  options: ScheduleOptions,
): ScheduleStore {
  const ticks = metrics.counter({
    name: "varve_schedule_ticks_total",
    help: "Ticks of schedules, by result: fired or missed.",
    labels: ["result"],
  });
  const context: ScheduleContext = { ...options, broker, catalog, logger, ticks };
  let running: Scheduler | undefined;
  catalog.host(scheduleTable, (table) => {
    const scheduler = new Scheduler(context, table);
    running = scheduler;
    table.signal.addEventListener("abort", () => (running = running === scheduler ? undefined : running));
    return scheduler;
  });
  metrics.gauge({ name: "varve_schedules", help: "Schedules that this broker fires." }, () => running?.size ?? 0);
  const help = "Unix time at which the next tick is due on this broker. 0 if there is none.";
  metrics.gauge({ name: "varve_schedule_next_tick_timestamp_seconds", help }, () =>
    running !== undefined && Number.isFinite(running.nextDueMs) ? running.nextDueMs / 1_000 : 0,
  );
  broker.limits.watch("schedules", () => (running ? [running.usage.limitUse("schedules")] : []));
  broker.limits.watch("schedule-bytes", () => (running ? [running.usage.limitUse("bytes")] : []));
  broker.health.add((signal) => (running === undefined ? [] : scheduleFindings(context, running, signal)));
  return { apiFor: (caller) => scheduleApi(context, caller) };
}
