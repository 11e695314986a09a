// Lists and searches the queues.

import type { QueueRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { duration } from "../text/format.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { PageHeader, TopicLinks } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { column, numberColumn } from "../ui/table.tsx";

type Figures = Pick<QueueRow, "depth" | "locked" | "delayed" | "oldestAgeMs">;

export const figureColumns = [
  numberColumn<Figures>("Depth", (row) => row.depth),
  numberColumn<Figures>("Locked", (row) => row.locked),
  numberColumn<Figures>("Delayed", (row) => row.delayed),
  numberColumn<Figures>("Oldest job", (row) => row.oldestAgeMs, duration),
];

const columns = [
  column<QueueRow>("Queue", ({ groupId }) => <a href={url`#/queues/${groupId}`}>{groupId}</a>),
  column<QueueRow>("Topics", ({ topics }) => <TopicLinks topics={topics} />),
  numberColumn<QueueRow>("Workers", (queue) => queue.memberCount),
  ...figureColumns,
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
