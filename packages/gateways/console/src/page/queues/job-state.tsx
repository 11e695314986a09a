// A job's state as a badge.

import { Badge, type Tone } from "../ui/page.tsx";

const states: Readonly<Record<string, readonly [label: string, tone: Tone]>> = {
  ready: ["Waiting", "plain"],
  blocked: ["Waiting for other jobs", "plain"],
  locked: ["Running", "info"],
  delayed: ["Delayed", "plain"],
  dead: ["Being dead-lettered", "bad"],
  "dead-lettered": ["Dead letter", "bad"],
  deadLettered: ["Dead-lettered", "bad"],
  accepted: ["Accepted", "good"],
  dropped: ["Failed and dropped", "bad"],
  cancelled: ["Cancelled", "plain"],
  purged: ["Purged", "plain"],
  expired: ["Expired", "warn"],
  deduplicated: ["Skipped as a duplicate", "plain"],
  filtered: ["Filtered out", "plain"],
  removed: ["Removed unfinished", "warn"],
};

export function JobState({ state }: { state: string }) {
  const [label, tone] = states[state] ?? [state, "plain"];
  return <Badge tone={tone}>{label}</Badge>;
}
