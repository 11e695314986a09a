// The field for a job's name, which a queue object needs in order to choose a handler.

import type { QueueRow } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { withQuery } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { TextField } from "../ui/controls.tsx";
import { ProblemNotice } from "../ui/states.tsx";

/** Returns the field and its line of a form's headers, if the topic is a queue object's, which has its queue's name. */
export function useJobName(topic: string | undefined) {
  const [name, setName] = useState("");
  const path = topic ? withQuery("/queues", { search: topic }) : undefined;
  const { data, problem } = useResource<{ queues: readonly QueueRow[] }>(path);
  if (!data?.queues.some(({ groupId, hasNamedJobs }) => groupId === topic && hasNamedJobs))
    return { field: <ProblemNotice problem={problem} />, header: "", isLoading: !!path && !data && !problem };
  const hint = "Chooses the queue's handler. The value must be JSON.";
  const field = (
    <TextField label="Job name" required hint={hint} value={name} onChange={(to) => setName(to.trimStart())} />
  );
  return { field, header: `\nvarve.job.name=${name.trim()}`, isLoading: false };
}
