// The dead letters of a queue or a consumer group, and the dialog that retries or discards them all.

import type { Discard, Redrive } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { useAction } from "../api/use-action.ts";
import { Permitted } from "../shell/permitted.tsx";
import { plural } from "../text/format.ts";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Loading, Notice, ProblemNotice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";
import { JobList } from "./job-list.tsx";
import { discardNeeds, type JobOwner, redriveNeeds, topicOption } from "./job-owner.ts";
import { LetterErrors } from "./letter-errors.tsx";

interface OwnerProps {
  readonly owner: JobOwner;
  onChanged(): void;
}

export function DeadLetters({ owner, total, onChanged }: OwnerProps & { total: number | null }) {
  const topic = owner.deadLetterTopic!;
  return (
    <JobList
      owner={owner}
      path={withQuery(url`/queues/${owner.groupId}/dead-letters`, { deadLetterTopic: topicOption(owner) })}
      noun="dead letter"
      total={total}
      about={
        <>
          Failures in <a href={url`#/topics/${topic}`}>{topic}</a> that are neither retried nor discarded.
        </>
      }
      actions={(reload, isEmpty) => (
        <>
          <Permitted needs={discardNeeds(owner)}>
            <DialogButton label="Discard all" isDisabled={isEmpty}>
              {(close) => <DiscardAll owner={owner} onChanged={reload} onClose={close} />}
            </DialogButton>
          </Permitted>
          <Permitted needs={redriveNeeds(owner, owner.topics)}>
            <DialogButton label="Retry all" isDisabled={isEmpty}>
              {(close) => <RetryAll owner={owner} onChanged={reload} onClose={close} />}
            </DialogButton>
          </Permitted>
        </>
      )}
      summary={(reload) => (total ?? 0) > 1 && <LetterErrors owner={owner} total={total} onChanged={reload} />}
      onChanged={onChanged}
    />
  );
}

/**
 * Counts the dead letters that an action would affect, with a dry run. `apply` takes a limit, so that the action
 * does not reach dead letters that arrived later.
 */
function usePlan<Result>({ owner, onChanged }: OwnerProps, action: string, options: object) {
  const send = (more: object) =>
    request<Result>("POST", url`/queues/${owner.groupId}/${action}`, {
      ...options,
      ...more,
      deadLetterTopic: topicOption(owner),
    });
  const [plan, setPlan] = useState<Result>();
  const counting = useAction();
  useEffect(() => counting.run(async () => setPlan(await send({ dryRun: true }))), []);
  const state = counting.problem ? <ProblemNotice problem={counting.problem} /> : plan === undefined && <Loading />;
  return { plan, state, apply: (more: { limit: number; skipOrphans?: boolean }) => send(more).finally(onChanged) };
}

function RetryAll({ onClose, ...props }: OwnerProps & { onClose(): void }) {
  const { owner } = props;
  const { plan, state, apply } = usePlan<Redrive>(props, "redrive", { skipOrphans: true });
  const skipOrphans = plan !== undefined && plan.orphans > 0;
  const retry = async () => {
    const { redriven, more } = await apply({ limit: plan!.redriven, skipOrphans });
    showToast(`Retried ${plural(redriven, "job")}${more && plan!.more ? "; more are left" : ""}`);
  };
  const flags = { "dead-letter-topic": topicOption(owner), "skip-orphans": skipOrphans, yes: true };
  return (
    <FormDialog
      title={`Retry the dead letters of ${owner.groupId}?`}
      submitLabel={plan ? `Retry ${plural(plan.redriven, "job")}` : "Retry"}
      isDisabled={!plan?.redriven}
      command={() => ({ path: "queue redrive", args: [owner.groupId], flags })}
      onSubmit={retry}
      onClose={onClose}
    >
      <p>
        Each is appended to its topic again, marked for this {owner.kind}. Other queues and SDK groups skip the copies,
        but Kafka consumer groups see them.
      </p>
      {state}
      {plan?.maybeOutdated !== undefined && (
        <Notice tone="warn">
          {plural(plan.maybeOutdated, "job")} had a deduplication id, and may run after a newer job with it.
        </Notice>
      )}
      {skipOrphans && (
        <Notice tone="warn">
          This skips {plural(plan.orphans, "dead letter")} from topics that the {owner.kind} no longer reads.
        </Notice>
      )}
    </FormDialog>
  );
}

function DiscardAll({ onClose, ...props }: OwnerProps & { onClose(): void }) {
  const { owner } = props;
  const { plan, state, apply } = usePlan<Discard>(props, "discard", { all: true });
  const discard = async () => {
    const { discarded, more } = await apply({ limit: plan!.discarded });
    showToast(`Discarded ${plural(discarded, "job")}${more && plan!.more ? "; more are left" : ""}`);
  };
  const flags = { "dead-letter-topic": topicOption(owner), yes: true };
  return (
    <FormDialog
      title={`Discard the dead letters of ${owner.groupId}?`}
      submitLabel={plan ? `Discard ${plural(plan.discarded, "dead letter")}` : "Discard"}
      isDestructive
      isDisabled={!plan?.discarded}
      command={() => ({ path: "queue discard", args: [owner.groupId], flags })}
      onSubmit={discard}
      onClose={onClose}
    >
      <p>A discarded job cannot be retried. Its record stays in {owner.deadLetterTopic}.</p>
      {state}
    </FormDialog>
  );
}
