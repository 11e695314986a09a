// Tells a broker that is about to delete records which of them this node has yet to read for a persistent session.
// Such a session would end, and lose its later messages too.

import { type CatalogEntry, type UnreadQuery, unreadOffsetService } from "@varve/api";
import type { Gateway } from "@varve/gateway";
import { ClusterError, decodeJson, encodeUtf8 } from "@varve/model";
import type { OfflineQueues } from "../store/offline-queues.ts";
import { visitSessions } from "../store/reader-rounds.ts";
import type { SessionStore } from "../store/session-store.ts";
import type { Checkpointed, Checkpoints } from "./checkpoints.ts";

/** How long a query waits for the other MQTT nodes. It is well below the broker's timeout for the query. */
const servingTimeoutMs = 500;

export interface QueriedSessions {
  readonly gateway: Gateway;
  readonly store: SessionStore;
  readonly offline: OfflineQueues;
  readonly checkpoints: Checkpoints;
}

/** Serves `unreadOffsetService` until `signal` aborts. */
export function serveRetentionQueries(sessions: QueriedSessions, signal: AbortSignal): void {
  const service = sessions.gateway.links.serve(unreadOffsetService, async (_from, request, within) => {
    const offset = await firstUnread(sessions, parseQuery(request), within);
    return encodeUtf8(String(offset));
  });
  signal.addEventListener("abort", () => service[Symbol.dispose]());
}

async function firstUnread(
  { gateway, store, offline, checkpoints }: QueriedSessions,
  { topic, partition, wanted }: UnreadQuery,
  signal: AbortSignal,
): Promise<number> {
  const { nodeId, ports } = gateway;
  const { topicId, partitionCount = 0 } = gateway.topicOf(topic) ?? {};
  // This node cannot yet tell what its sessions need.
  if (topicId === undefined || partition >= partitionCount || !store.mirror.isCurrent) return 0;
  const serving = await store.promptServingNodes(servingTimeoutMs);
  let first = wanted;
  const running = new Set<string>();
  const noteRunning = (session: Checkpointed) => {
    running.add(session.key);
    const offsets = session.heldCursor()?.find((each) => each.topicId === topicId)?.offsets;
    if (offsets !== undefined) first = Math.min(first, offsets[partition] ?? 0);
  };
  await visitSessions(ports.clock, checkpoints.sessions, noteRunning, signal);
  const servingText = serving.join();
  // An entry with an owner is covered here while this node opens or closes it, and while its owner serves no MQTT.
  const noteStored = (entry: CatalogEntry) => {
    const owner = entry.owner?.nodeId;
    if (owner === nodeId ? running.has(entry.key) : owner !== undefined && serving.includes(owner)) return;
    const offsets = offline.unreadOf(entry, servingText)?.get(topic);
    if (offsets !== undefined) first = Math.min(first, offsets[partition] ?? 0);
  };
  await visitSessions(ports.clock, store.mirror.entries(), noteStored, signal);
  const offsets = Array.from({ length: partitionCount }, (_, at) => (at === partition ? wanted : 0));
  // A scan is slowest while sessions await a round of upkeep, so a query that has timed out asks for one too.
  if (first < wanted || signal.aborted) checkpoints.prepareFor([{ topicId, offsets }]);
  signal.throwIfAborted();
  return first;
}

function parseQuery(request: Uint8Array): UnreadQuery {
  try {
    const { topic, partition, wanted } = decodeJson<UnreadQuery>(request);
    const areOffsets = [partition, wanted].every((value) => Number.isSafeInteger(value) && value >= 0);
    if (typeof topic === "string" && areOffsets) return { topic, partition, wanted };
  } catch {
    // Reported below, like any other malformed request.
  }
  throw new ClusterError("INVALID_REQUEST", `malformed request for ${unreadOffsetService}`);
}
