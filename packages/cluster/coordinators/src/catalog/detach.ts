// Removes from a restored catalog shard what only holds in the cluster of its backup. Broker epochs start
// again in a new cluster, so its brokers must not be taken for the owners and writers of the old one.

import { type CoordinatorLog, type CoordinatorPorts, ReplicatedState } from "../shard/index.ts";
import type { CatalogRecord } from "./records.ts";
import { type CatalogState, catalogMachine } from "./state.ts";

/**
 * The owner epoch that restored catalog entries get. No broker has it, so the partition's next leader deletes or
 * releases them.
 */
const noOwnerEpoch = 0;
/**
 * The most bytes that `detachCatalog` writes before it waits for a commit. It is below the limit on a catalog
 * partition's uncommitted bytes.
 */
const stepBytes = 4_194_304;
const stepRecords = 1_000;

/**
 * Removes from a restored or mirrored catalog partition what is valid only in its source cluster, such as the
 * brokers that own entries. Idempotent. No `CatalogShard` may be loaded from `log` meanwhile.
 * @throws {ClusterError}
 */
export async function detachCatalog(
  ports: CoordinatorPorts,
  log: CoordinatorLog,
  droppedTables: readonly string[],
): Promise<void> {
  const store = await ReplicatedState.load(ports, log, catalogMachine);
  try {
    let [bytes, count] = [0, 0];
    for (const record of [...changesOf(store.state, droppedTables)]) {
      store.accept([record]);
      bytes += record.kind === "entry" ? (record.value?.value.length ?? 0) : 0;
      if (++count < stepRecords && bytes < stepBytes) continue;
      await store.committed();
      [bytes, count] = [0, 0];
    }
    await store.committed();
  } finally {
    store.close("the catalog is restored");
  }
}

function* changesOf({ tables, receipts }: CatalogState, droppedTables: readonly string[]): Iterable<CatalogRecord> {
  for (const key of receipts.keys()) {
    const [nodeId, slot] = key.split(":").map(Number) as [number, number];
    yield { kind: "receipt", key: { nodeId, slot }, value: null };
  }
  for (const [table, state] of tables) {
    if (droppedTables.includes(table)) {
      if (state.size > 0) yield { kind: "revision", key: { table }, value: { version: state.revision } };
      for (const key of state.keys()) yield { kind: "entry", key: { table, key }, value: null };
      continue;
    }
    for (const entry of state.ownedBy(({ epoch }) => epoch !== noOwnerEpoch)) {
      const value = { ...entry, owner: { ...entry.owner!, epoch: noOwnerEpoch } };
      yield { kind: "entry", key: { table, key: entry.key }, value };
    }
  }
}
