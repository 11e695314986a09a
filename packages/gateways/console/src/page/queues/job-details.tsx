// One job in full: its state, error, steps, progress and result, its actions, and its record.

import type { Job, JobStatus } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { url, withQuery } from "../api/url.ts";
import { pollMs, type Resource, useResource } from "../api/use-resource.ts";
import { ProduceButton } from "../messages/produce.tsx";
import { FieldView, RecordDetails, recordHref } from "../messages/record-details.tsx";
import { visible } from "../text/fields.ts";
import { count } from "../text/format.ts";
import { CopyButton } from "../ui/copy-cli.tsx";
import { Notice } from "../ui/states.tsx";
import { RelativeTime, Time } from "../ui/time.tsx";
import { JobActions } from "./job-actions.tsx";
import { jobName } from "./job-columns.tsx";
import { isInFlow, JobFlow } from "./job-flow.tsx";
import type { JobOwner } from "./job-owner.ts";
import { JobState } from "./job-state.tsx";
import { JobSteps, waitsOf } from "./job-steps.tsx";

/** Polls a job's status until the job has ended. Loads nothing without a `query`. */
export function useJobStatus(groupId: string, query: Record<string, string | number> | undefined): Resource<JobStatus> {
  const path = query && withQuery(url`/queues/${groupId}/job`, query);
  const [endedPath, setEndedPath] = useState<string>();
  const resource = useResource<JobStatus>(path, endedPath === path ? undefined : pollMs);
  const { data } = resource;
  if (data !== undefined) setEndedPath(data.isFinished || data.state === "unknown" ? path : undefined);
  return resource;
}

interface DetailsProps {
  readonly owner: JobOwner;
  readonly job: Job;
  /** Called after an action on the job. */
  onChanged?: (() => void) | undefined;
}

/** Shows the details of a job that was opened from a list, and keeps following the job after it leaves the list. */
export function ListedJob({ owner, job, isGone, onClose }: DetailsProps & { isGone: boolean; onClose(): void }) {
  const isLetter = job.state === "dead-lettered";
  const { topic, partition, offset } = job.origin ?? job.record;
  // A dead letter has all but the log of a queue object's job.
  const { data: status } = useJobStatus(
    owner.groupId,
    isLetter && !job.name ? undefined : { topic, partition, offset },
  );
  const hasLeft = status === undefined || isLetter ? isGone : status.job === null;
  return (
    <JobDetails {...{ owner, status, hasLeft, onClose }} job={(!isLetter && status?.job) || job} onChanged={onClose} />
  );
}

/** Matches the headers that the job panel shows as fields of their own. */
export const shownHeaders = /^varve\.(dlq\.|flow|job\.(id|name|result)$|deliver\.at$|expires\.at$|priority$)/;

export function JobDetails(
  props: DetailsProps & { status: JobStatus | undefined; hasLeft?: boolean; onClose?: (() => void) | undefined },
) {
  const { owner, job, status, hasLeft, onChanged, onClose } = props;
  const { record, origin } = job;
  return (
    <RecordDetails
      title={`Job ${jobName(job)}`}
      record={{ ...record, headers: record.headers.filter(([name]) => !shownHeaders.test(name)) }}
      onClose={onClose}
    >
      <div class="row">
        {!hasLeft && <JobActions owner={owner} jobs={[job]} onChanged={onChanged} />}
        <ProduceButton label="Resend" topic={(origin ?? record).topic} original={record} isJob />
      </div>
      {hasLeft && status === undefined && <Notice tone="info">This job has left the list.</Notice>}
      <JobSummary job={hasLeft && status !== undefined ? null : job} status={status} />
      {isInFlow(record) && <JobFlow groupId={owner.groupId} at={origin ?? record} />}
    </RecordDetails>
  );
}

/**
 * Shows a summary of a job's state.
 * @param job null once the job has left the queue and its dead letters.
 */
export function JobSummary({ job, status }: { job: Job | null; status: JobStatus | undefined }) {
  const state = job?.state ?? status!.state;
  const isLetter = state === "dead-lettered";
  const attempts = job?.deliveryCount ?? status?.deliveryCount;
  const facts: Record<string, ComponentChildren> = {
    State: <JobState state={state} />,
    Name: job?.name && visible(job.name),
    Due: state === "delayed" && moment(job?.dueTimeMs),
    [isLetter ? "Failed" : "Sent"]: moment(job?.record.timestamp),
    Ended: !isLetter && moment(status?.endTimeMs),
    Expires: moment(job?.expiresAtMs),
    Attempts: !!attempts && count(attempts),
    Priority: !!job?.priority && job.priority,
    Record: place(job === null ? status?.position : (job.origin ?? job.record)),
    "Waits for":
      status?.awaitedPartition === undefined
        ? !status?.isFinished && waitsOf(status?.steps)
        : `Its key's jobs in partition ${status.awaitedPartition}`,
    "Duplicate of": place(status?.duplicateOf),
    Progress: !status?.isFinished && progressBar(status?.progress),
  };
  const error = job?.error ?? status?.error;
  return (
    <>
      <dl class="facts">
        {Object.entries(facts).map(
          ([name, value]) =>
            value && (
              <div key={name}>
                <dt>{name}</dt>
                <dd>{value}</dd>
              </div>
            ),
        )}
      </dl>
      {(error || job?.stack) && <Failure text={withMessage(job?.stack, error ?? "")} />}
      {status?.steps && <JobSteps steps={status.steps} />}
      {!status?.isFinished && !facts.Progress && json("Progress", status?.progress)}
      {json("Result", status?.result)}
      {status?.log && (
        <section aria-label="Log">
          <h3>Log</h3>
          <pre class="stack-trace">{status.log.map(visible).join("\n")}</pre>
        </section>
      )}
      {status?.resultError && <Notice tone="warn">No result was kept: {visible(status.resultError)}</Notice>}
    </>
  );
}

function withMessage(stack: string | null | undefined, message: string): string {
  return stack?.includes(message) ? stack : [message, stack].filter(Boolean).join("\n");
}

/** Shortens a stack trace line by removing the path to its library. Copying still gives the full text. */
function shortened(line: string): string {
  if (!/^\s+at /.test(line)) return line;
  const frame = line.trim().replace("file:///", "/");
  const library = frame.lastIndexOf("node_modules/");
  const path = Math.max(frame.lastIndexOf("(", library), 2) + 1;
  return `  ${library < 0 ? frame : frame.slice(0, path) + frame.slice(library + "node_modules/".length)}`;
}

/** Shows a job's error text. Stack frames of Node and of libraries are dimmed. */
function Failure({ text }: { text: string }) {
  const classOf = (line: string) =>
    !/^\s+at /.test(line) ? "cause" : /node_modules|[ (]node:/.test(line) ? "muted" : undefined;
  return (
    <section aria-label="Error">
      <div class="row">
        <h3 class="grow">Error</h3>
        <CopyButton label="Copy error" class="link" text={() => text} />
      </div>
      <pre class="stack-trace">
        {text.split("\n").map((line, at) => (
          <span key={at} class={classOf(line)}>
            {visible(shortened(line))}
            {"\n"}
          </span>
        ))}
      </pre>
    </section>
  );
}

const moment = (ms: number | null | undefined) =>
  ms != null && (
    <>
      <RelativeTime ms={ms} />{" "}
      <span class="muted">
        <Time ms={ms} hasZone />
      </span>
    </>
  );

const place = (position: JobStatus["position"] | undefined) =>
  position && (
    <a href={recordHref(position)}>
      {position.topic}, partition {position.partition}, offset {position.offset}
    </a>
  );

/** Renders a job's progress as a bar, if it is a number from 0 to 100. */
const progressBar = (progress: unknown) =>
  typeof progress === "number" &&
  progress >= 0 &&
  progress <= 100 && (
    <span class="row nowrap">
      <progress max={100} value={progress} aria-label="Progress" />
      {Number(progress.toFixed(2))}
    </span>
  );

const json = (title: string, value: unknown) =>
  value != null && <FieldView title={title} field={JSON.stringify(value)} />;
