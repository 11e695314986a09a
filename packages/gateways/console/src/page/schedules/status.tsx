// The parts of a schedule that its row and its screen share.

import type { ScheduleRow } from "@varve/rest-api";
import { duration } from "../text/format.ts";
import { Badge } from "../ui/page.tsx";
import { RelativeTime } from "../ui/time.tsx";

const tones = { active: "good", paused: "info", blocked: "bad", finished: "plain" } as const;

export function StateBadge({ schedule: { state, problem } }: { schedule: ScheduleRow }) {
  return (
    <span title={problem ?? undefined}>
      <Badge tone={tones[state]}>{state}</Badge>
    </span>
  );
}

export function Timing({ schedule: { cron, timeZone, everyMs } }: { schedule: ScheduleRow }) {
  if (cron === undefined) return <span class="nowrap">every {duration(everyMs)}</span>;
  return (
    <span>
      <code class="nowrap">{cron}</code> <span class="muted">{timeZone}</span>
    </span>
  );
}

export function TickTime({ ms }: { ms: number | null | undefined }) {
  return ms == null ? <span class="muted">–</span> : <RelativeTime ms={ms} />;
}
