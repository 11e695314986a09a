// The progress of one replay.

import type { ReplayRun } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { useResource } from "../api/use-resource.ts";
import { count, duration } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, Card, Figures, PageHeader } from "../ui/page.tsx";
import { Loaded, Notice, ProblemNotice } from "../ui/states.tsx";
import { replayCommand, targetName } from "./commands.ts";
import { PlanScope, PlanTable } from "./plan-table.tsx";

const progressMs = 500;
const stateTones = { running: "info", finished: "good", failed: "bad", cancelled: "plain" } as const;

export function RunState({ run: { state } }: { run: ReplayRun }) {
  return <Badge tone={stateTones[state]}>{state}</Badge>;
}

export function RunProgress({ run: { progress } }: { run: ReplayRun }) {
  return <progress aria-label="Progress" value={progress.total === 0 ? 1 : 1 - progress.remaining / progress.total} />;
}

export function RunScreen({ id }: { id: string }) {
  const [hasEnded, setEnded] = useState(false);
  const resource = useResource<ReplayRun>(url`/replays/${id}`, hasEnded ? undefined : progressMs);
  const run = resource.data;
  useEffect(() => setEnded(run !== undefined && run.state !== "running"), [run?.state]);
  const stopping = useAction();
  return (
    <>
      <PageHeader
        title={run ? `${run.spec.topic} → ${targetName(run.spec)}` : "Run"}
        parent="Replay"
        badge={run && <RunState run={run} />}
      >
        {run && <CopyCli command={() => replayCommand(run.spec, false)} />}
        {run?.state === "running" && (
          <button
            type="button"
            aria-busy={stopping.isBusy}
            onClick={() => stopping.run(() => request("POST", url`/replays/${id}/cancel`))}
          >
            Stop replay
          </button>
        )}
        {run?.spec.to.topic && hasEnded && (
          <a class="button primary" href={diffLink(run)}>
            Diff with source
          </a>
        )}
      </PageHeader>
      <ProblemNotice problem={stopping.problem ?? run?.error} />
      <Loaded resource={resource}>{(data) => <Run run={data} />}</Loaded>
    </>
  );
}

function diffLink({ spec: { topic, to, from, until, handledBy, filter } }: ReplayRun): string {
  // A run that was started through the API may begin or end at a group's offsets, which the form lacks.
  const position = (given: unknown) => (typeof given === "string" ? given : undefined);
  return withQuery("#/replay/diff", {
    source: topic,
    target: to.topic,
    from: position(from),
    until: position(until),
    handledBy,
    filter,
  });
}

function Run({ run }: { run: ReplayRun }) {
  const { written, filtered, remaining, timeLeftMs } = run.progress;
  const timeLeft = duration(run.state === "running" ? timeLeftMs : null);
  return (
    <>
      {run.warnings?.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      <RunProgress run={run} />
      <Figures
        figures={{
          Written: count(written),
          "Filtered out": count(filtered),
          Remaining: count(remaining),
          "Time left": timeLeft,
        }}
      />
      <PlanScope plan={run.plan} />
      <Card title="Plan">
        <PlanTable plan={run.plan} />
      </Card>
    </>
  );
}
