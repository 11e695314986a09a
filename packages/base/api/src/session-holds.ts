// The catalog table in which MQTT nodes keep retention behind the absent sessions that wait for a reader.
// This is a stored format: docs/formats/mqtt-sessions.md.

import { decodeJson, encodeJson, type NodeId } from "@varve/model";
import type { CatalogApi, CatalogEntry, CatalogTable } from "./catalog.ts";

export const sessionHoldTable: CatalogTable = {
  name: "mqtt.retention-holds",
  shardBy: "table",
  entriesMax: 100_000,
  bytesMax: 67_108_864,
};

/** The first offset to keep in each partition, by topic name. A partition beyond the list keeps everything. */
export type HeldOffsets = ReadonlyMap<string, readonly number[]>;

export interface SessionHold {
  readonly nodeId: NodeId;
  /**
   * The nodes over which the absent MQTT sessions were spread, ascending. The offsets that this entry keeps from
   * retention are those that the sessions of `nodeId` need.
   */
  readonly nodes: readonly NodeId[];
  readonly offsets: HeldOffsets;
}

export interface StoredSessionHold extends SessionHold {
  readonly entry: CatalogEntry;
}

export function encodeSessionHold({ nodeId, nodes, offsets }: SessionHold): Pick<CatalogEntry, "key" | "value"> {
  return { key: `${nodeId}/${nodes.join(",")}`, value: encodeJson([...offsets]) };
}

/**
 * Reads from the catalog which offsets each node keeps from retention for absent MQTT sessions.
 * @throws as `CatalogApi.list`
 */
export async function listSessionHolds(catalog: CatalogApi, signal: AbortSignal): Promise<StoredSessionHold[]> {
  const holds: StoredSessionHold[] = [];
  for (;;) {
    const { entries, more } = await catalog.list(sessionHoldTable, { after: holds.at(-1)?.entry.key }, signal);
    for (const entry of entries) {
      const [nodeId, ...nodes] = entry.key.split(/[/,]/).map(Number) as NodeId[];
      const offsets: HeldOffsets = new Map(decodeJson(entry.value));
      holds.push({ nodeId: nodeId!, nodes, offsets, entry });
    }
    if (!more) return holds;
  }
}
