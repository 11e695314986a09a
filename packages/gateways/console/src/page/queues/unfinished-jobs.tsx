// A queue's waiting, running or delayed jobs.

import type { Queue } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { ProduceButton } from "../messages/produce.tsx";
import { Permitted } from "../shell/permitted.tsx";
import { plural } from "../text/format.ts";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { showToast } from "../ui/toast.tsx";
import { JobList } from "./job-list.tsx";
import { changeNeeds } from "./job-owner.ts";
import { waitingOf } from "./queue-list.tsx";

export interface JobView {
  /** The URL path segment of this view's tab. */
  readonly path: string;
  readonly noun: string;
  readonly about: string;
  readonly states: readonly string[];
  /** Describes to the user which jobs a purge of this view drops. */
  readonly purged: string;
  total(queue: Queue): number | null;
}

export const jobViews: readonly JobView[] = [
  {
    path: "jobs",
    noun: "waiting job",
    about: "Due, and not with a worker.",
    states: ["ready", "blocked", "dead"],
    purged: "ready",
    total: waitingOf,
  },
  {
    path: "running",
    noun: "running job",
    about: "Locked by a worker, which runs them or is about to.",
    states: ["locked"],
    purged: "locked",
    total: ({ locked }) => locked,
  },
  {
    path: "delayed",
    noun: "delayed job",
    about: "Sent with a delay, or waiting for a retry.",
    states: ["delayed"],
    purged: "delayed",
    total: ({ delayed }) => delayed,
  },
];

interface ViewProps {
  readonly queue: Queue;
  readonly view: JobView;
}

export function UnfinishedJobs({ queue, view }: ViewProps) {
  const { groupId, topics } = queue;
  const owner = { ...queue, kind: "queue" } as const;
  return (
    <JobList
      owner={owner}
      path={url`/queues/${groupId}/jobs?` + view.states.map((state) => `state=${state}`).join("&")}
      noun={view.noun}
      total={view.total(queue)}
      about={view.about}
      whyUnlisted={view.path === "jobs" ? "The count includes records in or behind an open transaction." : undefined}
      actions={(isEmpty) => (
        <>
          {topics.length === 1 && <ProduceButton label="Add job" topic={topics[0]!} isJob />}
          <Permitted needs={changeNeeds(owner, topics)}>
            <DialogButton label="Purge" isDisabled={isEmpty}>
              <Purge queue={queue} view={view} />
            </DialogButton>
          </Permitted>
        </>
      )}
    />
  );
}

function Purge({ queue, view }: ViewProps) {
  const { groupId } = queue;
  const total = view.total(queue);
  const purge = async () => {
    const { partitions } = await request<{ partitions: readonly { purged?: number }[] }>(
      "POST",
      url`/queues/${groupId}/purge`,
      { states: [view.purged] },
    );
    showToast(
      `Purged ${plural(
        partitions.reduce((sum, { purged = 0 }) => sum + purged, 0),
        view.noun,
      )}`,
    );
  };
  return (
    <FormDialog
      title={`Purge the ${view.noun}s of ${groupId}?`}
      submitLabel={`Purge ${view.noun}s`}
      isDestructive
      confirmation={{ noun: "queue's name", text: groupId }}
      command={() => ({ path: "queue purge", args: [groupId], flags: { state: view.purged, yes: true } })}
      onSubmit={purge}
    >
      <p>
        This drops every {view.noun}
        {total !== null && `, now ${plural(total, "job")}`}, without a dead letter. Jobs in other states stay, as do the
        records in the topics.
      </p>
    </FormDialog>
  );
}
