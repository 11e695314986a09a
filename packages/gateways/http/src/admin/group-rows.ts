// Adds each group's lag and topics to a list of groups.

import type { GroupSummary } from "@varve/client";
import type { GroupRow } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { measureEach } from "./listing.ts";

export async function withLag(caller: Caller, groups: readonly GroupSummary[]): Promise<readonly GroupRow[]> {
  const { admin } = await caller.client();
  // Describing the cluster lists all groups. Asking for the others would fill the audit log on each poll.
  const allowed = groups.filter(({ groupId }) =>
    caller.permissions.allows("describe", { type: "group", name: groupId }),
  );
  const lags = await measureEach(allowed, caller.signal, async ({ groupId }, signal) => {
    const { lag, partitions } = await admin.groups.lag(groupId, { signal, findHeld: false });
    return { lag, topics: [...new Set(partitions.map(({ topic }) => topic))] };
  });
  return groups.map((group) => ({ ...group, lag: null, topics: [], ...lags.get(group) }));
}
