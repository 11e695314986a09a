// One queue, with tabs for its status, its jobs in each state, its dead letters and its settings.

import type { Queue } from "@varve/rest-api";
import { url } from "../api/url.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { CopyCli } from "../ui/copy-cli.tsx";
import { DeleteButton } from "../ui/delete-button.tsx";
import { Card, PageHeader, TabCount, Tabs } from "../ui/page.tsx";
import { Settings } from "../ui/settings.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { DeadLetters } from "./dead-letters.tsx";
import { FinishedJobs } from "./finished-jobs.tsx";
import { JobLookup } from "./job-lookup.tsx";
import { QueueBadges, QueueControls } from "./queue-controls.tsx";
import { waitingOf } from "./queue-list.tsx";
import { QueueStatus } from "./queue-status.tsx";
import { type JobView, jobViews, UnfinishedJobs } from "./unfinished-jobs.tsx";

export function QueueScreen({ id, tab = "" }: { id: string; tab: string | undefined }) {
  const resource = useResource<Queue>(url`/queues/${id}`, pollMs);
  const { data } = resource;
  const view: JobView | undefined = jobViews.find(({ path }) => path === tab);
  const viewOf = (queue: Queue) => {
    if (view !== undefined) return <UnfinishedJobs key={tab} queue={queue} view={view} />;
    if (tab === "dead-letters") return <QueueDeadLetters queue={queue} />;
    if (tab === "finished") return <FinishedJobs groupId={id} />;
    if (tab === "job") return <JobLookup queue={queue} />;
    return tab === "settings" ? <Settings kind="queue" name={id} /> : <QueueStatus queue={queue} />;
  };
  const command = () => ({
    path:
      view !== undefined || tab === "dead-letters"
        ? "queue peek"
        : tab === "finished"
          ? "queue finished"
          : "queue describe",
    args: [id],
    flags: { dead: tab === "dead-letters", state: view?.states },
  });
  return (
    <>
      <PageHeader title={id} parent="Queues" badge={data && <QueueBadges queue={data} />}>
        {data && (
          <>
            <CopyCli command={command} />
            <DeleteButton
              kind="queue"
              name={id}
              effect="The queue forgets which jobs are done. Their records stay in the topics."
            />
            <QueueControls queue={data} />
          </>
        )}
      </PageHeader>
      {data && <Tabs base={url`#/queues/${id}`} tabs={tabsOf(data)} current={tab} />}
      <Loaded resource={resource}>{viewOf}</Loaded>
    </>
  );
}

function tabsOf(queue: Queue) {
  return {
    "": "Status",
    jobs: <TabCount label="Waiting" value={waitingOf(queue)} />,
    running: <TabCount label="Running" value={queue.locked} />,
    delayed: <TabCount label="Delayed" value={queue.delayed} />,
    finished: "Finished",
    "dead-letters": <TabCount label="Dead letters" value={queue.deadLetters} tone="bad" />,
    job: "Find a job",
    settings: "Settings",
  };
}

function QueueDeadLetters({ queue }: { queue: Queue }) {
  const { groupId, deadLetterTopic, topics, deadLetters } = queue;
  if (deadLetterTopic !== null)
    return <DeadLetters owner={{ kind: "queue", groupId, deadLetterTopic, topics }} total={deadLetters} />;
  return (
    <Card>
      <Empty title="This queue has no dead-letter topic">
        Name one in its <a href={url`#/queues/${groupId}/settings`}>settings</a> to keep the jobs that fail.
      </Empty>
    </Card>
  );
}
