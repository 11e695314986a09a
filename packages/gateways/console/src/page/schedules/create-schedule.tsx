// The dialog that creates a schedule. It shows the next ticks while the user types.

import { useEffect, useState } from "preact/hooks";
import { ApiError, request } from "../api/request.ts";
import { type Query, url, withQuery } from "../api/url.ts";
import { useResource } from "../api/use-resource.ts";
import { useJobName } from "../queues/job-name.tsx";
import { navigate } from "../shell/router.ts";
import { headersOf } from "../text/form-values.ts";
import { optionalNumber, Segmented, TextField, useFields } from "../ui/controls.tsx";
import { FormDialog } from "../ui/dialog.tsx";
import { Prose } from "../ui/prose.tsx";
import { Notice } from "../ui/states.tsx";
import { TimeIn } from "./status.tsx";

const typingMs = 400;

export function CreateSchedule() {
  const [kind, setKind] = useState<"Cron" | "Interval">("Cron");
  const [fields, bind] = useFields({
    name: "",
    topic: "",
    cron: "0 9 * * MON-FRI",
    timeZone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    seconds: "60",
    key: "",
    value: "",
    headers: "",
  });
  const { cron, seconds, key, value } = fields;
  const [name, topic, timeZone] = [fields.name.trim(), fields.topic.trim(), fields.timeZone.trim()];
  const jobName = useJobName(topic);
  const headers = fields.headers + jobName.header;
  const everyMs = Math.round((optionalNumber(seconds) ?? 0) * 1_000);
  const times = kind === "Cron" ? { cron, timeZone: timeZone || "UTC" } : { everyMs };
  const onSubmit = async () => {
    const path = url`/schedules/${name}`;
    // The request would replace a schedule of this name.
    const existing = await request<object>("GET", path).catch((error: unknown) => {
      if (!(error instanceof ApiError && error.problem.status === 404)) throw error;
    });
    if (existing !== undefined) throw new Error(`schedule ${name} already exists`);
    await request("PUT", path, { ...times, topic, record: { key: key || null, value, headers: headersOf(headers) } });
    navigate(`#${path}`);
  };
  const command = () => ({
    path: "schedule upsert",
    args: [name],
    flags: {
      ...(kind === "Cron" ? { cron, "time-zone": timeZone } : { every: `${everyMs}ms` }),
      ...{ topic, key, value, header: headersOf(headers).map((pair) => pair.join("=")) },
    },
  });
  return (
    <FormDialog title="Create schedule" submitLabel="Create" isDisabled={jobName.isLoading} {...{ command, onSubmit }}>
      <div class="fields">
        <TextField label="Name" required {...bind("name")} />
        <TextField label="Topic" required {...bind("topic")} />
      </div>
      <div class="row">
        <Segmented label="Timing" options={["Cron", "Interval"]} value={kind} onChange={setKind} />
      </div>
      {kind === "Cron" ? (
        <div class="fields">
          <TextField label="Expression" required hint="Minute, hour, day, month, weekday." {...bind("cron")} />
          <TextField label="Time zone" placeholder="UTC" hint="Such as Europe/Berlin." {...bind("timeZone")} />
        </div>
      ) : (
        <TextField label="Seconds between ticks" type="number" required {...bind("seconds")} />
      )}
      <NextTicks times={times} />
      {jobName.field}
      <TextField label="Key" placeholder="None" {...bind("key")} />
      <TextField label="Value" rows={2} {...bind("value")} />
      <TextField label="Headers" rows={1} hint="One name=value per line." {...bind("headers")} />
    </FormDialog>
  );
}

function NextTicks({ times }: { times: Query & { timeZone?: string } }) {
  const [asked, setAsked] = useState(times);
  useEffect(() => {
    const timer = setTimeout(() => setAsked(times), typingMs);
    return () => clearTimeout(timer);
  }, [JSON.stringify(times)]);
  const { data, problem } = useResource<{ ticksMs: readonly number[] }>(
    withQuery("/schedule-ticks", { ...asked, count: 2 }),
  );
  const [firstMs, secondMs] = data?.ticksMs ?? [];
  return (
    <Notice tone={problem === undefined ? "info" : "warn"}>
      {problem !== undefined && <Prose text={problem.detail} />}
      {problem === undefined && firstMs === undefined && "…"}
      {firstMs !== undefined && (
        <>
          First tick <TimeIn ms={firstMs} zone={asked.timeZone} />
        </>
      )}
      {secondMs !== undefined && (
        <>
          , then <TimeIn ms={secondMs} zone={asked.timeZone} />
        </>
      )}
    </Notice>
  );
}
