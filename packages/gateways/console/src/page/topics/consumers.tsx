// The groups and queues that read a topic.

import type { TopicConsumers } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { slowPollMs, useResource } from "../api/use-resource.ts";
import { GroupState } from "../groups/group-list.tsx";
import { currentSession } from "../shell/permissions.ts";
import { count } from "../text/format.ts";
import { Card } from "../ui/page.tsx";
import { Empty, Loaded, Notice } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";

type Group = TopicConsumers["groups"][number];
type Queue = TopicConsumers["queues"][number];

const groupColumns = [
  column<Group>("Group", ({ groupId }) => <a href={url`#/groups/${groupId}`}>{groupId}</a>),
  column<Group>("State", ({ state }) => <GroupState state={state} />),
  numberColumn<Group>("Members", (group) => group.memberCount),
  numberColumn<Group>("Lag in this topic", (group) => group.lag),
];

const queueColumns = [
  column<Queue>("Queue", ({ groupId }) => <a href={url`#/queues/${groupId}`}>{groupId}</a>),
  numberColumn<Queue>("Workers", (queue) => queue.memberCount),
  numberColumn<Queue>("Depth in this topic", (queue) => queue.depth),
];

export function Consumers({ topic }: { topic: string }) {
  const { accessControl, isSuperUser } = currentSession.value!;
  // An empty list must not suggest that the topic is unused.
  const mayBeHidden = accessControl === "enforce" && !isSuperUser;
  const none = (noun: string) => (
    <Empty title={`No ${noun}${mayBeHidden ? " that you may see" : ""} reads this topic`} />
  );
  return (
    <Loaded resource={useResource<TopicConsumers>(url`/topics/${topic}/consumers`, slowPollMs)}>
      {({ groups, queues, unchecked }) => (
        <>
          {unchecked > 0 && (
            <Notice tone="warn">
              These lists may be incomplete: {count(unchecked)} of the groups and queues could not be checked in time.
            </Notice>
          )}
          <Card title="Groups">
            <Table columns={groupColumns} rows={groups} empty={none("group")} />
          </Card>
          <Card title="Queues">
            <Table columns={queueColumns} rows={queues} empty={none("queue")} />
          </Card>
        </>
      )}
    </Loaded>
  );
}
