// Adds each group's lag and topics to a list of groups.

import type { GroupSummary } from "@varve/client";
import type { Caller } from "../access/caller.ts";
import { array, integer, nullable, object, type Schema, text } from "../schemas.ts";
import { measureEach } from "./listing.ts";

export interface GroupRow extends GroupSummary {
  readonly lag: number | null;
  readonly topics: readonly string[];
}

export const groupState: Schema = text(undefined, { enum: ["empty", "reconciling", "stable"] });
export const groupRow: Schema = object({
  groupId: text(),
  state: groupState,
  memberCount: integer(),
  lag: nullable(integer("Over the topics that the caller may see. Null if it could not be measured.")),
  topics: array(text()),
});

export async function withLag(caller: Caller, groups: readonly GroupSummary[]): Promise<readonly GroupRow[]> {
  const { admin } = await caller.client();
  // Describing the cluster lists all groups. Asking for the others would fill the audit log on each poll.
  const allowed = groups.filter(({ groupId }) => caller.permissions.allows("describe", { type: "group", name: groupId }));
  const lags = await measureEach(allowed, caller.signal, async ({ groupId }, signal) => {
    const { lag, partitions } = await admin.groups.lag(groupId, { signal, findHeld: false });
    return { lag, topics: [...new Set(partitions.map(({ topic }) => topic))] };
  });
  return groups.map((group) => ({ ...group, lag: null, topics: [], ...lags.get(group) }));
}
