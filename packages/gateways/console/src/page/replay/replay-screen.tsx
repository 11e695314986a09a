// The replay section: plan and start a replay, list the runs, and compare two topics.

import type { ReplayRun } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { Card, PageHeader, Tabs } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { Time } from "../ui/time.tsx";
import { targetName } from "./commands.ts";
import { Compare } from "./compare.tsx";
import { NewReplay } from "./new-replay.tsx";
import { RunProgress, RunState } from "./run-screen.tsx";

const tabs = { "": "New replay", runs: "Runs", diff: "Diff" };

export function ReplayScreen({ tab }: { tab: string | undefined }) {
  const view = tab === "diff" ? <Compare /> : <NewReplay />;
  return (
    <>
      <PageHeader title="Replay" />
      <Tabs base="#/replay" tabs={tabs} current={tab} />
      {tab === "runs" ? <Runs /> : view}
    </>
  );
}

const columns = [
  column<ReplayRun>("Replay", ({ id, spec }) => (
    <a href={url`#/replay/runs/${id}`}>
      {spec.topic} → {targetName(spec)}
    </a>
  )),
  column<ReplayRun>("State", (run) => <RunState run={run} />),
  column<ReplayRun>("Progress", (run) => <RunProgress run={run} />),
  column<ReplayRun>("Started", ({ startedMs }) => <Time ms={startedMs} />),
  column<ReplayRun>("Filter", ({ plan }) => plan.filter && <code>{plan.filter}</code>),
  numberColumn<ReplayRun>("Offsets", (run) => run.plan.total),
  numberColumn<ReplayRun>("Written", (run) => run.progress.written),
  numberColumn<ReplayRun>("Filtered out", (run) => run.progress.filtered),
];

function Runs() {
  const runs = useResource<{ replays: readonly ReplayRun[] }>("/replays", pollMs);
  const empty = <Empty title="No replays">This node lists the replays that it has run since it started.</Empty>;
  return (
    <Card>
      <Loaded resource={runs}>{({ replays }) => <Table columns={columns} rows={replays} empty={empty} />}</Loaded>
    </Card>
  );
}
