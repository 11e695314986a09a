// The dialog that stores one record, a new one or an edited copy.

import type { LogRecord } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { useJobName } from "../queues/job-name.tsx";
import { Permitted } from "../shell/permitted.tsx";
import { Segmented, TextField, useFields } from "../ui/controls.tsx";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Notice } from "../ui/states.tsx";
import { showToast } from "../ui/toast.tsx";
import { draftOf, envelopeOf, keptPartition, valueForms } from "./draft.ts";

interface ProduceProps {
  readonly topic: string;
  /** A record whose contents prefill the form. */
  readonly original?: LogRecord | undefined;
  /** Whether the form shows the job options from the start. */
  readonly isJob?: boolean | undefined;
}

export function ProduceButton({ label, class: kind = "", ...props }: ProduceProps & { label: string; class?: string }) {
  return (
    <Permitted needs={[["write", "topic", props.topic]]}>
      <DialogButton label={label} class={kind}>
        <Produce {...props} />
      </DialogButton>
    </Permitted>
  );
}

function Produce({ topic, original, isJob }: ProduceProps) {
  const [draft, bind] = useFields(draftOf(original));
  const jobName = useJobName(original === undefined ? topic : undefined);
  const envelope = () => envelopeOf({ ...draft, headers: draft.headers + jobName.header }, topic, original);
  const kept = keptPartition(draft, topic, original);
  const send = async () => {
    const { records } = await request<{ records: [{ partition: number; offset: number; jobId?: string }] }>(
      "POST",
      url`/topics/${topic}/records`,
      envelope(),
    );
    const [{ partition, offset, jobId }] = records;
    showToast(`Stored in partition ${partition} at offset ${offset}`, jobId && `job id ${jobId}`);
  };
  const command = () => ({
    path: "produce",
    args: [topic],
    flags: { input: "json" },
    input: JSON.stringify(envelope()),
  });
  return (
    <FormDialog
      title={`${original ? "Resend" : "Produce"} to ${topic}`}
      submitLabel="Send"
      isDisabled={jobName.isLoading}
      command={command}
      onSubmit={send}
    >
      <div class="fields">
        <TextField label={draft.keyForm === "Base64" ? "Key (base64)" : "Key"} placeholder="None" {...bind("key")} />
        <TextField
          label="Partition"
          type="number"
          placeholder={kept === undefined ? "By key" : `${kept}, as before`}
          {...bind("partition")}
        />
      </div>
      {jobName.field}
      <div class="stack tight">
        {draft.valueForm === "Tombstone" ? (
          <Notice tone="info">The record has no value. In a compacted topic, it deletes its key.</Notice>
        ) : (
          <TextField
            label="Value"
            rows={6}
            placeholder={draft.valueForm === "Text" ? '{"total": 19.9}' : "AAAAHQ=="}
            {...bind("value")}
          />
        )}
        <Segmented<string> label="Kind of value" options={valueForms} {...bind("valueForm")} />
      </div>
      <TextField
        label="Headers"
        rows={2}
        placeholder="trace-id=4bf92f"
        hint="One name=value per line."
        {...bind("headers")}
      />
      <details open={isJob || draftOf(original).priority !== ""}>
        <summary>Delay and job options, for queues</summary>
        <div class="fields">
          <TextField label="Delay" placeholder="30s, 10m, 2h" {...bind("delay")} />
          <TextField label="Expires in" placeholder="Never" {...bind("expiry")} />
          <TextField label="Job id" placeholder="None" hint="A queue skips a repeated id." {...bind("jobId")} />
          <TextField
            label="Priority"
            type="number"
            placeholder="0"
            hint="From -255 to 255, higher first."
            {...bind("priority")}
          />
          <label class="row">
            <input
              type="checkbox"
              checked={draft.keepResult !== ""}
              onChange={() => bind("keepResult").onChange(draft.keepResult ? "" : "yes")}
            />
            Keep the result
          </label>
        </div>
      </details>
    </FormDialog>
  );
}
