// What a replay reads: its times, its filter, and the range of each partition.

import type { ReplayPlan } from "@varve/rest-api";
import { Figures } from "../ui/page.tsx";
import { Empty } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { Time } from "../ui/time.tsx";

type Range = ReplayPlan["partitions"][number];

const columns = [
  column<Range>("Partition", ({ partition }) => partition),
  numberColumn<Range>("From offset", ({ from }) => from),
  numberColumn<Range>("Until offset", ({ until }) => until),
  numberColumn<Range>("Offsets", ({ from, until }) => until - from),
];

/** Shows a plan's filter and the times that its bounds stand for. */
export function PlanScope({ plan: { filter, fromMs, untilMs } }: { plan: ReplayPlan }) {
  const time = (ms: number | undefined) => ms !== undefined && <Time ms={ms} isExact hasZone />;
  const figures = Object.entries({ From: time(fromMs), Until: time(untilMs), Filter: filter && <code>{filter}</code> });
  const shown = figures.filter(([, value]) => value);
  return shown.length === 0 ? null : <Figures figures={Object.fromEntries(shown)} />;
}

export function PlanTable({ plan, nextOffsets }: { plan: ReplayPlan; nextOffsets?: readonly number[] | undefined }) {
  const next = numberColumn<Range>("Next offset", (range) => nextOffsets![plan.partitions.indexOf(range)]!);
  const shown = nextOffsets === undefined ? columns : [...columns, next];
  return <Table columns={shown} rows={plan.partitions} empty={<Empty title="The range is empty" />} />;
}
