// A page of jobs or dead letters, of which the user opens one or selects several.

import type { Job, JobPage } from "@varve/rest-api";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { idOf, RecordTable } from "../messages/record-table.tsx";
import { count, plural } from "../text/format.ts";
import { Card } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { Pager } from "../ui/table.tsx";
import { usePages } from "../ui/use-pages.ts";
import { JobActions } from "./job-actions.tsx";
import { jobColumns } from "./job-columns.tsx";
import { ListedJob } from "./job-details.tsx";
import type { JobOwner } from "./job-owner.ts";

interface JobListProps {
  readonly owner: JobOwner;
  /** The API path that lists the jobs. Paging parameters are added to its query. */
  readonly path: string;
  /** What the page calls one row, such as "delayed job". */
  readonly noun: string;
  /** The number of jobs on all pages together. */
  readonly total: number | null;
  readonly about: ComponentChildren;
  /** Renders the actions on the whole list. They give way to the actions on a selection while there is one. */
  actions(isEmpty: boolean): ComponentChildren;
  /** The content between the toolbar and the list. */
  readonly summary?: ComponentChildren;
  /** Why the list can be empty although `total` is not 0. */
  readonly whyUnlisted?: string | undefined;
}

const limit = 50;

/**
 * Sorts jobs with the next to run, or the latest failure, first. The API pages by position, so this can only order
 * a list that fits on one page.
 */
function byUrgency(a: Job, b: Job): number {
  const age = a.record.timestamp - b.record.timestamp;
  if (a.state === "dead-lettered") return -age;
  return a.state === "delayed" ? (a.dueTimeMs ?? 0) - (b.dueTimeMs ?? 0) : b.priority - a.priority || age;
}

export function JobList({ owner, path, noun, total, about, actions, summary, whyUnlisted }: JobListProps) {
  const { after, movesTo } = usePages();
  const pagePath = `${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams({ limit: String(limit), ...(after && { after }) })}`;
  const resource = useResource<JobPage>(pagePath, slowPollMs);
  const { jobs: listed = [], next = null } = resource.data ?? {};
  const isPartial = Boolean(after || next);
  const jobs = isPartial ? listed : listed.toSorted(byUrgency);
  // A job that leaves the list leaves the selection.
  const [ids, setIds] = useState<ReadonlySet<string>>(new Set());
  const selected = jobs.filter(({ record }) => ids.has(idOf(record)));
  const select = (chosen: readonly Job[]) => setIds(new Set(chosen.map(({ record }) => idOf(record))));
  if (selected.length < ids.size) select(selected);
  return (
    <>
      <div class="row job-toolbar">
        {selected.length === 0 ? (
          <>
            <p class="grow muted toolbar-text">{about}</p>
            {actions(jobs.length === 0 && !isPartial)}
          </>
        ) : (
          <>
            <p class="grow" role="status">
              {count(selected.length)} selected ·{" "}
              <button type="button" class="link" onClick={() => select([])}>
                Clear
              </button>
            </p>
            <JobActions owner={owner} jobs={selected} onChanged={() => select([])} />
          </>
        )}
      </div>
      {summary}
      {resource.data === undefined ? (
        <Card>
          <Loaded resource={resource}>{() => null}</Loaded>
        </Card>
      ) : (
        <Loaded resource={resource}>
          {() => (
            <RecordTable
              rows={jobs}
              columns={jobColumns(jobs, selected, select)}
              noun="job"
              recordOf={(job) => job.record}
              details={(job, close, isListed) => (
                <ListedJob key={idOf(job.record)} owner={owner} job={job} isGone={!isListed} onClose={close} />
              )}
              empty={
                <Empty title={`No ${noun}s${isPartial ? " on this page" : ""}`}>
                  {total && !isPartial ? whyUnlisted : undefined}
                </Empty>
              }
            >
              {(jobs.length > 0 || isPartial) && (
                <Pager
                  summary={
                    isPartial && total
                      ? `${count(jobs.length)} of ${plural(total, noun)}, by position`
                      : plural(jobs.length, noun)
                  }
                  moves={movesTo(next)}
                />
              )}
            </RecordTable>
          )}
        </Loaded>
      )}
    </>
  );
}
