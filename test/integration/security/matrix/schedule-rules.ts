// The authorization matrix of the Schedules service. The calls that depend on a schedule's owner are
// tested in packages/tools/testing/test/schedule-access.test.ts.

import type { GrpcClient, Rules } from "./rule.ts";

const { signal } = new AbortController();
const timing = { cron: "@yearly" };

export const scheduleRules: Rules<GrpcClient> = {
  "Schedules/UpsertSchedule": {
    needs: ["write topic"],
    call: ({ schedules }, { topic }) => schedules.upsertSchedule(topic, { timing, topic, headers: [] }, 0, signal),
  },
  "Schedules/DescribeSchedule": { needs: "login", call: ({ schedules }) => schedules.describeSchedule("s", 1, signal) },
  "Schedules/ListSchedules": { needs: "login", call: ({ schedules }) => schedules.listSchedules("", 10, signal) },
  "Schedules/PauseSchedule": { needs: "login", call: ({ schedules }) => schedules.pauseSchedule("s", true, signal) },
  "Schedules/DeleteSchedule": { needs: "login", call: ({ schedules }) => schedules.deleteSchedule("s", signal) },
  "Schedules/RunSchedule": { needs: "login", call: ({ schedules }) => schedules.runSchedule("s", signal) },
  "Schedules/PreviewSchedule": {
    needs: "login",
    call: ({ schedules }) => schedules.previewSchedule(timing, 1, signal),
  },
};
