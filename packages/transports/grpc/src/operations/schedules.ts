// The rows of the Schedules service. See table.ts.

import type { ScheduleApi, ScheduleDefinition, ScheduleDescription } from "@varve/api";
import { scheduleLimits } from "@varve/model";
import { scheduleMethods } from "@varve/proto";
import { required } from "../admin/values.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { ScheduleService } from "./value-types.gen.ts";

export const scheduleOperations: Operations<ScheduleApi> = defineOperations<ScheduleApi, ScheduleService>(
  rpcsOf(scheduleMethods),
  {
    upsertSchedule: {
      route: "any",
      request: {
        decode: ({ name, definition, callId }) => [name, toDefinition(definition), callId],
        encode: (name, definition, callId) => ({ name, definition, callId }),
      },
      bounds: { headers: scheduleLimits.headersMax },
      result: "change",
    },
    describeSchedule: {
      route: "any",
      request: ["name", "tickCount"],
      result: {
        decode: ({ schedule }) => toDescription(required(schedule, "schedule")),
        encode: (schedule) => ({ schedule }),
      },
    },
    listSchedules: {
      route: "any",
      request: ["after", "limit"],
      result: {
        decode: ({ schedules, more }) => ({ schedules: schedules.map(toDescription), more }),
        encode: (page) => page,
      },
    },
    pauseSchedule: { route: "any", request: ["name", "isPaused"], result: "nothing" },
    deleteSchedule: { route: "any", request: ["name"], result: "nothing" },
    runSchedule: { route: "any", request: ["name"], result: "*" },
    previewSchedule: {
      route: "any",
      request: {
        decode: ({ timing, tickCount }) => [required(timing, "timing"), tickCount],
        encode: (timing, tickCount) => ({ timing, tickCount }),
      },
      result: "ticksMs",
    },
  },
);

function toDefinition(message: values.ScheduleDefinition | undefined): ScheduleDefinition {
  const definition = required(message, "definition");
  return { ...definition, timing: required(definition.timing, "timing") };
}

function toDescription(schedule: values.ScheduleDescription): ScheduleDescription {
  return { ...schedule, definition: toDefinition(schedule.definition) };
}
