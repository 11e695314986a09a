// A queue's latest finished jobs, each with its log and result.

import type { FinishedJob } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { RecordDetails } from "../messages/record-details.tsx";
import { idOf, Preview, placeOf, type RecordColumn, RecordTable } from "../messages/record-table.tsx";
import { visible } from "../text/fields.ts";
import { duration } from "../text/format.ts";
import { Empty, Loaded } from "../ui/states.tsx";
import { RelativeTime } from "../ui/time.tsx";
import { JobSummary, shownHeaders, useJobStatus } from "./job-details.tsx";
import { isInFlow, JobFlow } from "./job-flow.tsx";
import { JobState } from "./job-state.tsx";

const titleOf = ({ id, record }: FinishedJob) => (id === null ? placeOf(record) : visible(id));

const columns: readonly RecordColumn<FinishedJob>[] = [
  { name: "job", title: "Job", cell: (job, opener) => opener(titleOf(job), `Open job ${titleOf(job)}`) },
  { name: "name", title: "Name", cell: ({ name }) => name && visible(name) },
  { name: "ending", title: "State", cell: ({ state }) => <JobState state={state} /> },
  { name: "value", title: "Value", cell: ({ record }) => <Preview field={record.value} /> },
  { name: "duration", title: "Duration", cell: ({ durationMs }) => durationMs !== null && duration(durationMs) },
  { name: "when", title: "Ended", cell: ({ endTimeMs }) => <RelativeTime ms={endTimeMs} /> },
];

export function FinishedJobs({ groupId }: { groupId: string }) {
  const resource = useResource<{ jobs: readonly FinishedJob[] }>(
    url`/queues/${groupId}/finished?limit=100`,
    slowPollMs,
  );
  const empty = (
    <Empty title="No finished jobs">
      A queue lists as many as its <a href={url`#/queues/${groupId}/settings`}>setting</a>{" "}
      <code>share.history.jobs</code> says.
    </Empty>
  );
  return (
    <Loaded resource={resource}>
      {({ jobs }) => (
        <RecordTable
          rows={jobs}
          columns={columns}
          noun="job"
          recordOf={(job) => job.record}
          details={(job, close) => <Details key={idOf(job.record)} groupId={groupId} job={job} onClose={close} />}
          empty={empty}
        />
      )}
    </Loaded>
  );
}

function Details({ groupId, job, onClose }: { groupId: string; job: FinishedJob; onClose(): void }) {
  const { record, state, deliveryCount, endTimeMs } = job;
  const { topic, partition, offset } = record;
  const resource = useJobStatus(groupId, { topic, partition, offset });
  const headers = record.headers.filter(([name]) => !shownHeaders.test(name));
  return (
    <RecordDetails title={`Job ${titleOf(job)}`} record={{ ...record, headers }} onClose={onClose}>
      <Loaded resource={resource}>
        {(status) => <JobSummary job={null} status={{ ...status, state, deliveryCount, endTimeMs }} />}
      </Loaded>
      {isInFlow(record) && <JobFlow groupId={groupId} at={record} />}
    </RecordDetails>
  );
}
