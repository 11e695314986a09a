// The claim on a topic whose creating queue was deleted. It orders the topic's deletion against queues that begin
// to use it. This is a stored format: docs/formats/named-queues.md.

import { decodeJson, encodeJson, type TopicId } from "@varve/model";
import type { CatalogApi, CatalogEntry, CatalogTable } from "./catalog.ts";

/**
 * The catalog table that decides, by topic id, whether a topic is deleted with the last gateway queue that uses
 * it.
 */
export const topicClaimsTable: CatalogTable = {
  name: "topic-claims",
  shardBy: "table",
  entriesMax: 250_000,
  bytesMax: 67_108_864,
};

export interface TopicClaim {
  /**
   * What becomes of the topic. With "shared", the last gateway queue to leave deletes it. With "kept", no gateway
   * does. "deleting" is final.
   */
  readonly state: "shared" | "kept" | "deleting";
  /** The names of the gateways' catalog tables of queues whose own queue on this topic is being deleted. */
  readonly left: readonly string[];
}

export function encodeTopicClaim({ state, left }: TopicClaim): Uint8Array {
  return encodeJson({ state, left });
}

export function decodeTopicClaim({ value }: CatalogEntry): TopicClaim {
  return decodeJson<TopicClaim>(value);
}

/**
 * Notes that a new queue uses a topic, in the catalog entry (claim) that decides whether gateways delete the topic
 * with its last queue. Call it once the queue's share group or registry entry is stored. A deletion that has not
 * seen that queue then starts over, unless the result is "deleting".
 * @returns undefined if the topic has no claim.
 */
export async function joinTopic(
  catalog: CatalogApi,
  topicId: TopicId,
  signal: AbortSignal,
): Promise<TopicClaim["state"] | undefined> {
  for (let entry = await catalog.get(topicClaimsTable, topicId, signal); entry !== undefined;) {
    const { state } = decodeTopicClaim(entry);
    if (state !== "shared") return state;
    const value = encodeTopicClaim({ state, left: [] });
    const change = { kind: "put", key: topicId, value, ifVersion: entry.version } as const;
    const result = await catalog.write(topicClaimsTable, [change], signal);
    if (result.kind === "written") return state;
    entry = result.current;
    // Another queue has joined meanwhile, with the same effect.
    const current = entry && decodeTopicClaim(entry);
    if (current?.left.length === 0) return current.state;
  }
  return undefined;
}
