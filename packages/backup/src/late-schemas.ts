// Adds to a backup the schemas that were registered while its end offsets were being chosen. The end of the catalog
// topic, which stores schemas, is read first, so a backed-up record could otherwise name a schema that the backup
// lacks.

import type { LogExtent } from "@varve/api";
import { catalogTopicName, decodeUtf8, type Offset, type PartitionId } from "@varve/model";
import { lastOffsetOf, readRecords } from "@varve/record";
import { release } from "@varve/runtime";
import { batchPositions } from "./chunk.ts";
import type { ClusterView, MeasuredTopic } from "./cluster-view.ts";
import { isInternalTopic } from "./topic-kinds.ts";

/**
 * The tables of the cluster's key-value store that hold schemas. A backup may include rows of these
 * tables, and of no others, that were written while it chose its end offsets, since backed-up records
 * may need those schemas.
 */
const schemaTables = ["schemas", "pulsar-schemas"];
const entryType = 0;
const readBytes = 1_048_576;

/**
 * Moves a backup's end offsets in the catalog topic (which stores the schemas) forward, to include
 * schemas registered while the offsets were being chosen. Backed-up records may need them.
 * @returns undefined if that would also include catalog records other than schemas, or if the catalog
 * was created meanwhile.
 * @throws {ClusterError} with a retriable code if a catalog partition's leader has changed.
 */
export async function withLateSchemas(
  view: ClusterView,
  cut: readonly MeasuredTopic[],
): Promise<readonly MeasuredTopic[] | undefined> {
  const current = (await view.topics()).filter((topic) => topic.name === catalogTopicName && isInternalTopic(topic));
  const [latest] = await view.measure(current);
  if (latest === undefined) return cut;
  const catalog = cut.find(({ topicId }) => topicId === latest.topicId);
  if (catalog === undefined) return undefined;
  const extents: LogExtent[] = [];
  for (const [partition, extent] of catalog.extents.entries()) {
    const id = { topicId: catalog.topicId, partition };
    const endOffset = await endOfSchemas(view, id, extent, latest.extents[partition]!.endOffset);
    if (endOffset === undefined) return undefined;
    extents.push({ ...extent, endOffset });
  }
  return cut.map((topic) => (topic === catalog ? { ...catalog, extents } : topic));
}

/**
 * Reads a partition of the internal catalog topic from `endOffset` to `belowOffset`, and returns the
 * offset after the last schema there. Undefined if other data precedes that schema, since only schemas
 * may be newer than the rest of a backup.
 */
async function endOfSchemas(
  view: ClusterView,
  id: PartitionId,
  { endOffset, leaderEpoch }: LogExtent,
  belowOffset: Offset,
): Promise<Offset | undefined> {
  let end: Offset | undefined = endOffset;
  let hasOtherEntries = false;
  for (let fromOffset = endOffset; fromOffset < belowOffset;) {
    const query = { id, leaderEpoch, fromOffset, belowOffset, bytesMax: readBytes };
    const bytes = await view.onLeader(id, "reading the catalog", (api, signal) => api.readBatches(query, signal));
    if (bytes.length === 0) return undefined;
    for (const at of batchPositions(bytes)) {
      fromOffset = (lastOffsetOf(bytes, at) + 1) as Offset;
      const tables = [...readRecords(bytes, at, view.ports.compression)].flatMap(({ key }) => tableOf(key) ?? []);
      hasOtherEntries ||= tables.some((table) => !schemaTables.includes(table));
      if (tables.some((table) => schemaTables.includes(table))) end = hasOtherEntries ? undefined : fromOffset;
    }
    release(bytes);
  }
  return end;
}

/**
 * The internal catalog topic stores rows of several tables, such as "schemas". This returns the table
 * that a record's key names, or undefined if the record is not a row. See docs/formats/catalog.md.
 */
function tableOf(key: Uint8Array | null): string | undefined {
  if (key === null) return undefined;
  const fields = new DataView(key.buffer, key.byteOffset, key.length);
  return fields.getInt16(0) === entryType ? decodeUtf8(key.subarray(4, 4 + fields.getInt16(2))) : undefined;
}
