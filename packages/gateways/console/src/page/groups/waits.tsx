// What a group's members or a queue's workers are stuck on.

import type { Wait } from "@varve/rest-api";
import { duration } from "../text/format.ts";
import { Card, TopicLinks } from "../ui/page.tsx";
import { column, Table } from "../ui/table.tsx";

export function Waits({ waits = [] }: { waits: readonly Wait[] | undefined }) {
  if (waits.length === 0) return null;
  const columns = [
    column<Wait>("Topic", ({ topic }) => (topic === undefined ? "–" : <TopicLinks topics={[topic]} />)),
    column<Wait>("Partition", ({ partition }) => partition ?? "–"),
    column<Wait>("Offset", ({ offset }) => offset ?? "–"),
    column<Wait>("For", ({ waitedMs }) => duration(waitedMs)),
    column<Wait>("Last error", ({ lastError }) =>
      lastError ? <code class="client-error">{lastError}</code> : "Needs the right to read the topic",
    ),
  ];
  return (
    <Card title="Stuck">
      <Table columns={columns} rows={waits} />
    </Card>
  );
}
