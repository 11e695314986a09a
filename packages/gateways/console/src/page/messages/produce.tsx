// The dialog that stores one record.

import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { optionalNumber, pairsOf, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { showToast } from "../ui/toast.tsx";

export function Produce({ topic, onClose }: { topic: string; onClose(): void }) {
  const [{ key, value, headers, partition }, bind] = useFields({ key: "", value: "", headers: "", partition: "" });
  const envelope = () => ({
    key: key || undefined,
    value,
    headers: headers === "" ? undefined : pairsOf(headers),
    partition: optionalNumber(partition),
  });
  const send = async () => {
    const { records } = await request<{ records: [{ partition: number; offset: number }] }>(
      "POST",
      url`/topics/${topic}/records`,
      envelope(),
    );
    showToast(`Stored in partition ${records[0].partition} at offset ${records[0].offset}`);
  };
  const command = () => ({
    path: "produce",
    args: [topic],
    flags: { input: "json" },
    input: JSON.stringify(envelope()),
  });
  return (
    <FormDialog title={`Produce to ${topic}`} submitLabel="Send" command={command} onSubmit={send} onClose={onClose}>
      <div class="fields">
        <TextField label="Key" placeholder="None" {...bind("key")} />
        <TextField label="Partition" type="number" placeholder="By key" {...bind("partition")} />
      </div>
      <TextField
        label="Value"
        rows={6}
        placeholder={'{"total": 19.9}'}
        hint="Stored exactly as written."
        {...bind("value")}
      />
      <TextField
        label="Headers"
        rows={2}
        placeholder="trace-id=4bf92f"
        hint="One name=value per line."
        {...bind("headers")}
      />
    </FormDialog>
  );
}
