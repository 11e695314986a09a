// Detects histories that pass only because too little happened in them.

import type { HistoryEvent, Operation } from "../history.ts";

/** Minimum acked records per history. */
export const acknowledgedMin = 1_000;
const needed: readonly Operation["f"][] = ["create-topic", "assign", "send", "poll", "list-offsets"];

/** Returns the reasons; empty if the history is conclusive. */
export function whyInconclusive(events: readonly HistoryEvent[]): readonly string[] {
  const done = events.filter(({ type, process }) => type === "ok" && process !== "nemesis");
  const missing = needed.filter((f) => !done.some((event) => event.f === f)).map((f) => `no ${f} has succeeded`);
  const acknowledged = events.reduce((sum, event) => sum + acknowledgedBy(event), 0);
  const few =
    acknowledged < acknowledgedMin ? [`${acknowledged} records were acknowledged, ${acknowledgedMin} are needed`] : [];
  const lastFault = events.findLastIndex(({ f }) => f === "fault");
  const isSeen = done.some(
    (event) => event.f === "poll" && event.index > lastFault && event.value.some(({ reads }) => reads.length > 0),
  );
  return [...missing, ...few, ...(isSeen ? [] : ["nothing was read after the last fault"])];
}

/** The number of records acked in this event. */
export function acknowledgedBy(event: HistoryEvent): number {
  if (event.f !== "send" || event.type === "invoke") return 0;
  return event.value.filter(({ outcome }) => outcome === "ok").length;
}
