// One schedule: its status, next ticks and record, with its controls.

import type { Field, ScheduleRow } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { Permitted } from "../shell/permitted.tsx";
import { preview, visible } from "../text/fields.ts";
import { count, exactDuration } from "../text/format.ts";
import { WorkButton } from "../ui/action-button.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteDialog } from "../ui/delete-button.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { Card, Figures, PageHeader, TopicLinks } from "../ui/page.tsx";
import { Prose } from "../ui/prose.tsx";
import { Empty, Loaded, Notice, ProblemNotice } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { RelativeTime, Time } from "../ui/time.tsx";
import { showToast } from "../ui/toast.tsx";
import { StateBadge, TickTime, TimeIn, Timing } from "./status.tsx";

const deletionEffect = "Its records stay in their topic. A service that upserts it at startup creates it again.";

const tickColumns = (zone: string | undefined) => [
  column<number>("Time", (ms) => <TimeIn ms={ms} zone={zone} />),
  column<number>("Due", (ms) => <RelativeTime ms={ms} />),
];

export function ScheduleScreen({ name }: { name: string }) {
  const path = url`/schedules/${name}`;
  const resource = useResource<ScheduleRow>(path, pollMs);
  const action = useAction();
  const schedule = resource.data;
  const button = (label: string, work: () => Promise<unknown>) => (
    <WorkButton label={label} action={action} work={work} />
  );
  const run = async () => {
    const record = await request<{ topic: string; partition: number; offset: number }>("POST", `${path}/run`);
    showToast(`Wrote to ${record.topic}, partition ${record.partition}, offset ${record.offset}`);
  };
  return (
    <>
      <PageHeader title={name} parent="Schedules" badge={schedule && <StateBadge schedule={schedule} />}>
        <CopyCli command={() => ({ path: "schedule describe", args: [name] })} />
        {schedule && (
          <>
            <Permitted needs={[["write", "topic", schedule.topic]]}>{button("Run now", run)}</Permitted>
            {schedule.state === "paused" ? (
              <Permitted needs={[["write", "topic", schedule.topic]]}>
                {button("Resume", () => request("POST", `${path}/resume`))}
              </Permitted>
            ) : (
              button("Pause", () => request("POST", `${path}/pause`))
            )}
            <DialogButton label="Delete">
              <DeleteDialog kind="schedule" name={name} effect={deletionEffect} />
            </DialogButton>
          </>
        )}
      </PageHeader>
      <ProblemNotice problem={action.problem} />
      <Loaded resource={resource}>{(loaded) => <Details schedule={loaded} />}</Loaded>
    </>
  );
}

function Details({ schedule }: { schedule: ScheduleRow }) {
  const { problem, nextTicksMs, runs, limit, record, expiresInMs, missed = "once" } = schedule;
  const written = { skip: "none is", once: "the latest is", all: `the latest ${schedule.catchUpMax} are` }[missed];
  const time = (ms: number | null | undefined) => (ms == null ? undefined : <Time ms={ms} hasZone />);
  return (
    <>
      {problem !== null && (
        <Notice tone="bad">
          <Prose text={problem} />
        </Notice>
      )}
      <Figures
        figures={{
          "Next tick": <TickTime ms={nextTicksMs[0]} />,
          "Last tick": <TickTime ms={schedule.lastTickMs} />,
          Runs: limit === undefined ? count(runs) : `${count(runs)} of ${count(limit)}`,
          "Missed ticks": count(schedule.missedTicks),
        }}
      />
      <div class="columns">
        <Card title="Definition">
          <Facts
            facts={[
              ["Ticks", <Timing key="ticks" schedule={schedule} />],
              ["Start", time(schedule.startAt)],
              ["End", time(schedule.endAt)],
              ["Late ticks", `After ${exactDuration(schedule.graceMs ?? 0)}, ${written} written`],
              ["Last missed", time(schedule.lastMissedTickMs)],
              ["Owner", visible(schedule.owner)],
              ["Topic", <TopicLinks key="topic" topics={[schedule.topic]} />],
              ["Key", record.key === null ? undefined : fieldText(record.key)],
              ["Value", fieldText(record.value)],
              ["Overlap", schedule.overlap ?? "allow"],
              ...record.headers.map(([name, value]) => [`Header ${visible(name)}`, fieldText(value)] as const),
              ["Priority", schedule.priority],
              ["Expiry", expiresInMs === undefined ? undefined : `${exactDuration(expiresInMs)} after the tick`],
            ]}
          />
        </Card>
        <Card title="Next ticks">
          <Table
            columns={tickColumns(schedule.timeZone)}
            rows={nextTicksMs}
            empty={<Empty title="No tick is planned" />}
          />
        </Card>
      </div>
    </>
  );
}

function Facts({ facts }: { facts: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <div class="padded">
      <dl class="headers">
        {facts
          .filter(([, value]) => value !== undefined)
          .map(([label, value], at) => (
            <div key={at}>
              <dt>
                <span class="muted">{label}</span>
              </dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
    </div>
  );
}

function fieldText(field: Field): ComponentChildren {
  if (field === null || field === "") return <span class="muted">{field === null ? "null" : "empty"}</span>;
  return <code>{preview(field)}</code>;
}
