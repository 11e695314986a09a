// The columns of a list of jobs. One that no job on the page needs is left out.

import type { Job } from "@varve/rest-api";
import { idOf, Preview, type RecordColumn } from "../messages/record-table.tsx";
import { visible } from "../text/fields.ts";
import { RelativeTime } from "../ui/time.tsx";
import { isInFlow } from "./job-flow.tsx";

/** A job's display name: its id, or else its position. A dead letter uses the position of its original job. */
export function jobName({ id, origin, record }: Job): string {
  const { partition, offset } = origin ?? record;
  return id === null ? `${partition}:${offset}` : visible(id);
}

export function jobColumns(
  jobs: readonly Job[],
  selected: readonly Job[],
  select: (jobs: readonly Job[]) => void,
): readonly RecordColumn<Job>[] {
  const ids = new Set(selected.map(({ record }) => idOf(record)));
  const isSelected = (job: Job) => ids.has(idOf(job.record));
  const toggle = (job: Job) =>
    select(isSelected(job) ? selected.filter(({ record }) => idOf(record) !== idOf(job.record)) : [...selected, job]);
  const areAllSelected = jobs.every(isSelected);
  const ifAny = (isNeeded: (job: Job) => unknown, column: RecordColumn<Job>) => (jobs.some(isNeeded) ? [column] : []);
  return [
    {
      name: "select",
      title: (
        <label>
          <input
            type="checkbox"
            aria-label="Select all on this page"
            checked={areAllSelected}
            indeterminate={!areAllSelected && jobs.some(isSelected)}
            onChange={() => select(areAllSelected ? [] : jobs)}
          />
        </label>
      ),
      cell: (job) => (
        <label>
          <input
            type="checkbox"
            aria-label={`Select job ${jobName(job)}`}
            checked={isSelected(job)}
            onChange={() => toggle(job)}
          />
        </label>
      ),
    },
    { name: "job", title: "Job", cell: (job, opener) => opener(jobName(job), `Open job ${jobName(job)}`) },
    ...ifAny(({ name }) => name, { name: "name", title: "Name", cell: ({ name }) => name && visible(name) }),
    ...ifAny(({ error }) => error, {
      name: "error",
      title: "Error",
      cell: ({ error }) => error && <Preview field={error} />,
    }),
    ...ifAny(({ record }) => record.key !== null, {
      name: "key",
      title: "Key",
      cell: ({ record }) => record.key !== null && <Preview field={record.key} />,
    }),
    { name: "value", title: "Value", cell: ({ record }) => <Preview field={record.value} /> },
    ...ifAny(({ priority }) => priority, {
      name: "priority",
      title: "Priority",
      cell: ({ priority }) => priority || null,
    }),
    ...ifAny(({ deliveryCount }) => deliveryCount, {
      name: "attempts",
      title: "Attempts",
      cell: ({ deliveryCount }) => deliveryCount || null,
    }),
    ...ifAny(({ expiresAtMs }) => expiresAtMs, {
      name: "expiry",
      title: "Expires",
      cell: ({ expiresAtMs }) => expiresAtMs !== null && <RelativeTime ms={expiresAtMs} />,
    }),
    { name: "when", title: "When", cell: (job) => <When job={job} /> },
  ];
}

function When({ job: { state, dueTimeMs, record } }: { job: Job }) {
  if (state === "blocked") return isInFlow(record) ? "after its children" : "behind its key";
  if (state === "dead") return "dead-lettering";
  const [event, ms] =
    state === "delayed" && dueTimeMs !== null
      ? ["due", dueTimeMs]
      : [state === "dead-lettered" ? "failed" : "sent", record.timestamp];
  return (
    <>
      {event} <RelativeTime ms={ms} />
    </>
  );
}
