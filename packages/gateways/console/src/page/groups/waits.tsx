// What a group's members or a queue's workers are stuck on, with a button that skips a sink's record.

import type { Wait } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { duration } from "../text/format.ts";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Card, TopicLinks } from "../ui/page.tsx";
import { column, Table } from "../ui/table.tsx";
import { showToast } from "../ui/toast.tsx";

export function Waits({ id, waits = [] }: { id: string; waits: readonly Wait[] | undefined }) {
  if (waits.length === 0) return null;
  const columns = [
    column<Wait>("Topic", ({ topic }) => (topic === undefined ? "–" : <TopicLinks topics={[topic]} />)),
    column<Wait>("Partition", ({ partition }) => partition ?? "–"),
    column<Wait>("Offset", ({ offset }) => offset ?? "–"),
    column<Wait>("For", ({ waitedMs }) => duration(waitedMs)),
    column<Wait>("Last error", ({ lastError }) =>
      lastError ? <code class="client-error">{lastError}</code> : "Needs the right to read the topic",
    ),
    column<Wait>("Action", (wait) => wait.canSkip && <Skip key={keyOf(wait)} id={id} wait={wait} />),
  ];
  return (
    <Card title="Stuck">
      <Table columns={waits.some(({ canSkip }) => canSkip) ? columns : columns.slice(0, -1)} rows={waits} />
    </Card>
  );
}

/** Closes an open dialog if its row comes to show another record. */
const keyOf = ({ topic, partition, offset }: Wait) => `${topic} ${partition} ${offset}`;

function Skip({ id, wait: { topic = "", partition, offset } }: { id: string; wait: Wait }) {
  const record = `${topic}-${partition} offset ${offset}`;
  const skip = async () => {
    await request("POST", url`/groups/${id}/skip`, { topic, partition, offset });
    showToast(`Skipped ${record}`);
  };
  return (
    <Permitted needs={[["read", "group", id]]}>
      <DialogButton label="Skip">
        {(close) => (
          <FormDialog
            title={`Skip ${record}?`}
            submitLabel="Skip record"
            isDestructive
            command={() => ({ path: "group skip", args: [id], flags: { topic, partition, offset } })}
            onSubmit={skip}
            onClose={close}
          >
            <p>
              The sink goes on without applying this record, which stays in its topic. If the error is about the schema,
              a lock or the handler, fix that instead.
            </p>
          </FormDialog>
        )}
      </DialogButton>
    </Permitted>
  );
}
