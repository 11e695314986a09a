// Plans a replay into a topic or a group, and starts it once the user has seen the plan.

import type { ReplayPlan, ReplayRequest, ReplayRun } from "@varve/rest-api";
import { preview, request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { usePlan } from "../api/use-plan.ts";
import { navigate } from "../shell/router.ts";
import { plural } from "../text/format.ts";
import { WorkButton } from "../ui/action-button.tsx";
import { Labelled, optionalNumber, Segmented, TextField } from "../ui/controls.tsx";
import { Card } from "../ui/page.tsx";
import { Notes, ProblemNotice } from "../ui/states.tsx";
import { replayCommand, targetName, withPlannedRange } from "./commands.ts";
import { PlanScope, PlanTable } from "./plan-table.tsx";
import { SelectionForm, useSelection } from "./selection-form.tsx";

export function NewReplay() {
  const form = useSelection();
  const { fields, bind, selection } = form;
  const newKeys = (fields.group !== "" && fields.keys === "Renew") || undefined;
  const to = { topic: fields.target || undefined, group: fields.group || undefined, newKeys };
  const spec: ReplayRequest = { ...selection, to, rate: to.group ? undefined : optionalNumber(fields.rate) };
  const makePlan = (countMatches = false) => preview<ReplayPlan>("/replays/plan", { ...spec, countMatches });
  const { plan, show, submit } = usePlan<ReplayPlan>({
    inputs: spec,
    preview: () => makePlan(),
    apply: async (plan) =>
      navigate(url`#/replay/runs/${(await request<ReplayRun>("POST", "/replays", { ...spec, plan })).id}`),
  });
  return (
    <>
      <SelectionForm
        form={form}
        targetHint="Created like the source if it is missing."
        targets={
          <TextField label="Or target group" hint="Handles the records again while it runs." {...bind("group")} />
        }
        submitLabel="Plan"
        command={() => replayCommand(plan ? withPlannedRange(spec, plan) : spec, plan !== undefined)}
        onSubmit={() => makePlan().then(show)}
      >
        {fields.group === "" ? (
          <TextField label="Records per second" type="number" placeholder="No limit" {...bind("rate")} />
        ) : (
          <Labelled label="Idempotency keys">
            <Segmented label="Idempotency keys" options={["Keep", "Renew"]} {...bind("keys")} />
          </Labelled>
        )}
      </SelectionForm>
      {plan && <Plan spec={spec} plan={plan} onCount={() => makePlan(true).then(show)} onRun={submit} />}
    </>
  );
}

type PlanProps = { spec: ReplayRequest; plan: ReplayPlan } & Record<"onCount" | "onRun", () => Promise<unknown>>;

function Plan({ spec, plan, onCount, onRun }: PlanProps) {
  const action = useAction();
  // A topic name keeps its case at the start of a sentence.
  const notes = plan.notes.map((note) =>
    note.replace(/^\S+/, (word) => (word === spec.topic || word === spec.to.topic ? `\`${word}\`` : word)),
  );
  const { repeats } = plan;
  const repeated =
    repeats && `${plural(repeats.selected, "selected record")} and ${plural(repeats.later, "later record")}`;
  const size = plan.matches === undefined ? `up to ${plural(plan.total, "record")}` : plural(plan.matches, "record");
  const buttons = (
    <>
      {(plan.matches ?? repeats) === undefined && <WorkButton label="Count matches" action={action} work={onCount} />}
      <WorkButton label="Run replay" class="primary" isDisabled={plan.total === 0} action={action} work={onRun} />
    </>
  );
  return (
    <>
      <Notes notes={notes} />
      <ProblemNotice problem={action.problem} />
      <PlanScope plan={plan} />
      <Card title={`Plan: ${repeated ?? size} to ${targetName(spec)}`} actions={buttons}>
        <PlanTable plan={plan} />
      </Card>
    </>
  );
}
