// The range that a replay reads from each partition.

import type { ReplayPlan } from "@varve/rest-api";
import { Empty } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";

type Range = ReplayPlan["partitions"][number];

const columns = [
  column<Range>("Partition", ({ partition }) => partition),
  numberColumn<Range>("From offset", ({ from }) => from),
  numberColumn<Range>("Until offset", ({ until }) => until),
  numberColumn<Range>("Offsets", ({ from, until }) => until - from),
];

export function PlanTable({ plan }: { plan: ReplayPlan }) {
  return <Table columns={columns} rows={plan.partitions} empty={<Empty title="The range is empty" />} />;
}
