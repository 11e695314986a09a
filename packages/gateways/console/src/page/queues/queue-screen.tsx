// One queue, with tabs for its depth and workers, jobs, dead letters and settings.

import type { Queue } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { compact, count, duration } from "../text/format.ts";
import { Chart } from "../ui/chart.tsx";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteButton } from "../ui/delete-button.tsx";
import { Badge, Card, Figures, PageHeader, Tabs, TopicLinks } from "../ui/page.tsx";
import { Prose } from "../ui/prose.tsx";
import { Settings } from "../ui/settings.tsx";
import { Empty, Loaded, Notice } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { DeadLetters, Jobs } from "./jobs.tsx";
import { figureColumns } from "./queue-list.tsx";

type Worker = Queue["members"][number];
type SharePartition = Queue["partitions"][number];

const tabs = { "": "Status", jobs: "Jobs", "dead-letters": "Dead letters", settings: "Settings" };

export function QueueScreen({ id, tab }: { id: string; tab: string | undefined }) {
  const resource = useResource<Queue>(url`/queues/${id}`, pollMs);
  const viewOf = (queue: Queue) => {
    if (tab === "jobs") return <Jobs id={id} />;
    if (tab === "dead-letters") return <DeadLetters id={id} topic={queue.deadLetterTopic} />;
    return tab === "settings" ? <Settings kind="queue" name={id} /> : <Status queue={queue} />;
  };
  const isPeek = tab === "jobs" || tab === "dead-letters";
  return (
    <>
      <PageHeader title={id} parent="Queues">
        {resource.data && (
          <>
            <CopyCli
              command={() => ({
                path: isPeek ? "queue peek" : "queue describe",
                args: [id],
                flags: { dead: tab === "dead-letters" },
              })}
            />
            <DeleteButton
              kind="queue"
              name={id}
              effect="The queue forgets which jobs are done. Their records stay in the topics."
            />
          </>
        )}
      </PageHeader>
      {resource.data && <Tabs base={url`#/queues/${id}`} tabs={tabs} current={tab} />}
      <Loaded resource={resource}>{viewOf}</Loaded>
    </>
  );
}

function Status({ queue }: { queue: Queue }) {
  const { depth, locked, delayed, oldestAgeMs, deadLettered, removed, problems, partitions, members } = queue;
  const endings = {
    "Dead-lettered": count(deadLettered),
    ...(removed > 0 && { "Removed unfinished": count(removed) }),
  };
  return (
    <>
      {problems.map(({ what, next }) => (
        <Notice key={what} tone="warn">
          <strong>{what}</strong> <Prose text={next} />
        </Notice>
      ))}
      <Figures
        figures={{
          Depth: count(depth),
          Locked: count(locked),
          Delayed: count(delayed),
          "Oldest job": duration(oldestAgeMs),
          ...endings,
        }}
      />
      <Card title="Unfinished jobs">
        <Chart labels={["Depth", "Locked"]} values={[depth, locked]} sampleKey={queue} format={compact} />
      </Card>
      <Card title="Partitions">
        <Table<SharePartition>
          columns={partitionColumns}
          rows={partitions}
          empty={<Empty title="The queue has not read a topic yet" />}
        />
      </Card>
      <Card title="Workers">
        <Table columns={workerColumns} rows={members} empty={<Empty title="No workers" />} />
      </Card>
    </>
  );
}

const partitionColumns = [
  column<SharePartition>("Topic", ({ topic }) => <TopicLinks topics={[topic]} />),
  column<SharePartition>("Partition", ({ partition, error }) => (
    <>
      {partition} {error && <Badge tone="bad">{error}</Badge>}
    </>
  )),
  ...figureColumns,
];

const workerColumns = [
  column<Worker>("Client", ({ clientId, memberId }) => (
    <>
      {clientId}
      <small>{memberId}</small>
    </>
  )),
  column<Worker>("Host", ({ clientHost }) => <code>{clientHost || "–"}</code>),
  column<Worker>("Topics", ({ topics }) => <TopicLinks topics={topics} />),
];
