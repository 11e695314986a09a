// Finds the tables in which a part of a catalog log has stored lasting data, as opposed to the leases that even
// idle brokers keep writing.

import { type CoordinatorLog, type CoordinatorPorts, ReplicatedState } from "../shard/index.ts";
import type { CatalogRecord } from "./records.ts";
import { catalogMachine } from "./state.ts";

/** The tables into which `log` puts an entry that has neither an owner nor an expiry. @throws {ClusterError} */
export async function lastingTablesOf(ports: CoordinatorPorts, log: CoordinatorLog): Promise<string[]> {
  const store = await ReplicatedState.load<Set<string>, CatalogRecord>(ports, log, {
    encode: catalogMachine.encode,
    decode: catalogMachine.decode,
    initial: () => new Set(),
    replay(tables, record) {
      if (record.kind !== "entry" || record.value === null) return;
      if ((record.value.owner ?? record.value.expiresAtMs) === undefined) tables.add(record.key.table);
    },
  });
  store.close("the log has been read");
  return [...store.state].sort();
}
