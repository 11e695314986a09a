// Lists and searches the queues.

import type { QueueRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { count, duration, rate } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, PageHeader, TopicLinks } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { type Column, column, numberColumn } from "../ui/table.tsx";
import { useRate } from "./rate.ts";

type Figures = Pick<QueueRow, "depth" | "locked" | "delayed" | "oldestAgeMs">;

/** The jobs that are due, and that no worker has. */
export function waitingOf({ depth, locked, delayed }: Figures): number | null {
  return depth === null ? null : Math.max(0, depth - (locked ?? 0) - (delayed ?? 0));
}

export const figureColumns = [
  numberColumn<Figures>("Waiting", waitingOf),
  numberColumn<Figures>("Running", (row) => row.locked),
  numberColumn<Figures>("Delayed", (row) => row.delayed),
  numberColumn<Figures>("Oldest job", (row) => row.oldestAgeMs || null, duration),
];

/** Links to them, if there are any. */
export function DeadLetterCount({ queue: { groupId, deadLetters, isDeadLettersExact } }: { queue: QueueRow }) {
  if (!deadLetters) return count(deadLetters);
  return (
    <a class="failures" href={url`#/queues/${groupId}/dead-letters`}>
      {isDeadLettersExact ? "" : "≤ "}
      {count(deadLetters)}
    </a>
  );
}

function Rate({ queue, total }: { queue: QueueRow; total: "accepted" | "failed" }) {
  const perSecond = useRate(queue[total], queue);
  return <span class={total === "failed" && perSecond ? "failures" : undefined}>{rate(perSecond)}</span>;
}

const rateColumn = (title: string, total: "accepted" | "failed"): Column<QueueRow> => ({
  title,
  isNumeric: true,
  cell: (queue) => <Rate key={queue.groupId} queue={queue} total={total} />,
});

const columns: readonly Column<QueueRow>[] = [
  column("Queue", ({ groupId, isPaused, topics }) => (
    <>
      <a href={url`#/queues/${groupId}`}>{groupId}</a> {isPaused && <Badge tone="warn">Paused</Badge>}
      <small class="sources">
        <TopicLinks topics={topics} />
      </small>
    </>
  )),
  { title: "Dead letters", isNumeric: true, cell: (queue) => <DeadLetterCount queue={queue} /> },
  ...figureColumns,
  rateColumn("Accepted", "accepted"),
  rateColumn("Failed or lock expired", "failed"),
  numberColumn("Workers", (queue) => queue.memberCount),
];

export function QueueList() {
  return (
    <>
      <PageHeader title="Queues">
        <CopyCli command={() => ({ path: "queue list" })} />
      </PageHeader>
      <SearchList<QueueRow> kind="queue" columns={columns} emptyHint="A queue appears when its first worker starts." />
    </>
  );
}
