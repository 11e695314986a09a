// The dialog that raises a topic's number of partitions.

import type { Topic, TopicConsumers } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { plural } from "../text/format.ts";
import { TextField } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Notes, Notice, ProblemNotice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";

export function AddPartitions({ topic }: { topic: Topic }) {
  const current = topic.partitions.length;
  const [total, setTotal] = useState(String(current + 1));
  const added = Number(total) - current;
  const { data, problem } = useResource<{ warnings: readonly string[] }>(url`/topics/${topic.name}/partition-warnings`);
  const isChecking = data === undefined && problem === undefined;
  const warnings = data?.warnings ?? [];
  const { data: consumers } = useResource<TopicConsumers>(url`/topics/${topic.name}/consumers`);
  const behind = (consumers?.groups ?? [])
    .filter(({ lag }) => lag > 0)
    .map(({ groupId, lag }) => `${groupId} (${plural(lag, "record")})`);
  const add = async () => {
    await request("POST", url`/topics/${topic.name}/partitions`, {
      partitions: Number(total),
      force: warnings.length > 0,
    });
    showToast(`Added ${plural(added, "partition")}`);
  };
  return (
    <FormDialog
      title={`Add partitions to ${topic.name}`}
      submitLabel={added > 0 ? `Add ${plural(added, "partition")}` : "Add"}
      isDisabled={!(added > 0) || isChecking}
      isDestructive={warnings.length > 0}
      onSubmit={add}
    >
      <TextField
        label="New total"
        type="number"
        required
        hint={`More than ${current}.`}
        value={total}
        onChange={setTotal}
      />
      <Notice tone="warn">
        Most keys move to another partition. Groups and ordered queues first finish a moved key's old partition, but
        Kafka's clients do not. Partitions cannot be removed.
      </Notice>
      {behind.length > 0 && <Notice tone="warn">These groups will wait for their backlog: {behind.join(", ")}.</Notice>}
      <Notes notes={warnings} tone="bad" />
      <ProblemNotice problem={problem} />
    </FormDialog>
  );
}
