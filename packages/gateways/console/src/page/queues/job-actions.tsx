// The buttons that cancel, run, retry or discard the chosen jobs.

import type { Discard, Job, JobChange, Redrive } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { count, plural } from "../text/format.ts";
import { ActionButton } from "../ui/action-button.tsx";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Notice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";
import { changeNeeds, discardNeeds, type JobOwner, redriveNeeds, topicOption } from "./job-owner.ts";

interface ActionProps {
  readonly owner: JobOwner;
  /** The jobs to act on; at least one. Either all are dead letters, or none is. */
  readonly jobs: readonly Job[];
  /** Called once the action has succeeded. After a failure, the buttons stay to show it. */
  onChanged: (() => void) | undefined;
}

export function JobActions(props: ActionProps) {
  return props.jobs[0]!.state === "dead-lettered" ? <LetterActions {...props} /> : <UnfinishedActions {...props} />;
}

function LetterActions(props: ActionProps) {
  const { owner, jobs } = props;
  const letters = jobs.map(({ record: { partition, offset } }) => ({ partition, offset }));
  const body = { letters, deadLetterTopic: topicOption(owner) };
  const settle = <Result,>(action: string) => request<Result>("POST", url`/queues/${owner.groupId}/${action}`, body);
  const retry = async () => {
    const { redriven, maybeOutdated } = await settle<Redrive>("redrive");
    const note = maybeOutdated
      ? `. ${count(maybeOutdated)} may run after a newer job with the same deduplication id`
      : "";
    report(props, "Retried", redriven, "settled already", note);
  };
  const discard = async () =>
    report(props, "Discarded", (await settle<Discard>("discard")).discarded, "settled already");
  return (
    <>
      <Permitted needs={redriveNeeds(owner, [...new Set(jobs.flatMap(({ origin }) => origin?.topic ?? []))])}>
        <ActionButton label="Retry" class="primary" action={retry} />
      </Permitted>
      <Permitted needs={discardNeeds(owner)}>
        <DialogButton label="Discard">
          <FormDialog
            title={`Discard ${plural(jobs.length, "dead letter")}?`}
            submitLabel={`Discard ${plural(jobs.length, "dead letter")}`}
            isDestructive
            onSubmit={discard}
          >
            <p>A discarded job cannot be retried. Its record stays in {owner.deadLetterTopic}.</p>
          </FormDialog>
        </DialogButton>
      </Permitted>
    </>
  );
}

/** The most job changes in flight, which leaves the browser some of its six connections for other requests. */
const concurrentChanges = 3;

function UnfinishedActions(props: ActionProps) {
  const { owner, jobs } = props;
  const needs = changeNeeds(owner, [...new Set(jobs.map(({ record }) => record.topic))]);
  const change = async (action: "cancel" | "retry", verb: string) => {
    const pending = [...jobs];
    let changed = 0;
    const work = async () => {
      for (let job = pending.shift(); job !== undefined; job = pending.shift()) {
        const { topic, partition, offset } = job.record;
        // A job that has started or failed since the user chose it is left as it is.
        const guard = action === "retry" ? { onlyDelayed: true } : { force: job.state === "locked" };
        const body = { topic, partition, offset, ...guard };
        const result = await request<JobChange>("POST", url`/queues/${owner.groupId}/job/${action}`, body);
        if (result.changed) changed += 1;
      }
    };
    await Promise.all(Array.from({ length: concurrentChanges }, work)).finally(() => pending.splice(0));
    report(props, verb, changed, "in another state by then");
  };
  return (
    <>
      {jobs.every(({ state }) => state === "delayed") && (
        <Permitted needs={needs}>
          <ActionButton label="Run now" class="primary" action={() => change("retry", "Ended the delay of")} />
        </Permitted>
      )}
      <Permitted needs={needs}>
        <DialogButton label={jobs.length === 1 ? "Cancel job" : "Cancel jobs"}>
          <FormDialog
            title={`Cancel ${plural(jobs.length, "job")}?`}
            submitLabel={`Cancel ${plural(jobs.length, "job")}`}
            closeLabel="Keep"
            isDestructive
            onSubmit={() => change("cancel", "Cancelled")}
          >
            <p>A cancelled job is not delivered again, and leaves no dead letter. Its record stays in the topic.</p>
            {jobs.some(({ state }) => state === "locked") && (
              <Notice tone="warn">
                A running job's worker loses the lock and is told to stop. What the job has done so far stays done.
              </Notice>
            )}
          </FormDialog>
        </DialogButton>
      </Permitted>
    </>
  );
}

function report({ jobs, onChanged }: ActionProps, verb: string, changed: number, reason: string, note = ""): void {
  onChanged?.();
  const rest = jobs.length - changed;
  showToast(
    `${verb} ${plural(changed, "job")}${rest > 0 ? `; ${count(rest)} ${rest === 1 ? "was" : "were"} ${reason}` : ""}${note}`,
  );
}
