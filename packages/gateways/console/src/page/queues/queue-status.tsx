// A queue's problems, depth, rates, endings, partitions and workers.

import type { Queue } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { useQueueHistory } from "../api/use-history.ts";
import { Waits } from "../groups/waits.tsx";
import { compact, count, duration, rate } from "../text/format.ts";
import { withNames } from "../text/member-name.ts";
import { Chart } from "../ui/chart.tsx";
import { Badge, Card, Figures, TopicLinks } from "../ui/page.tsx";
import { Prose } from "../ui/prose.tsx";
import { Empty, Notice } from "../ui/states.tsx";
import { column, Table } from "../ui/table.tsx";
import { DeadLetterCount, figureColumns } from "./queue-list.tsx";
import { useRate } from "./rate.ts";

type Worker = Queue["members"][number];
type SharePartition = Queue["partitions"][number];

/**
 * The time over which the chart averages its rates. It is shorter than for the rates shown as numbers, so the
 * chart reacts faster.
 */
const chartSpanMs = 10_000;

export function QueueStatus({ queue }: { queue: Queue }) {
  const { depth, locked, delayed, oldestAgeMs, accepted, failed, problems, partitions, members } = queue;
  const [acceptedRate, failedRate] = [useRate(accepted, queue), useRate(failed, queue)];
  const history = useQueueHistory(url`/queues/${queue.groupId}`);
  const recentRates = [useRate(accepted, queue, chartSpanMs), useRate(failed, queue, chartSpanMs)];
  return (
    <>
      <Waits waits={queue.waits} />
      {problems.map(({ what, next }) => (
        <Notice key={what} tone="warn">
          <strong>
            <Prose text={what} />
          </strong>{" "}
          <Prose text={next} />
        </Notice>
      ))}
      <Figures
        figures={{
          Depth: count(depth),
          "Oldest job": duration(oldestAgeMs || null),
          Workers: count(members.length),
          Accepted: rate(acceptedRate),
          "Failed or lock expired": rate(failedRate),
          "Dead letters": <DeadLetterCount queue={queue} />,
        }}
      />
      <div class="columns">
        <Card title="Unfinished jobs">
          <Chart
            labels={["Depth", "Delayed", "Running"]}
            values={[depth, delayed, locked]}
            history={history.depth}
            sampleKey={queue}
            format={compact}
          />
        </Card>
        <Card title="Deliveries per second">
          <Chart
            labels={["Accepted", "Failed or lock expired"]}
            colors={["good", "bad"]}
            values={recentRates}
            history={history.deliveries}
            sampleKey={queue}
            format={compact}
          />
        </Card>
      </div>
      <Card title="How jobs have ended">
        <Endings queue={queue} />
      </Card>
      <Card title="Partitions">
        <Table<SharePartition>
          columns={partitionColumns}
          rows={partitions}
          empty={<Empty title="The queue reads no topic that you may see" />}
        />
      </Card>
      <Card title="Workers">
        <Table columns={workerColumns} rows={withNames(members)} empty={<Empty title="No workers" />} />
      </Card>
    </>
  );
}

function Endings({ queue }: { queue: Queue }) {
  const rare = {
    "Failed and dropped": queue.dropped,
    Cancelled: queue.cancelled,
    Purged: queue.purged,
    Expired: queue.expired,
    Duplicates: queue.deduplicated,
    "Filtered out": queue.filtered,
    "Removed unfinished": queue.removed,
  };
  const endings = [
    ["Accepted", queue.accepted] as const,
    ["Dead-lettered", queue.deadLettered] as const,
    ...Object.entries(rare).filter(([, total]) => total > 0),
  ];
  return (
    <dl class="padded endings">
      {endings.map(([label, total]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{count(total)}</dd>
        </div>
      ))}
    </dl>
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
