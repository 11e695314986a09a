// The permission that each schedule operation needs. Only its owner and users who may alter the
// cluster have access to a schedule, which the broker checks as it reads or changes one.

import type { ScheduleApi, ScheduleStore } from "@varve/api";
import { clusterResource } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditOne } from "./batches.ts";

export function guardSchedules(store: ScheduleStore, caller: Caller): ScheduleApi {
  const { user, host } = caller;
  const schedules = store.apiFor({ user, host, managesAll: () => caller.allows("alter", clusterResource) });
  const requireWriter = (name: string) => caller.require("write", { type: "topic", name });

  /**
   * Requires the right to write a schedule's topic, for the calls that write records or let the schedule write
   * them again.
   */
  async function requireWriterOf(name: string, signal: AbortSignal): Promise<void> {
    if (!caller.isUnrestricted) requireWriter((await schedules.describeSchedule(name, 0, signal)).definition.topic);
  }

  return {
    async upsertSchedule(name, definition, callId, signal) {
      requireWriter(definition.topic);
      const target = `${name} to ${definition.topic}`;
      return auditOne(caller, "upsert-schedule", target, schedules.upsertSchedule(name, definition, callId, signal));
    },
    describeSchedule: schedules.describeSchedule,
    listSchedules: schedules.listSchedules,
    previewSchedule: schedules.previewSchedule,
    async pauseSchedule(name, isPaused, signal) {
      if (!isPaused) await requireWriterOf(name, signal);
      const action = isPaused ? "pause-schedule" : "resume-schedule";
      return auditOne(caller, action, name, schedules.pauseSchedule(name, isPaused, signal));
    },
    deleteSchedule: (name, signal) => auditOne(caller, "delete-schedule", name, schedules.deleteSchedule(name, signal)),
    async runSchedule(name, signal) {
      await requireWriterOf(name, signal);
      return auditOne(caller, "run-schedule", name, schedules.runSchedule(name, signal));
    },
  };
}
