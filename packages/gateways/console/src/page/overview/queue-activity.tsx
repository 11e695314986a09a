// The cluster's job rates, and the queues that have dead letters. Shows nothing without queues.

import type { QueueRow, RateHistory } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { useChartHistory } from "../api/use-history.ts";
import { useResource } from "../api/use-resource.ts";
import { compact, count, plural } from "../text/format.ts";
import { Chart } from "../ui/chart.tsx";
import { Badge, Card } from "../ui/page.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { column, figureColumn, numberColumn, Table } from "../ui/table.tsx";

/** How often the overview polls the queues. Each poll makes the node measure them. */
const queuePollMs = 10_000;
const queuesShown = 5;

const columns = [
  column<QueueRow>("Queue", ({ groupId }) => <a href={url`#/queues/${groupId}/dead-letters`}>{groupId}</a>),
  figureColumn<QueueRow>("Dead letters", ({ deadLetters, isDeadLettersExact }) => (
    <Badge tone="bad">{`${isDeadLettersExact ? "" : "about "}${count(deadLetters)}`}</Badge>
  )),
  numberColumn<QueueRow>("Depth", ({ depth }) => depth),
];

type QueueListing = { readonly queues: readonly QueueRow[]; readonly total: number };

export function QueueActivity({ history }: { history: RateHistory | undefined }) {
  const resource = useResource<QueueListing>(
    "/queues?limit=200&sort=deadLetters&descending=true&lastKnown=true",
    queuePollMs,
  );
  if (resource.data ? resource.data.total === 0 : resource.problem === undefined) return null;
  return <Loaded resource={resource}>{(data) => <Activity {...data} history={history} />}</Loaded>;
}

function Activity({ queues, total, history }: QueueListing & { history: RateHistory | undefined }) {
  const measured = queues.filter(
    ({ deadLetters, deadLetterTopic, depth }) => deadLetters !== null || (deadLetterTopic === null && depth !== null),
  );
  const failing = measured.filter(({ deadLetters }) => deadLetters! > 0);
  const more =
    failing.length > queuesShown ? `${count(failing.length - queuesShown)} more with dead letters` : "All queues";
  const link = (
    <a href="#/queues">
      {measured.length < total ? `Measured ${count(measured.length)} of ${count(total)} queues` : more}
    </a>
  );
  return (
    <div class="columns">
      <Card title="Jobs per second">
        <JobRates history={history} />
      </Card>
      <Card title="Dead letters" actions={link}>
        <Table
          columns={columns}
          rows={failing.slice(0, queuesShown)}
          empty={
            <Empty
              title={
                measured.length < total
                  ? `Not known for ${plural(total - measured.length, "queue")}`
                  : "No queue has dead letters"
              }
            />
          }
        />
      </Card>
    </div>
  );
}

const jobRatesOf = (sample: RateHistory["samples"][number] | undefined) =>
  [sample?.acceptedJobs, sample?.failedJobs, sample?.deadLetteredJobs].map((rate) => rate ?? null);

function JobRates({ history }: { history: RateHistory | undefined }) {
  return (
    <Chart
      labels={["Accepted", "Failed or lock expired", "Dead-lettered"]}
      values={jobRatesOf(history?.samples.at(-1))}
      sampleKey={history}
      history={useChartHistory(history, jobRatesOf)}
      format={compact}
    />
  );
}
