// Compares a range of one topic with another topic.

import type { Diff, DiffPlace } from "@varve/rest-api";
import { useState } from "preact/hooks";
import { preview } from "../api/request.ts";
import { recordHref } from "../messages/record-details.tsx";
import { preview as shortened, visible } from "../text/fields.ts";
import { count, plural } from "../text/format.ts";
import { TextField } from "../ui/controls.tsx";
import { Badge, Card, Figures } from "../ui/page.tsx";
import { Notes, Notice } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { selectionFlags } from "./commands.ts";
import { SelectionForm, useSelection } from "./selection-form.tsx";

type Difference = Diff["differences"][number];

const fieldsColumn = column<Difference>("Changed fields", ({ fields = [] }) =>
  fields.map(({ path, source, target }, at) => (
    <div key={at} class="any-text">
      <code>{visible(`${path}: ${source ?? "missing"} → ${target ?? "missing"}`)}</code>
    </div>
  )),
);

export function Compare() {
  const form = useSelection();
  const { fields, selection } = form;
  const [result, setResult] = useState<{ inputs: string; diff: Diff }>();
  const inputs = JSON.stringify(fields);
  const compare = async () => {
    const target = { topic: fields.target, filter: fields.targetFilter, skipExpired: selection.skipExpired };
    setResult({ inputs, diff: await preview<Diff>("/replays/diff", { source: selection, target }) });
  };
  const flags = {
    ...selectionFlags(selection),
    "target-from": selection.from && "start",
    "target-until": selection.until && "end",
    "target-where": fields.targetFilter || (selection.filter && "true"),
  };
  return (
    <>
      <SelectionForm
        form={form}
        targetHint="Read from start to end."
        submitLabel="Compare"
        command={() => ({ path: "replay diff", args: [fields.source, fields.target], flags })}
        onSubmit={compare}
      >
        <TextField label="Target filter (CEL)" placeholder="All records" {...form.bind("targetFilter")} />
      </SelectionForm>
      {result?.inputs === inputs && <DiffResult diff={result.diff} source={fields.source} target={fields.target} />}
    </>
  );
}

function verdictOf({ equal, sourceRecords, missing, changed, reordered, extra }: Diff): string {
  if (sourceRecords === 0) return "There is nothing to compare.";
  if (equal) return "The topics match.";
  return missing + changed + reordered > 0 ? "The topics differ." : `The target has ${plural(extra, "extra record")}.`;
}

export function DiffResult({ diff, source, target }: { diff: Diff; source: string; target: string }) {
  const { equal, missing, extra, changed, reordered, differences } = diff;
  const columns = [
    column<Difference>("Kind", ({ kind }) => <Badge tone="warn">{kind}</Badge>),
    column<Difference>("Key", ({ key, decodedKey = key }) => (
      <code>{decodedKey === null ? "null" : shortened(decodedKey)}</code>
    )),
    column<Difference>("In the source", (one) => recordLink(source, one.source)),
    column<Difference>("In the target", (one) => recordLink(target, one.target)),
    ...(differences.some(({ fields }) => fields !== undefined) ? [fieldsColumn] : []),
  ];
  return (
    <>
      <Notice tone={equal && diff.sourceRecords > 0 ? "good" : "warn"}>
        <strong>{verdictOf(diff)}</strong> Compared {plural(diff.sourceRecords, "record")} of {source} with{" "}
        {count(diff.targetRecords)} of {target}.
      </Notice>
      <Notes notes={diff.notes} />
      <Figures
        figures={{ Missing: count(missing), Extra: count(extra), Changed: count(changed), Reordered: count(reordered) }}
      />
      {differences.length > 0 && (
        <Card title="Examples">
          <Table columns={columns} rows={differences} />
        </Card>
      )}
    </>
  );
}

function recordLink(topic: string, place: DiffPlace) {
  if (place === null) return "–";
  return (
    <a href={recordHref({ topic, ...place })}>
      Partition {place.partition}, offset {place.offset}
    </a>
  );
}
