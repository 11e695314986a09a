// Finds one job of a queue by its id or a link to its position, in any state.

import type { Queue } from "@varve/rest-api";
import { useLayoutEffect, useState } from "preact/hooks";
import { reloadAll } from "../api/request.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { visible } from "../text/fields.ts";
import { Form, TextField } from "../ui/controls.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { JobDetails, JobSummary, useJobStatus } from "./job-details.tsx";
import { JobFlow } from "./job-flow.tsx";

export function JobLookup({ queue }: { queue: Queue }) {
  const { id = "", at = "" } = useRoute().query;
  const [topic = "", partition = "", offset = ""] = at.split(":");
  const name = visible(id || at);
  const resource = useJobStatus(queue.groupId, id ? { id } : at ? { topic, partition, offset } : undefined);
  return (
    <>
      <IdForm id={id} onSubmit={(typed) => (typed === id ? reloadAll() : setQuery({ id: typed, at: undefined }))} />
      {name === "" ? (
        <Empty title="Find a job by its id">
          A job has an id if it was sent with <code>jobId</code> or <code>keepResult</code>.
        </Empty>
      ) : (
        <Loaded resource={resource}>
          {(status) =>
            status.job !== null ? (
              <div class="found-job">
                <JobDetails owner={{ ...queue, kind: "queue" }} job={status.job} status={status} />
              </div>
            ) : status.state === "unknown" ? (
              <Empty title={`No job has the id “${name}”`}>
                The queue forgets a finished job after its de-duplication window and its result's retention.
              </Empty>
            ) : (
              <div class="found-job">
                <aside class="card details" aria-label={`Job ${name}`}>
                  <header>
                    <h2>Job {name}</h2>
                  </header>
                  <div class="padded stack">
                    <JobSummary job={null} status={status} />
                    {status.position && <JobFlow groupId={queue.groupId} at={status.position} />}
                  </div>
                </aside>
              </div>
            )
          }
        </Loaded>
      )}
    </>
  );
}

function IdForm({ id, onSubmit }: { id: string; onSubmit(typed: string): void }) {
  const [typed, setTyped] = useState(id);
  useLayoutEffect(() => setTyped(id), [id]);
  return (
    <Form class="lookup-form" onSubmit={() => onSubmit(typed.trim())}>
      <TextField label="Job id" type="search" required value={typed} onChange={setTyped} />
      <button type="submit">Find</button>
    </Form>
  );
}
