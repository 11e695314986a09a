// Describes what the members of a group or the workers of a queue are stuck on.

import type { ClientWait } from "@varve/client";
import { placeOfWait } from "@varve/client/tooling";
import { commandAdvice } from "@varve/model";
import { age } from "../../terminal/age.ts";

const shownMax = 10;

export function waitNotes(waits: readonly ClientWait[] = []): string[] {
  const notes = waits.slice(0, shownMax).flatMap((wait) => {
    const { name, topic, partition, offset, waitedMs, lastError, canSkip } = wait;
    const place = topic === undefined ? "" : ` at ${placeOfWait(wait)}`;
    const note = `waiting${place} for ${age(waitedMs)}: ${lastError || "the error needs the right to read the topic"}`;
    const flags = ["--topic", `${topic}`, "--partition", `${partition}`, "--offset", `${offset}`];
    const advice = `only if the record itself is at fault, drop it with ${commandAdvice("group skip", name, ...flags)}`;
    return canSkip ? [note, advice] : note;
  });
  return waits.length > shownMax ? [...notes, `${waits.length - shownMax} more waits; see --format json`] : notes;
}
