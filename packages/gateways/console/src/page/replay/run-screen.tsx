// The progress of one replay.

import type { Diff, ReplayRun } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { preview, request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { useResource } from "../api/use-resource.ts";
import { count, duration } from "../text/format.ts";
import { WorkButton } from "../ui/action-button.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Badge, Card, Figures, PageHeader } from "../ui/page.tsx";
import { Loaded, Notes, Notice, ProblemNotice } from "../ui/states.tsx";
import { replayCommand, targetName, withPlannedRange } from "./commands.ts";
import { DiffResult } from "./compare.tsx";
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
  const action = useAction();
  const [compared, setCompared] = useState<{ endedMs: number | null; diff: Diff }>();
  const button = (label: string, work: () => Promise<unknown>) => (
    <WorkButton label={label} action={action} work={work} />
  );
  const post = (path: string) => () => request("POST", `${url`/replays/${id}`}/${path}`);
  const compare = async () =>
    setCompared({ endedMs: run!.endedMs, diff: await preview(url`/replays/${id}/diff`, undefined) });
  return (
    <>
      <PageHeader
        title={run ? `${run.spec.topic} → ${targetName(run.spec)}` : "Run"}
        parent="Replay"
        badge={run && <RunState run={run} />}
      >
        {run && <CopyCli command={() => replayCommand(withPlannedRange(run.spec, run.plan), false)} />}
        {run?.state === "running" &&
          (run.spec.to.group === undefined ? (
            button("Stop replay", post("cancel"))
          ) : (
            <CancelRepair spec={run.spec} onSubmit={post("cancel")} />
          ))}
        {run?.canResume &&
          (run.error?.code === "OFFSET_OUT_OF_RANGE"
            ? button("Skip deleted records", post("resume?skipExpired=true"))
            : button("Resume replay", post("resume")))}
        {run?.nextOffsets && hasEnded && (
          <WorkButton label="Diff with source" class="primary" action={action} work={compare} />
        )}
      </PageHeader>
      <ProblemNotice problem={action.problem ?? run?.error} />
      {run && compared?.endedMs === run.endedMs && (
        <DiffResult diff={compared.diff} source={run.spec.topic} target={run.spec.to.topic!} />
      )}
      <Loaded resource={resource}>{(data) => <Run run={data} />}</Loaded>
    </>
  );
}

function CancelRepair({ spec: { topic, to }, onSubmit }: { spec: ReplayRun["spec"]; onSubmit(): Promise<unknown> }) {
  return (
    <DialogButton label="Cancel repair">
      <FormDialog
        title={`Cancel the repair of ${to.group}?`}
        submitLabel="Cancel repair"
        closeLabel="Keep running"
        isDestructive
        command={() => ({ path: "replay cancel", args: [topic], flags: { "to-group": to.group } })}
        onSubmit={onSubmit}
      >
        <p>
          Of the remaining records, {to.group} gets only those without which a key would end on an old value. A
          cancelled repair cannot be resumed.
        </p>
      </FormDialog>
    </DialogButton>
  );
}

function Run({ run }: { run: ReplayRun }) {
  const { written, filtered, expired, remaining, timeLeftMs } = run.progress;
  return (
    <>
      <Notes notes={run.warnings ?? []} tone="warn" />
      {run.nextOffsets && !run.canResume && (run.state === "cancelled" || run.state === "failed") && (
        <Notice tone="warn">The last write was not confirmed, so the target may have more records than shown.</Notice>
      )}
      <RunProgress run={run} />
      <Figures
        figures={{
          Written: count(written),
          "Filtered out": count(filtered),
          ...(expired > 0 && { Skipped: count(expired) }),
          Remaining: count(remaining),
          "Time left": duration(timeLeftMs),
        }}
      />
      <PlanScope plan={run.plan} />
      <Card title="Plan">
        <PlanTable plan={run.plan} nextOffsets={run.nextOffsets} />
      </Card>
    </>
  );
}
