// What the catalog's tables cost in memory, and which of their writes the memory budget may reject.

import type { CatalogUpdate } from "@varve/api";
import type { Failure } from "@varve/model";
import type { MemoryGate, MemoryUse } from "@varve/runtime";
import { parsedJsonBytes } from "./parsed-json-size.ts";
import type { TableState } from "./table-state.ts";

interface TableProfile {
  /**
   * Matches the keys of the entities that clients create, such as queues. A table's other keys, such as leases and
   * tombstones, serve existing work and deletions, so the memory budget never rejects them.
   */
  readonly entityKeys?: RegExp;
  /**
   * Set if the table's entries come and go with the messages of existing queues, so that they count as growth and
   * not as new entities.
   */
  readonly followsTraffic?: true;
  /** The heap that the table's background service on the catalog leader needs for each entry. */
  readonly serviceBytes?: number;
  /** What a watcher keeps of each value. By default it keeps the parsed value. */
  readonly copiedValues?: "bytes" | "none";
}

const anyKey = { entityKeys: /^/ };
const named = { entityKeys: /^entry\0/ };
const traffic = { ...anyKey, followsTraffic: true } as const;

/**
 * How each catalog table uses memory, by name. The list is kept here, since a catalog partition's leader need not
 * have loaded the gateway that declares a table.
 */
const profiles = new Map<string, TableProfile>([
  ["amqp-declarations", { entityKeys: /^(exchange|queue|binding|vhost|policy)\0/ }],
  ["mqtt-retained-messages", { entityKeys: /^[^\0]/, copiedValues: "none" }],
  // Every connection has an entry, so the gateway itself decides which sessions are new state.
  ["mqtt.sessions", { copiedValues: "bytes" }],
  ["pubsub.schemas", anyKey],
  ["pubsub.snapshots", named],
  ["pubsub.subscriptions", named],
  ["pubsub.topics", named],
  ["pulsar-namespaces", anyKey],
  ["pulsar-schemas", anyKey],
  ["pulsar-subscriptions", named],
  ["schedules", { entityKeys: /^schedule .*spec$/s, serviceBytes: 1_800 }],
  ["schemas", { entityKeys: /^(body|i\/version|i\/settings)\// }],
  ["sns.outbox", traffic],
  ["sns.subscriptions", anyKey],
  ["sns.topics", named],
  ["sqs.deduplication-ids", traffic],
  ["sqs.queues", named],
  ["temporary-queues", { entityKeys: /^queue\0/ }],
]);

/** The estimated heap of one catalog entry: the object, its typed array and its places in the indexes. */
const entryHeapBytes = 380;
/** The estimated heap of an entity's name and amount in `EntityAmounts`. */
const countedEntityBytes = 80;
const copiedEntryHeapBytes = { bytes: 1_400, none: 320, parsed: 400 };
/**
 * The bytes by which a catalog entry may grow in one write even if memory is short, so that it can always be
 * marked as paused or deleted.
 */
const statusBytesMax = 256;

export function tableMemory(name: string, { size, bytes, valueBytes, entityCount }: TableState): Required<MemoryUse> {
  const perEntry = entryHeapBytes + (profiles.get(name)?.serviceBytes ?? 0);
  return {
    heapBytes: size * perEntry + entityCount * countedEntityBytes + bytes - valueBytes,
    bufferBytes: valueBytes,
  };
}

/** Estimates the memory of one catalog entry in the local copy of a table that a watching broker keeps. */
export function copiedEntryMemory(table: string, key: string, value: Uint8Array): Required<MemoryUse> {
  const values = profiles.get(table)?.copiedValues ?? "parsed";
  return {
    heapBytes: copiedEntryHeapBytes[values] + key.length + (values === "parsed" ? parsedJsonBytes(value) : 0),
    bufferBytes: values === "bytes" ? value.length : 0,
  };
}

/**
 * Returns the error with which the node's memory budget rejects these updates, or undefined if it allows them. The
 * budget is asked only if the updates, taken together, add entities to the table or enlarge them.
 */
export function memoryRejection(
  gate: MemoryGate,
  name: string,
  stored: TableState,
  updates: readonly CatalogUpdate[],
): Failure | undefined {
  const { entityKeys, followsTraffic = false } = profiles.get(name) ?? {};
  let addedCount = 0;
  let addedBytes = 0;
  for (const { key, entry } of updates) {
    if (!entityKeys?.test(key)) continue;
    const before = stored.get(key);
    addedCount += (entry ? 1 : 0) - (before ? 1 : 0);
    addedBytes += (entry?.value.length ?? 0) - (before?.value.length ?? 0) - statusBytesMax;
  }
  if (addedCount > 0 && !followsTraffic) return gate.rejectionOfNew(`a new entry in ${name}`);
  return addedCount > 0 || addedBytes > 0 ? gate.rejectionOfGrowth(`more data in ${name}`) : undefined;
}
