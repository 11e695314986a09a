// Lists and searches the queues.

import type { QueueRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { count, duration, plural, rate } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, FiguresAge, PageHeader, TopicLinks } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { type Column, column, numberColumn, sorted } from "../ui/table.tsx";
import { useRate } from "./rate.ts";

type Figures = Pick<QueueRow, "depth" | "locked" | "delayed" | "oldestAgeMs">;

/** The number of a queue's jobs that are due and that no worker has acquired. */
export function waitingOf({ depth, locked, delayed }: Figures): number | null {
  return depth === null ? null : Math.max(0, depth - (locked ?? 0) - (delayed ?? 0));
}

export const figureColumns = [
  numberColumn<Figures>("Waiting", waitingOf),
  numberColumn<Figures>("Running", (row) => row.locked),
  numberColumn<Figures>("Delayed", (row) => row.delayed),
  numberColumn<Figures>("Oldest job", (row) => row.oldestAgeMs || null, duration),
];

/** Shows a queue's number of dead letters, as a link to them if there are any. */
export function DeadLetterCount({ queue: { groupId, deadLetters, isDeadLettersExact } }: { queue: QueueRow }) {
  if (!deadLetters) return count(deadLetters);
  return (
    <a class="failures" href={url`#/queues/${groupId}/dead-letters`}>
      {isDeadLettersExact ? "" : "≤ "}
      {count(deadLetters)}
    </a>
  );
}

function QueueMarks({ queue }: { queue: QueueRow }) {
  const { isPaused, problemCount } = queue;
  return (
    <>
      {(isPaused || problemCount > 0) && (
        <Badge tone="warn">{isPaused ? "Paused" : plural(problemCount, "problem")}</Badge>
      )}{" "}
      <FiguresAge row={queue} />
    </>
  );
}

function Rate({ queue, total }: { queue: QueueRow; total: "accepted" | "failed" }) {
  const perSecond = useRate(queue.figuresAgeMs === undefined ? queue[total] : null, queue);
  return <span class={total === "failed" && perSecond ? "failures" : undefined}>{rate(perSecond)}</span>;
}

const rateColumn = (title: string, total: "accepted" | "failed"): Column<QueueRow> => ({
  title,
  isNumeric: true,
  cell: (queue) => <Rate key={queue.groupId} queue={queue} total={total} />,
});

const columns: readonly Column<QueueRow>[] = [
  sorted(
    "id",
    column("Queue", (queue) => (
      <>
        <a href={url`#/queues/${queue.groupId}`}>{queue.groupId}</a> <QueueMarks queue={queue} />
        <small class="sources">
          <TopicLinks topics={queue.topics} />
        </small>
      </>
    )),
  ),
  sorted("deadLetters", { title: "Dead letters", isNumeric: true, cell: (queue) => <DeadLetterCount queue={queue} /> }),
  sorted("depth", figureColumns[0]!),
  ...figureColumns.slice(1),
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
      <SearchList<QueueRow>
        kind="queue"
        columns={columns}
        query={{ lastKnown: true }}
        order={{ sort: "trouble" }}
        emptyHint="A queue appears when its first worker starts."
      />
    </>
  );
}
