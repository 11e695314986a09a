// Lists the schedules, a page at a time.

import type { ScheduleListing, ScheduleRow } from "@varve/rest-api";
import { url, withQuery } from "../api/url.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { Permitted } from "../shell/permitted.tsx";
import { count, plural } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { Badge, Card, PageHeader, TopicLinks } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { type Column, column, figureColumn, numberColumn, Pager, Table } from "../ui/table.tsx";
import { usePages } from "../ui/use-pages.ts";
import { CreateSchedule } from "./create-schedule.tsx";
import { StateBadge, TickTime, Timing } from "./status.tsx";

const columns: readonly Column<ScheduleRow>[] = [
  column("Schedule", ({ name }) => <a href={url`#/schedules/${name}`}>{name}</a>),
  column("State", (schedule) => <StateBadge schedule={schedule} />),
  column("Ticks", (schedule) => <Timing schedule={schedule} />),
  column("Topic", ({ topic }) => <TopicLinks topics={[topic]} />),
  column("Next", ({ nextTicksMs }) => <TickTime ms={nextTicksMs[0]} />),
  column("Last", ({ lastTickMs }) => <TickTime ms={lastTickMs} />),
  numberColumn("Runs", ({ runs }) => runs),
  figureColumn("Missed", ({ missedTicks }) => (missedTicks ? <Badge tone="warn">{count(missedTicks)}</Badge> : "0")),
];

export function ScheduleList() {
  const { after, movesTo } = usePages();
  const resource = useResource<ScheduleListing>(withQuery("/schedules", { after, limit: 100 }), pollMs);
  const empty = (
    <Empty title="No schedules to show">
      A schedule writes a record to a topic on a cron expression or at an interval.
    </Empty>
  );
  return (
    <>
      <PageHeader title="Schedules">
        <CopyCli command={() => ({ path: "schedule list" })} />
        <Permitted needs={[["write", "topic"]]}>
          <DialogButton label="Create schedule" class="primary">
            <CreateSchedule />
          </DialogButton>
        </Permitted>
      </PageHeader>
      <Card>
        <Loaded resource={resource}>
          {({ schedules, next }) => (
            <>
              <Table columns={columns} rows={schedules} empty={empty} />
              {(after || next) && (
                <Pager summary={`${plural(schedules.length, "schedule")} on this page`} moves={movesTo(next)} />
              )}
            </>
          )}
        </Loaded>
      </Card>
    </>
  );
}
