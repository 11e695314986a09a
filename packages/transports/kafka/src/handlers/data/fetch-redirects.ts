// Keeps a consumer from bouncing between the leader and a follower that does not serve it. A redirect
// carries no records (KIP-392), so a client that cannot reach the follower would otherwise starve.

import type { FetchEntry, FetchResult } from "@varve/api";
import { getOrInsert, type Offset, partitionKey } from "@varve/model";
import type { ConnectionAddresses, RequestContext } from "../../handler.ts";
import { failedRedirectMsMax, leaderOnlyMs } from "../../limits.ts";

type Redirect =
  | { readonly kind: "sent"; readonly from: Offset; readonly leaderEpoch: number | undefined; readonly untilMs: number }
  | { readonly kind: "failed"; readonly untilMs: number };

/** Each connection's recent redirects to a follower, by partition key. */
const redirectsByConnection = new WeakMap<ConnectionAddresses, Map<string, Redirect>>();

/**
 * Runs a fetch, and tracks its redirects to followers (KIP-392). If the client comes back from one without
 * progress, the leader serves that partition itself for a while.
 */
export async function readWithRedirects(
  { connection, clock }: RequestContext,
  entries: readonly FetchEntry[],
  read: (entries: readonly FetchEntry[]) => Promise<readonly FetchResult[]>,
): Promise<readonly FetchResult[]> {
  const redirects = getOrInsert(redirectsByConnection, connection, () => new Map<string, Redirect>());
  const nowMs = clock.monotonicMs();
  for (const [key, { untilMs }] of redirects) if (untilMs <= nowMs) redirects.delete(key);
  const restrict = (entry: FetchEntry): FetchEntry => {
    const key = partitionKey(entry.id);
    const last = redirects.get(key);
    if (last === undefined) return entry;
    if (last.kind === "sent") {
      if (last.from !== entry.from || last.leaderEpoch !== entry.leaderEpoch) return entry;
      redirects.set(key, { kind: "failed", untilMs: nowMs + leaderOnlyMs });
    }
    return { ...entry, isLeaderOnly: true };
  };
  const results = await read(redirects.size === 0 ? entries : entries.map(restrict));
  const untilMs = clock.monotonicMs() + failedRedirectMsMax;
  for (const [at, result] of results.entries()) {
    if (result.kind === "failed" || result.preferredReplica === undefined) continue;
    const { id, from, leaderEpoch } = entries[at]!;
    redirects.set(partitionKey(id), { kind: "sent", from, leaderEpoch, untilMs });
  }
  return results;
}
