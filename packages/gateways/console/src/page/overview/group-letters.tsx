// The consumer groups that have dead letters. Shows nothing without them.

import type { GroupLetters } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { count } from "../text/format.ts";
import { Badge, Card, TopicLinks } from "../ui/page.tsx";
import { column, figureColumn, Table } from "../ui/table.tsx";

const columns = [
  column<GroupLetters>("Group", ({ groupId }) => <a href={url`#/groups/${groupId}/dead-letters`}>{groupId}</a>),
  column<GroupLetters>("Topic", ({ deadLetterTopic }) => <TopicLinks topics={[deadLetterTopic]} />),
  figureColumn<GroupLetters>("Dead letters", (group) => (
    <Badge tone="bad">{`${group.isExact ? "" : "up to "}${count(group.count)}`}</Badge>
  )),
];

export function GroupsWithLetters({ groups = [] }: { groups: readonly GroupLetters[] | undefined }) {
  if (groups.length === 0) return null;
  return (
    <Card title="Groups with dead letters">
      <Table columns={columns} rows={groups} />
    </Card>
  );
}
