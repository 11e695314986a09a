// `varve schedule ls`: lists the schedules.

import type { Schedule } from "@varve/client";
import { scheduleLimits } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable, table } from "../../terminal/table.ts";
import type { ScheduleFlags } from "./flags.ts";
import { scheduleJson } from "./json.ts";
import { relativeText, timesText } from "./times.ts";

const shownProblemsMax = 10;

export async function run(invocation: Invocation<ScheduleFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const schedules: Schedule[] = [];
  await withCluster(invocation, async ({ admin }) => {
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await admin.schedules.list({ after, limit: scheduleLimits.pageSchedulesMax, signal });
      schedules.push(...page.schedules);
      after = page.next;
    }
  });
  if (flags.format === "json") output.json(schedules.map(scheduleJson));
  else if (schedules.length === 0) say("no schedules");
  else {
    const rows = schedules.map((schedule) => {
      const { name, topic, state, nextTicksMs, lastTickMs, runs, missedTicks } = schedule;
      const ticks = [relativeText(nextTicksMs[0]), relativeText(lastTickMs)];
      return [name, timesText(schedule), topic, state, ...ticks, runs, missedTicks];
    });
    output.print(table(["SCHEDULE", "TICKS", "TOPIC", "STATE", "NEXT", "LAST", "RUNS", "MISSED"], rows));
    const blocked = schedules.filter(({ state }) => state === "blocked").slice(0, shownProblemsMax);
    const problems = blocked.map(({ name, problem }) => printable(`${name}: ${problem}`));
    if (problems.length > 0) output.print(`\n${problems.join("\n")}`);
  }
  return 0;
}
