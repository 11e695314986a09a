// The dialog that counts a queue's dead letters, and then puts them back as new jobs.

import type { Redrive } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { plural } from "../text/format.ts";
import { FormDialog } from "../ui/dialog.tsx";
import { Loading, Notice, ProblemNotice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";

export function RedriveDialog({ id, onDone, onClose }: { id: string; onDone(): void; onClose(): void }) {
  const path = url`/queues/${id}/redrive`;
  const [plan, setPlan] = useState<Redrive>();
  const counting = useAction();
  useEffect(
    () => counting.run(async () => setPlan(await request<Redrive>("POST", path, { dryRun: true, skipOrphans: true }))),
    [],
  );
  const skipOrphans = plan !== undefined && plan.orphans > 0;
  const redrive = async () => {
    const { redriven, more } = await request<Redrive>("POST", path, { limit: plan!.redriven, skipOrphans });
    showToast(`Redrove ${plural(redriven, "dead letter")}${more && plan!.more ? "; more are left" : ""}`);
    onDone();
  };
  return (
    <FormDialog
      title={`Redrive dead letters of ${id}?`}
      submitLabel={plan ? `Redrive ${plural(plan.redriven, "job")}` : "Redrive"}
      isDisabled={!plan?.redriven}
      command={() => ({ path: "queue redrive", args: [id], flags: { "skip-orphans": skipOrphans, yes: true } })}
      onSubmit={redrive}
      onClose={onClose}
    >
      <p>
        Each dead letter is copied back to its topic as a new job. Consumer groups of that topic see it as a new record.
      </p>
      {plan === undefined && !counting.problem && <Loading />}
      {skipOrphans && (
        <Notice tone="warn">
          This skips {plural(plan.orphans, "dead letter")} from topics that the queue no longer reads.
        </Notice>
      )}
      <ProblemNotice problem={counting.problem} />
    </FormDialog>
  );
}
