// Lists and searches the consumer groups.

import type { GroupRow } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { Badge, FiguresAge, PageHeader, TopicLinks } from "../ui/page.tsx";
import { SearchList } from "../ui/search-list.tsx";
import { column, numberColumn, sorted } from "../ui/table.tsx";
import { PipelineBadges } from "./pipeline-state.tsx";

const stateTones = { stable: "good", reconciling: "warn", empty: "plain" } as const;

export function GroupState({ state }: Pick<GroupRow, "state">) {
  return <Badge tone={stateTones[state]}>{state}</Badge>;
}

export const groupColumns = [
  sorted(
    "id",
    column<GroupRow>("Group", (group) => (
      <>
        <a href={url`#/groups/${group.groupId}`}>{group.groupId}</a> <PipelineBadges pipeline={group.pipeline} />{" "}
        <FiguresAge row={group} />
      </>
    )),
  ),
  column<GroupRow>("State", ({ state }) => <GroupState state={state} />),
  column<GroupRow>("Topics", ({ topics }) => <TopicLinks topics={topics} />),
  numberColumn<GroupRow>("Members", (group) => group.memberCount),
  sorted(
    "lag",
    numberColumn<GroupRow>("Lag", (group) => (group.topics.length > 0 ? group.lag : null)),
  ),
];

export function GroupList() {
  return (
    <>
      <PageHeader title="Groups">
        <CopyCli command={() => ({ path: "group list" })} />
      </PageHeader>
      <SearchList
        kind="group"
        columns={groupColumns}
        query={{ internal: "false", lastKnown: true }}
        order={{ sort: "lag", descending: "true" }}
        emptyHint="A group appears when a consumer joins it or commits an offset."
      />
    </>
  );
}
