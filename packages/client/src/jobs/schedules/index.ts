// The public types of `varve.admin.schedules`.

export type { MissedTickRule, ScheduleChange, ScheduledRecord, ScheduleState } from "@varve/api";
export type { Schedule, ScheduleOptions, ScheduleOverlap, ScheduleRules, ScheduleTimes } from "./definition.ts";
export type { ScheduleAdmin, ScheduleListOptions, SchedulePage, TickOptions } from "./schedule-admin.ts";
