// The dialog that previews a deletion of records, and then deletes exactly the previewed ones.

import type { DeletedRecords, Topic } from "@varve/rest-api";
import { preview, request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { usePlan } from "../api/use-plan.ts";
import { positionHint } from "../messages/search-form.tsx";
import { plural } from "../text/format.ts";
import { SelectField, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Card } from "../ui/page.tsx";
import { Empty, Notice } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { withZone } from "../ui/time.tsx";
import { showToast } from "../ui/toast.tsx";

type Deletion = DeletedRecords["partitions"][number];

const columns = [
  column<Deletion>("Partition", ({ partition }) => partition),
  numberColumn<Deletion>("New start offset", (one) => one.offset),
  numberColumn<Deletion>("Deleted", (one) => one.offset - one.startOffset),
  numberColumn<Deletion>("Kept", (one) => one.endOffset - one.offset),
];

export function DeleteRecords({ topic }: { topic: Topic }) {
  const [fields, bind] = useFields({ before: "", partition: "" });
  const path = url`/topics/${topic.name}/delete-records`;
  const asked = {
    before: withZone(fields.before.trim()),
    partitions: fields.partition ? [Number(fields.partition)] : undefined,
  };
  const { plan: deletions, submit } = usePlan<readonly Deletion[]>({
    inputs: asked,
    async preview() {
      const { partitions } = await preview<DeletedRecords>(path, { ...asked, dryRun: true });
      return partitions.filter(({ offset, startOffset }) => offset > startOffset);
    },
    async apply(shown) {
      await request("POST", path, {
        before: { offsets: shown.map(({ partition, offset }) => ({ partition, offset })) },
      });
      showToast(`Deleted ${plural(total, "record")}`);
    },
  });
  const total: number = deletions?.reduce((sum, { offset, startOffset }) => sum + offset - startOffset, 0) ?? 0;
  return (
    <FormDialog
      title={`Delete records of ${topic.name}`}
      submitLabel={deletions ? `Delete ${plural(total, "record")}` : "Preview"}
      isDestructive={deletions !== undefined}
      isDisabled={deletions?.length === 0}
      confirmation={total > 0 && { noun: "topic's name", text: topic.name }}
      onSubmit={submit}
    >
      <div class="fields">
        <TextField label="Before" required placeholder="-7d" hint={positionHint("")} {...bind("before")} />
        <SelectField
          label="Partition"
          options={topic.partitions.map(({ partition }) => String(partition))}
          {...bind("partition")}
        />
      </div>
      {deletions && (
        <Card>
          <Table columns={columns} rows={deletions} empty={<Empty title="No records before this position" />} />
        </Card>
      )}
      {total > 0 && (
        <Notice tone="warn">
          Groups skip the records that they have not read, and queues lose their unfinished jobs. This cannot be undone.
        </Notice>
      )}
    </FormDialog>
  );
}
