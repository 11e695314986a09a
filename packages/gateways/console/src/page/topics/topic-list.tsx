// Lists and searches the topics.

import type { TopicRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { setQuery, useRoute } from "../shell/router.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { PageHeader } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { column, numberColumn } from "../ui/table.tsx";
import { CreateTopic } from "./create-topic.tsx";

const columns = [
  column<TopicRow>("Name", ({ name }) => <a href={url`#/topics/${name}`}>{name}</a>),
  numberColumn<TopicRow>("Partitions", (topic) => topic.partitionCount),
  numberColumn<TopicRow>("Replication factor", (topic) => topic.replicationFactor),
];

export function TopicList() {
  const internal = useRoute().query.internal === "true";
  return (
    <>
      <PageHeader title="Topics">
        <CopyCli command={() => ({ path: "topic list" })} />
        <DialogButton label="Create topic" class="primary">
          {(close) => <CreateTopic onClose={close} />}
        </DialogButton>
      </PageHeader>
      <SearchList kind="topic" columns={columns} query={{ internal }} emptyHint="Create a topic to store records in.">
        <label class="row">
          <input
            type="checkbox"
            checked={internal}
            onChange={() => setQuery({ internal: !internal, after: undefined })}
          />
          Show internal topics
        </label>
      </SearchList>
    </>
  );
}
