// The dead letters of a queue or a consumer group, and the dialog that retries or discards them all.

import type { Discard, Redrive, Topic } from "@varve/rest-api";
import { preview, request } from "../api/request.ts";
import { url, withQuery } from "../api/url.ts";
import { usePlanAtOnce } from "../api/use-plan.ts";
import { Permitted, Restricted } from "../shell/permitted.tsx";
import { plural } from "../text/format.ts";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Loading, Notice, ProblemNotice, planChanged } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";
import { JobList } from "./job-list.tsx";
import { discardNeeds, type JobOwner, listNeeds, redriveNeeds, topicOption } from "./job-owner.ts";
import { LetterErrors } from "./letter-errors.tsx";

export function DeadLetters(props: { owner: JobOwner; total: number | null }) {
  return (
    <Restricted needs={listNeeds(props.owner)}>
      <LetterList {...props} />
    </Restricted>
  );
}

function LetterList({ owner, total }: { owner: JobOwner; total: number | null }) {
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
      actions={(isEmpty) => (
        <>
          <Permitted needs={discardNeeds(owner)}>
            <DialogButton label="Discard all" isDisabled={isEmpty}>
              <DiscardAll owner={owner} />
            </DialogButton>
          </Permitted>
          <Permitted needs={redriveNeeds(owner, owner.topics)}>
            <DialogButton label="Retry all" isDisabled={isEmpty}>
              <RetryAll owner={owner} />
            </DialogButton>
          </Permitted>
        </>
      )}
      summary={<LetterErrors owner={owner} total={total ?? 0} />}
    />
  );
}

/** Counts the dead letters up to their topic's present end, and then applies an action to those, but to no later one. */
function useLetterPlan<Result extends { more: boolean; orphans?: number }>(
  owner: JobOwner,
  [action, verb]: readonly [action: string, verb: string],
  optionsOf: (shown?: Result) => object,
  countOf: (result: Result) => number,
) {
  const path = url`/queues/${owner.groupId}/${action}`;
  const deadLetterTopic = topicOption(owner);
  const readEnds = async () =>
    (await request<Topic>("GET", url`/topics/${owner.deadLetterTopic!}`)).partitions.map((one) => one.endOffset ?? 0);
  const { plan, problem, hasChanged, submit } = usePlanAtOnce<Result & { endOffsets: readonly number[] }>({
    inputs: path,
    async preview(shown) {
      const endOffsets = shown?.endOffsets ?? (await readEnds());
      return {
        ...(await preview<Result>(path, { ...optionsOf(), endOffsets, deadLetterTopic, dryRun: true })),
        endOffsets,
      };
    },
    effectOf: (result) => [countOf(result), result.orphans],
    async apply(shown) {
      const body = { ...optionsOf(shown), endOffsets: shown.endOffsets, deadLetterTopic };
      const result = await request<Result>("POST", path, body);
      showToast(`${verb} ${plural(countOf(result), "job")}${result.more ? "; more are left" : ""}`);
    },
  });
  const state = problem ? <ProblemNotice problem={problem} /> : plan ? hasChanged && planChanged : <Loading />;
  return { plan, state, submit };
}

function RetryAll({ owner }: { owner: JobOwner }) {
  const { plan, state, submit } = useLetterPlan<Redrive>(
    owner,
    ["redrive", "Retried"],
    (shown) => ({ skipOrphans: shown?.orphans !== 0 }),
    ({ redriven }) => redriven,
  );
  const skipOrphans = plan !== undefined && plan.orphans > 0;
  const flags = { "dead-letter-topic": topicOption(owner), "skip-orphans": skipOrphans, yes: true };
  return (
    <FormDialog
      title={`Retry the dead letters of ${owner.groupId}?`}
      submitLabel={plan ? `Retry ${plural(plan.redriven, "job")}` : "Retry"}
      isDisabled={!plan?.redriven}
      command={() => ({ path: "queue redrive", args: [owner.groupId], flags })}
      onSubmit={submit}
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

function DiscardAll({ owner }: { owner: JobOwner }) {
  const { plan, state, submit } = useLetterPlan<Discard>(
    owner,
    ["discard", "Discarded"],
    () => ({ all: true }),
    ({ discarded }) => discarded,
  );
  const flags = { "dead-letter-topic": topicOption(owner), yes: true };
  return (
    <FormDialog
      title={`Discard the dead letters of ${owner.groupId}?`}
      submitLabel={plan ? `Discard ${plural(plan.discarded, "dead letter")}` : "Discard"}
      isDestructive
      isDisabled={!plan?.discarded}
      command={() => ({ path: "queue discard", args: [owner.groupId], flags })}
      onSubmit={submit}
    >
      <p>A discarded job cannot be retried. Its record stays in {owner.deadLetterTopic}.</p>
      {state}
    </FormDialog>
  );
}
