// `varve schedule desc`: shows a schedule's definition, status and next ticks.

import type { Schedule } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { jsonField } from "../../parsing/line-formats.ts";
import { age } from "../../terminal/age.ts";
import { grouped, printable } from "../../terminal/table.ts";
import type { countFlags, ScheduleFlags } from "./flags.ts";
import { scheduleJson } from "./json.ts";
import { timesText, timeText } from "./times.ts";

const shownLengthMax = 200;

export async function run(invocation: Invocation<ScheduleFlags & typeof countFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const options = { count: flags.count, signal };
  const schedule = await withCluster(invocation, ({ admin }) => admin.schedules.describe(args[0]!, options));
  if (flags.format === "json") {
    output.json(scheduleJson(schedule));
    return 0;
  }
  output.print(printable(`${schedule.name}  ${schedule.state}, ${timesText(schedule)}, to topic ${schedule.topic}`));
  for (const [label, text] of detailsOf(schedule))
    if (text !== undefined) output.print(printable(`  ${label.padEnd(12)}${text}`));
  return 0;
}

function detailsOf(schedule: Schedule): readonly (readonly [label: string, text: string | undefined])[] {
  const { record, runs, limit, expiresInMs, missed, catchUpMax, graceMs = 0 } = schedule;
  const time = (timeMs: number | undefined) => (timeMs === undefined ? undefined : timeText(timeMs, schedule.timeZone));
  const written = { skip: "none is", once: "the latest is", all: `the latest ${catchUpMax} are` }[missed ?? "once"];
  return [
    ["problem", schedule.problem || undefined],
    ["owner", schedule.owner],
    ["key", record.key === null ? undefined : fieldText(record.key)],
    ["value", fieldText(record.value)],
    ...record.headers.map(([name, value]) => ["header", `${name}=${fieldText(value)}`] as const),
    ["priority", schedule.priority?.toString()],
    ["expires", expiresInMs === undefined ? undefined : `${age(expiresInMs)} after its tick`],
    ["overlap", schedule.overlap],
    ["start", time(schedule.startAt)],
    ["end", time(schedule.endAt)],
    ["late ticks", `after ${age(graceMs)}, ${written} written`],
    ["runs", `${grouped(runs)}${limit === undefined ? "" : ` of ${grouped(limit)}`}`],
    ["last tick", time(schedule.lastTickMs)],
    ["missed", grouped(schedule.missedTicks)],
    ["last missed", time(schedule.lastMissedTickMs)],
    ...schedule.nextTicksMs.map((tickMs, at) => [at === 0 ? "next" : "", time(tickMs)] as const),
  ];
}

function fieldText(bytes: Uint8Array | null): string {
  const field = jsonField(bytes);
  const text = typeof field === "string" && field !== "" ? field : JSON.stringify(field);
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}
