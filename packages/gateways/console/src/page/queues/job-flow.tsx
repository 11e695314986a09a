// Draws the flow that a job belongs to, as a tree with a link to each job.

import type { FlowJob, LogRecord } from "@varve/rest-api";
import { url, withQuery } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { visible } from "../text/fields.ts";
import { ProblemNotice } from "../ui/states.tsx";
import { JobState } from "./job-state.tsx";

type Position = FlowJob["position"];

export const isInFlow = ({ headers }: LogRecord): boolean => headers.some(([name]) => name === "varve.flow");

/** Shows the flow of dependent jobs that a job belongs to, or nothing if it is in no flow. */
export function JobFlow({ groupId, at: { topic, partition, offset } }: { groupId: string; at: Position }) {
  const path = withQuery(url`/queues/${groupId}/job/flow`, { topic, partition, offset });
  const { data, problem } = useResource<{ jobs: readonly FlowJob[] }>(path, slowPollMs);
  const jobs = data?.jobs ?? [];
  if (jobs.length === 0) return problem ? <ProblemNotice problem={problem} /> : null;
  const byParent = Map.groupBy(jobs.entries(), ([, { parent }]) => parent);
  const branchOf = (parent: number | null) =>
    byParent.has(parent) && (
      <ul>
        {byParent.get(parent)!.map(([index, { name, position, state, error }]) => (
          <li key={index}>
            <a
              href={url`#/queues/${groupId}/job?at=${position.topic}:${position.partition}:${position.offset}`}
              aria-current={position.offset === offset}
            >
              {visible(name ?? "job")}
            </a>{" "}
            <JobState state={state} /> {error && <small>{visible(error)}</small>}
            {branchOf(index)}
          </li>
        ))}
      </ul>
    );
  return (
    <section class="flow" aria-label="Flow">
      <h3>Flow</h3>
      {branchOf(null)}
    </section>
  );
}
