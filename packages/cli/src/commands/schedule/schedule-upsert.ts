// `varve schedule upsert`: creates a schedule, or replaces its definition.

import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { definitionFlags, ScheduleFlags, timeFlags } from "./flags.ts";
import { scheduleJson } from "./json.ts";
import { timesOf, timeText } from "./times.ts";

export async function run(
  invocation: Invocation<ScheduleFlags & typeof timeFlags & typeof definitionFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const name = args[0]!;
  const { topic, key, value, priority, overlap, limit, missed } = flags;
  if (topic === undefined) throw new UsageError(["--topic is required"]);
  if (priority !== undefined && !/^-?\d+$/.test(priority))
    throw new UsageError([`--priority is a whole number, not ${JSON.stringify(priority)}`]);
  const definition = {
    ...timesOf(flags),
    topic,
    record: { key, value, headers: flags.header.map(parseHeader) },
    priority: priority === undefined ? undefined : Number(priority),
    expiresInMs: flags["expires-in"],
    overlap,
    limit,
    missed,
    graceMs: flags.grace,
    catchUpMax: flags["catch-up-max"],
  };
  const [change, schedule] = await withCluster(
    invocation,
    async ({ admin: { schedules } }) =>
      [
        await schedules.upsert(name, definition, { signal }),
        await schedules.describe(name, { count: 1, signal }),
      ] as const,
  );
  const [nextMs] = schedule.nextTicksMs;
  const status = nextMs === undefined ? `it is ${schedule.state}` : `next tick ${timeText(nextMs, schedule.timeZone)}`;
  if (flags.format === "json") output.json({ change, ...scheduleJson(schedule) });
  else output.print(`${name} ${change}; ${status}`);
  return 0;
}

function parseHeader(text: string): readonly [string, string] {
  const at = text.indexOf("=");
  if (at < 1) throw new UsageError([`--header is name=value, not ${JSON.stringify(text)}`]);
  return [text.slice(0, at), text.slice(at + 1)];
}
