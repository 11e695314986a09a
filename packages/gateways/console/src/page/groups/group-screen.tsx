// One consumer group: its lag, members, rebalances and dead letters, and a pipeline's state.

import type { Assignment, Group, GroupLag } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { useBacklogHistory } from "../api/use-history.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { Permitted } from "../shell/permitted.tsx";
import { useRoute } from "../shell/router.ts";
import { compact, count, sentence } from "../text/format.ts";
import { memberNames, withNames } from "../text/member-name.ts";
import { Chart } from "../ui/chart.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteButton } from "../ui/delete-button.tsx";
import { DialogButton } from "../ui/dialog.tsx";
import { Badge, Card, Figures, PageHeader, TabCount, Tabs, TopicLinks } from "../ui/page.tsx";
import { Empty, Loaded, Notes } from "../ui/states.tsx";
import { column, numberColumn, Table } from "../ui/table.tsx";
import { Time } from "../ui/time.tsx";
import { GroupDeadLetters, useGroupLetters } from "./group-dead-letters.tsx";
import { GroupState } from "./group-list.tsx";
import { PipelineBadges, PipelineState } from "./pipeline-state.tsx";
import { ResetOffsets } from "./reset-offsets.tsx";
import { Waits } from "./waits.tsx";

type Member = Group["members"][number];
type Rebalance = Group["rebalances"][number];
type GroupEvent = Group["history"][number];
type PartitionLag = GroupLag["partitions"][number];

export function GroupScreen({ id }: { id: string }) {
  const group = useResource<Group>(url`/groups/${id}`, pollMs);
  const lag = useResource<GroupLag>(url`/groups/${id}/lag`, pollMs);
  const tab = useRoute().segments[2];
  const letters = useGroupLetters(id, group.data?.deadLetterTopic);
  const tabs = { "": "Status", "dead-letters": <TabCount label="Dead letters" value={letters.total} tone="bad" /> };
  const topics = [...new Set(lag.data?.partitions.map(({ topic }) => topic))];
  const pipeline = group.data?.pipeline;
  const deletion = pipeline
    ? `Its committed offsets are deleted, but its state stays in ${id}.changelog, so the pipeline does not start over.`
    : "Its committed offsets are deleted.";
  return (
    <>
      <PageHeader
        title={id}
        parent="Groups"
        badge={
          group.data && (
            <>
              <GroupState state={group.data.state} />
              <PipelineBadges pipeline={pipeline} />
            </>
          )
        }
      >
        {group.data && (
          <>
            <CopyCli command={() => ({ path: pipeline ? "group describe" : "group lag", args: [id] })} />
            <DeleteButton kind="group" name={id} effect={deletion} />
            <Permitted needs={[["read", "group", id]]}>
              <DialogButton label="Reset offsets" class={pipeline ? "" : "primary"}>
                <ResetOffsets id={id} topics={topics} hasState={pipeline !== undefined} />
              </DialogButton>
            </Permitted>
          </>
        )}
      </PageHeader>
      {group.data && <Tabs base={url`#/groups/${id}`} tabs={tabs} current={tab} />}
      <Loaded resource={group}>
        {({ members, rebalances, history, notes, groupEpoch, protocol, waits }) =>
          tab === "dead-letters" ? (
            <GroupDeadLetters id={id} topics={topics} letters={letters} />
          ) : (
            <>
              <Waits waits={waits} />
              <Notes notes={[...new Set([...notes, ...(lag.data?.notes ?? [])])]} />
              {pipeline ? (
                <PipelineState id={id} pipeline={pipeline} lag={lag.data?.lag} />
              ) : (
                <Figures
                  figures={{
                    Lag: count(topics.length > 0 ? lag.data?.lag : null),
                    Members: count(members.length),
                    Epoch: count(groupEpoch),
                    Protocol: protocol,
                  }}
                />
              )}
              <Loaded resource={lag}>{(data) => <Lag lag={data} members={members} />}</Loaded>
              <Card title="Members">
                <Table columns={memberColumns} rows={withNames(members)} empty={<Empty title="No members" />} />
              </Card>
              <Card title="Rebalances">
                <Table
                  columns={rebalanceColumns}
                  rows={rebalances.toReversed()}
                  empty={<Empty title="No recent rebalances" />}
                />
              </Card>
              <Card title="Joins and seeks">
                <Table columns={eventColumns} rows={history.toReversed()} empty={<Empty title="No history" />} />
              </Card>
            </>
          )
        }
      </Loaded>
    </>
  );
}

function Lag({ lag, members }: { lag: GroupLag; members: readonly Member[] }) {
  const history = useBacklogHistory(url`/groups/${lag.groupId}`);
  // The history has only the partitions with a committed offset.
  const committed = lag.partitions.filter((one) => one.committed !== null);
  const clients = memberNames(members);
  const columns = [
    column<PartitionLag>("Topic", ({ topic }) => <TopicLinks topics={[topic]} />),
    column<PartitionLag>("Partition", ({ partition }) => partition),
    column<PartitionLag>("Client", ({ memberId }) => clients.get(memberId ?? "") ?? "–"),
    numberColumn<PartitionLag>("Committed", (one) => one.committed),
    numberColumn<PartitionLag>("End offset", (one) => one.endOffset),
    numberColumn<PartitionLag>("Lag", (one) => one.lag),
  ];
  return (
    <>
      <Card
        title={committed.length < lag.partitions.length ? "Lag in the partitions with an offset" : "Lag in offsets"}
      >
        <Chart
          labels={["Lag"]}
          values={[committed.reduce((sum, one) => sum + one.lag, 0)]}
          history={history}
          sampleKey={lag}
          format={compact}
        />
        <footer class="pager">
          <span>Transaction markers and compacted records take up offsets too, so fewer records may be waiting.</span>
        </footer>
      </Card>
      <Card title="Offsets">
        <Table columns={columns} rows={lag.partitions} empty={<Empty title="No committed offsets" />} />
      </Card>
    </>
  );
}

const listed = (assignment: Assignment) =>
  assignment.map(({ topic, partitions }) => `${topic} ${partitions.join(", ")}`).join("; ");

const memberColumns = [
  column<Member>("Client", ({ clientId, memberId }) => (
    <>
      {clientId}
      <small>{memberId}</small>
    </>
  )),
  column<Member>("Host", ({ clientHost }) => <code>{clientHost || "–"}</code>),
  column<Member>("Partitions", ({ assigned, revoking }) => (
    <>
      {listed(assigned) || "–"} {revoking.length > 0 && <Badge tone="warn">Revoking {listed(revoking)}</Badge>}
    </>
  )),
];

const eventColumns = [
  column<GroupEvent>("Time", ({ timeMs }) => <Time ms={timeMs} />),
  column<GroupEvent>("Event", ({ cause }) => <Badge tone="plain">{cause}</Badge>),
  column<GroupEvent>("Offsets", ({ offsets }) => {
    const texts = offsets
      .slice(0, 8)
      .map(
        ({ topic, partition, before, offset }) =>
          `${topic}-${partition} ${before === undefined ? "" : `${count(before)} → `}${count(offset)}`,
      );
    return texts.join("; ") + (offsets.length > 8 ? ` and ${count(offsets.length - 8)} more` : "") || "–";
  }),
];

const rebalanceColumns = [
  column<Rebalance>("Time", ({ timeMs }) => <Time ms={timeMs} />),
  column<Rebalance>("Cause", ({ cause }) => <Badge tone="plain">{cause.replaceAll("-", " ")}</Badge>),
  column<Rebalance>("Detail", ({ detail }) => detail && sentence(detail)),
  numberColumn<Rebalance>("Epoch", (one) => one.groupEpoch),
  numberColumn<Rebalance>("Partitions moved", (one) => one.movedPartitions),
];
