// A queue's oldest unfinished jobs, and its dead letters.

import type { Job } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { type Resource, slowPollMs, useResource } from "../api/use-resource.ts";
import { recordColumns } from "../messages/record-columns.tsx";
import { RecordDetails } from "../messages/record-details.tsx";
import { Preview, type RecordColumn, RecordTable } from "../messages/record-table.tsx";
import { plural } from "../text/format.ts";
import { DialogButton } from "../ui/dialog.tsx";
import { Card } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { Pager } from "../ui/table.tsx";
import { RedriveDialog } from "./redrive.tsx";

type JobList = Resource<{ readonly jobs: readonly Job[] }>;

const limit = 100;

export function Jobs({ id }: { id: string }) {
  const jobs: JobList = useResource(url`/queues/${id}/jobs?limit=${limit}`, slowPollMs);
  return <JobTable jobs={jobs} noun="unfinished job" noteTitle="State" describe={({ state }) => state} />;
}

export function DeadLetters({ id, topic }: { id: string; topic: string | null }) {
  if (topic !== null) return <PendingLetters id={id} topic={topic} />;
  return (
    <Card>
      <Empty title="This queue has no dead-letter topic">
        Name one in its <a href={url`#/queues/${id}/settings`}>settings</a> to keep the jobs that fail.
      </Empty>
    </Card>
  );
}

function PendingLetters({ id, topic }: { id: string; topic: string }) {
  const letters: JobList = useResource(url`/queues/${id}/dead-letters?limit=${limit}`, slowPollMs);
  return (
    <>
      <div class="row">
        <p class="grow muted">
          Jobs in <a href={url`#/topics/${topic}`}>{topic}</a> that have not been redriven.
        </p>
        <DialogButton label="Redrive" class="primary">
          {(close) => <RedriveDialog id={id} onDone={letters.reload} onClose={close} />}
        </DialogButton>
      </div>
      <JobTable jobs={letters} noun="dead letter" noteTitle="Error" describe={({ error }) => error ?? "–"} />
    </>
  );
}

function JobTable({
  jobs,
  noun,
  noteTitle,
  describe,
}: {
  jobs: JobList;
  noun: string;
  noteTitle: string;
  describe(job: Job): string;
}) {
  const noteOf = (job: Job) => describe(job) + (job.deliveryCount ? `, ${plural(job.deliveryCount, "attempt")}` : "");
  const columns: RecordColumn<Job>[] = [
    ...recordColumns.map((one): RecordColumn<Job> => ({ ...one, cell: (job, opener) => one.cell(job.record, opener) })),
    { name: "error", title: noteTitle, cell: (job) => <Preview field={noteOf(job)} /> },
  ];
  return (
    <Loaded resource={jobs}>
      {({ jobs: all }) => (
        <RecordTable
          rows={all}
          columns={columns}
          noun="job"
          recordOf={(job) => job.record}
          details={(job, close) => (
            <RecordDetails title="Job" record={job.record} onClose={close}>
              {noteOf(job)}
            </RecordDetails>
          )}
          empty={<Empty title={`No ${noun}s`} />}
        >
          {all.length > 0 && (
            <Pager summary={`${all.length === limit ? "The first " : ""}${plural(all.length, noun)}`} />
          )}
        </RecordTable>
      )}
    </Loaded>
  );
}
