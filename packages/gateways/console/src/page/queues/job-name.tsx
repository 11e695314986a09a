// The field for a job's name, which a queue object needs in order to choose a handler.

import type { QueueRow } from "@varve/rest-api";
import { withQuery } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { TextField } from "../ui/controls.tsx";

/** Adds a job's name, if there is one, to the lines of a form's headers. */
export function withJobName(headers: string, name: string): string {
  return name === "" ? headers : `${headers}\nvarve.job.name=${name.trim()}`;
}

/** Renders nothing unless the topic is a queue object's, which has its queue's name. */
export function JobNameField({ topic, ...binding }: { topic: string; value: string; onChange(value: string): void }) {
  const { data } = useResource<{ queues: readonly QueueRow[] }>(
    topic ? withQuery("/queues", { search: topic }) : undefined,
  );
  if (!data?.queues.some(({ groupId, hasNamedJobs }) => groupId === topic && hasNamedJobs)) return null;
  return (
    <TextField label="Job name" required hint="Chooses the queue's handler. The value must be JSON." {...binding} />
  );
}
