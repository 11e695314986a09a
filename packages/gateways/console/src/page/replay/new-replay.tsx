// Plans a replay into a topic, and starts it once the user has seen the plan.

import type { ReplayPlan, ReplayRequest, ReplayRun } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { navigate } from "../shell/router.ts";
import { plural } from "../text/format.ts";
import { optionalNumber, TextField } from "../ui/controls.tsx";
import { Card } from "../ui/page.tsx";
import { Notes, ProblemNotice } from "../ui/states.tsx";
import { replayCommand } from "./commands.ts";
import { PlanTable } from "./plan-table.tsx";
import { SelectionForm, useSelection } from "./selection-form.tsx";

export function NewReplay() {
  const form = useSelection();
  const { fields, bind, selection } = form;
  const spec: ReplayRequest = { ...selection, to: { topic: fields.target }, rate: optionalNumber(fields.rate) };
  const [planned, setPlanned] = useState<{ fields: object; plan: ReplayPlan }>();
  const plan = planned?.fields === fields ? planned.plan : undefined;
  return (
    <>
      <SelectionForm
        form={form}
        targetHint="Created like the source if it is missing."
        submitLabel="Plan"
        action={useAction()}
        command={() => replayCommand(spec, plan !== undefined)}
        onSubmit={async () => setPlanned({ fields, plan: await request<ReplayPlan>("POST", "/replays/plan", spec) })}
      >
        <TextField label="Records per second" type="number" placeholder="No limit" {...bind("rate")} />
      </SelectionForm>
      {plan && <Plan spec={spec} plan={plan} />}
    </>
  );
}

function Plan({ spec, plan }: { spec: ReplayRequest; plan: ReplayPlan }) {
  const action = useAction();
  const start = async () => navigate(url`#/replay/runs/${(await request<ReplayRun>("POST", "/replays", spec)).id}`);
  // A topic name keeps its case at the start of a sentence.
  const notes = plan.notes.map((note) =>
    note.replace(/^\S+/, (word) => (word === spec.topic || word === spec.to.topic ? `\`${word}\`` : word)),
  );
  const button = (
    <button
      type="button"
      class="primary"
      disabled={plan.total === 0}
      aria-busy={action.isBusy}
      onClick={() => action.run(start)}
    >
      Run replay
    </button>
  );
  return (
    <>
      <Notes notes={notes} />
      <ProblemNotice problem={action.problem} />
      <Card title={`Plan: up to ${plural(plan.total, "record")} to ${spec.to.topic}`} actions={button}>
        <PlanTable plan={plan} />
      </Card>
    </>
  );
}
