// Pauses and resumes a queue, and sets its rate limit.

import type { Queue } from "@varve/rest-api";
import { request } from "../api/request.ts";
import { url } from "../api/url.ts";
import { Permitted } from "../shell/permitted.tsx";
import { count, duration, exactDuration, parseDuration } from "../text/format.ts";
import { ActionButton } from "../ui/action-button.tsx";
import { TextField, useFields } from "../ui/controls.tsx";
import { DialogButton, FormDialog } from "../ui/dialog.tsx";
import { Badge } from "../ui/page.tsx";
import { showToast } from "../ui/toast.tsx";

export function QueueBadges({ queue: { isPaused, rateLimit } }: { queue: Queue }) {
  return (
    <>
      {isPaused && <Badge tone="warn">Paused</Badge>}
      {rateLimit && (
        <Badge tone="info">
          At most {count(rateLimit.jobs)} per {duration(rateLimit.intervalMs)}
        </Badge>
      )}
    </>
  );
}

export function QueueControls({ queue }: { queue: Queue }) {
  const { groupId, isPaused } = queue;
  const toggle = async () => {
    await request("POST", url`/queues/${groupId}/${isPaused ? "resume" : "pause"}`);
    showToast(isPaused ? `Resumed ${groupId}` : `Paused ${groupId}. Running jobs finish, and new ones wait.`);
  };
  return (
    <>
      <Permitted needs={[["alter-configs", "group", groupId]]}>
        <DialogButton label="Rate limit">
          <RateLimit queue={queue} />
        </DialogButton>
      </Permitted>
      <Permitted needs={[["alter-configs", "group", groupId]]}>
        <ActionButton label={isPaused ? "Resume" : "Pause"} class={isPaused ? "primary" : ""} action={toggle} />
      </Permitted>
    </>
  );
}

const jobsKey = "share.rate.limit.jobs";
const intervalKey = "share.rate.limit.interval.ms";

function RateLimit({ queue: { groupId, rateLimit } }: { queue: Queue }) {
  const [{ jobs, interval }, bind] = useFields({
    jobs: String(rateLimit?.jobs ?? ""),
    interval: exactDuration(rateLimit?.intervalMs ?? 1_000),
  });
  const settings = () => ({
    [jobsKey]: jobs === "" ? null : jobs,
    [intervalKey]: jobs === "" ? null : parseDuration("the interval", interval),
  });
  const save = async () => {
    await request("PATCH", url`/queues/${groupId}/settings`, settings());
    showToast(jobs === "" ? "Removed the rate limit" : "Saved the rate limit");
  };
  const flags = () =>
    jobs === "" ? { unset: [jobsKey, intervalKey] } : { set: Object.entries(settings()).map((pair) => pair.join("=")) };
  return (
    <FormDialog
      title={`Rate limit of ${groupId}`}
      submitLabel="Save"
      command={() => ({ path: "queue config", args: [groupId], flags: flags() })}
      onSubmit={save}
    >
      <p>Limits the deliveries to all workers together, retries included.</p>
      <div class="fields">
        <TextField label="Jobs" type="number" hint="Leave it empty for no limit." {...bind("jobs")} />
        <TextField label="Per" required hint="Such as 1s, 10m or 1h." {...bind("interval")} />
      </div>
    </FormDialog>
  );
}
