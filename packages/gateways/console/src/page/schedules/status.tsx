// The parts of a schedule that its row and its screen share.

import type { ScheduleRow } from "@varve/rest-api";
import { exactDuration } from "../text/format.ts";
import { Badge } from "../ui/page.tsx";
import { RelativeTime, Time } from "../ui/time.tsx";

const tones = { active: "good", paused: "info", blocked: "bad", finished: "plain" } as const;

export function StateBadge({ schedule: { state, problem } }: { schedule: ScheduleRow }) {
  return (
    <span title={problem ?? undefined}>
      <Badge tone={tones[state]}>{state}</Badge>
    </span>
  );
}

export function Timing({ schedule: { cron, timeZone, everyMs } }: { schedule: ScheduleRow }) {
  if (cron === undefined) return <span class="nowrap">every {exactDuration(everyMs ?? 0)}</span>;
  return (
    <span>
      <code class="nowrap">{cron}</code> <span class="muted">{timeZone}</span>
    </span>
  );
}

export function TickTime({ ms }: { ms: number | null | undefined }) {
  return ms == null ? <span class="muted">–</span> : <RelativeTime ms={ms} />;
}

/** A tick's time in its schedule's zone. An interval has none, and shows it in the chosen zone. */
export function TimeIn({ ms, zone }: { ms: number; zone: string | undefined }) {
  if (zone === undefined) return <Time ms={ms} hasZone />;
  // This locale writes dates as ISO 8601 does.
  return <time class="nowrap">{`${new Date(ms).toLocaleString("sv", { timeZone: zone })} ${zone}`}</time>;
}
