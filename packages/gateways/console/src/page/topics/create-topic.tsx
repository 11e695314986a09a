// The dialog that creates a topic.

import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { navigate } from "../shell/router.ts";
import { optionalNumber, pairsOf, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";

export function CreateTopic() {
  const [{ name: typed, partitions, replicas, settings }, bind] = useFields({
    name: "",
    partitions: "",
    replicas: "",
    settings: "",
  });
  const name = typed.trim();
  const create = async () => {
    const config = Object.fromEntries(pairsOf(settings));
    await request("POST", "/topics", {
      name,
      partitions: optionalNumber(partitions),
      replicationFactor: optionalNumber(replicas),
      config,
    });
    navigate(url`#/topics/${name}`);
  };
  const command = () => ({
    path: "topic create",
    args: [name],
    flags: { partitions, "replication-factor": replicas, config: pairsOf(settings).map((pair) => pair.join("=")) },
  });
  return (
    <FormDialog title="Create topic" submitLabel="Create" command={command} onSubmit={create}>
      <TextField label="Name" required hint="Letters, digits, dots, dashes and underscores." {...bind("name")} />
      <div class="fields">
        <TextField label="Partitions" type="number" placeholder="Cluster default" {...bind("partitions")} />
        <TextField label="Replication factor" type="number" placeholder="Cluster default" {...bind("replicas")} />
      </div>
      <TextField
        label="Settings"
        rows={3}
        placeholder="retention.ms=7d"
        hint="One name=value per line."
        {...bind("settings")}
      />
    </FormDialog>
  );
}
