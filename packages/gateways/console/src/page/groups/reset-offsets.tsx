// The dialog that previews a seek, and then commits exactly the previewed offsets.

import type { SeekResult } from "@varve/rest-api";
import { preview, request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { usePlan } from "../api/use-plan.ts";
import { positionHint } from "../messages/search-form.tsx";
import { cliPosition } from "../text/cli.ts";
import { plural } from "../text/format.ts";
import { Segmented, SelectField, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Card } from "../ui/page.tsx";
import { Empty, Notes, Notice, planChanged } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { withZone } from "../ui/time.tsx";
import { showToast } from "../ui/toast.tsx";

type Move = SeekResult["partitions"][number];

const modes = ["Position", "Skip ahead", "Handled since", "Undo last seek"] as const;

const columns = [
  column<Move>("Topic", ({ topic }) => topic),
  column<Move>("Partition", ({ partition }) => partition),
  numberColumn<Move>("Committed", (move) => move.committed),
  numberColumn<Move>("New offset", (move) => move.offset),
  numberColumn<Move>("Reads again", (move) => move.rereads),
  numberColumn<Move>("Skips", (move) => move.skips),
];

export function ResetOffsets({
  id,
  topics,
  hasState,
}: {
  id: string;
  topics: readonly string[];
  /** Whether the group is a pipeline with state. */
  hasState: boolean;
}) {
  const [fields, bind] = useFields({ to: "", topic: "", partition: "", mode: modes[0] });
  const path = url`/groups/${id}/seek`;
  const to = withZone(fields.to.trim());
  const isHandled = fields.mode === "Handled since";
  const isUndo = fields.mode === "Undo last seek";
  const skipUnread = fields.mode === "Skip ahead";
  const position = { to: cliPosition(to), "skip-unread": skipUnread };
  const target = isUndo ? { undo: true } : isHandled ? { "handled-at": to } : position;
  const exactly = ({ partitions }: SeekResult) => ({
    to: { offsets: partitions.map(({ topic, partition, offset }) => ({ topic, partition, offset })) },
  });
  const asked = {
    to: isUndo ? { undo: true } : isHandled ? { handledAt: to } : to,
    skipUnread,
    topics: fields.topic ? [fields.topic] : undefined,
    partitions: fields.partition ? [Number(fields.partition)] : undefined,
  };
  const planned = usePlan<SeekResult>({
    inputs: asked,
    preview: (shown) => preview(path, { ...(shown ? exactly(shown) : asked), dryRun: true }),
    effectOf: ({ partitions }) => partitions.map(({ committed, offset }) => [committed, offset]),
    async apply(shown) {
      await request("POST", path, exactly(shown));
      showToast(`Reset ${plural(shown.partitions.length, "offset")}`);
    },
  });
  const seek = planned.plan;
  const where = `${positionHint("")} ${skipUnread ? "A time may skip records that the group has not read." : ""}`;
  const hint = isHandled ? "The group repeats what it has handled since, as in -40m." : where;
  return (
    <FormDialog
      title={`Reset offsets of ${id}`}
      submitLabel={seek ? `Reset ${plural(seek.partitions.length, "offset")}` : "Preview"}
      isDestructive={seek !== undefined}
      isDisabled={seek?.partitions.length === 0}
      command={() => ({
        path: "group seek",
        args: [id],
        flags: { ...target, topic: fields.topic, partition: fields.partition, yes: seek !== undefined },
      })}
      onSubmit={planned.submit}
    >
      {hasState && (
        <Notice tone="warn">
          A reset leaves this pipeline's state as it is, so it cannot move back. After a move ahead, the skipped records
          are missing from its results. Only the command line and the SDK can rebuild the state.
        </Notice>
      )}
      <Segmented label="Kind of reset" options={modes} {...bind("mode")} />
      <div class="fields">
        {!isUndo && <TextField label={isHandled ? "Time" : "New position"} required hint={hint} {...bind("to")} />}
        <SelectField label="Topic" options={topics} {...bind("topic")} />
        <TextField label="Partition" type="number" placeholder="All" {...bind("partition")} />
      </div>
      {planned.hasChanged && planChanged}
      {seek && (
        <Card>
          <Table columns={columns} rows={seek.partitions} empty={<Empty title="No offsets to reset" />} />
        </Card>
      )}
      <Notes notes={seek?.warnings ?? []} tone="warn" />
      {seek && seek.memberCount > 0 && (
        <Notice tone="warn">The group has {plural(seek.memberCount, "member")}. Stop its consumers first.</Notice>
      )}
    </FormDialog>
  );
}
