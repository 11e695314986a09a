// Deletes the temporary queues for which no consumer or session is registered. It runs on the broker that stores
// their table, so no registration can arrive between its check and its write.

import type { CatalogChange, CatalogEntry, CatalogService, CatalogUpdate, HostedTable } from "@varve/api";
import { failureOf } from "@varve/model";
import { turn } from "@varve/runtime";
import type { GatewayPorts } from "../options.ts";
import { decodeKeepMs, decodeQueue, expiryOf, noValue, registryKeys } from "./registry-table.ts";
import { Cleaner } from "./storage/cleaner.ts";
import type { QueueGroups } from "./storage/queue-groups.ts";

const retryMsMin = 200;
const retryMsMax = 30_000;
const scanEntries = 200;

/**
 * Deletes the temporary queues that no consumer or session uses. It first replaces a queue's stored
 * registration with a "removed" marker, then deletes the share group, and then the marker. After a
 * crash, the marker shows which group is still to be deleted.
 */
export class QueueReaper implements CatalogService {
  readonly #ports: GatewayPorts;
  readonly #table: HostedTable;
  readonly #groups: QueueGroups;
  readonly #cleaner: Cleaner;

  constructor(ports: GatewayPorts, table: HostedTable, groups: QueueGroups) {
    this.#ports = ports;
    this.#table = table;
    this.#groups = groups;
    const failed = (error: unknown, failures: number) => {
      const cause = failureOf(error).message;
      const retryMs = Math.min(retryMsMin * 2 ** (failures - 1), retryMsMax);
      if (retryMs === retryMsMax) ports.logger.warn("cannot delete a temporary queue yet", { cause });
      return retryMs;
    };
    this.#cleaner = new Cleaner({ clock: ports.clock, signal: table.signal, failed });
    void this.#scan();
  }

  updated(updates: readonly CatalogUpdate[]): void {
    for (const { key, entry } of updates) {
      const [kind, identity] = key.split("\0", 2);
      if (entry !== undefined) this.#consider(entry);
      else if (kind === "claim") this.#review(registryKeys.queue(identity!));
    }
  }

  async #scan(): Promise<void> {
    for (let after: string | undefined; ;) {
      await turn(this.#ports.clock);
      if (this.#table.signal.aborted) return;
      const { entries, more } = this.#table.list({ after, limit: scanEntries });
      for (const entry of entries) this.#consider(entry);
      if (!more) return;
      after = entries.at(-1)!.key;
    }
  }

  #consider({ key, releasedAtMs }: CatalogEntry): void {
    if (releasedAtMs !== undefined || key.startsWith("queue\0") || key.startsWith("removed\0")) this.#review(key);
  }

  #review(key: string): void {
    this.#cleaner.schedule(key, () => this.#act(key));
  }

  async #act(key: string): Promise<unknown> {
    const table = this.#table;
    const entry = table.get(key);
    if (entry === undefined) return;
    const [kind, name] = key.split("\0", 2) as [string, string];
    if (kind === "removed") {
      await table.confirm();
      await this.#groups.deleteLeftover(name, table.signal);
      return table.write([{ kind: "delete", key, ifVersion: entry.version }]);
    }
    if (entry.releasedAtMs !== undefined) {
      const expiresAtMs = expiryOf(entry.releasedAtMs, decodeKeepMs(entry));
      return table.write([{ kind: "put", key, value: entry.value, expiresAtMs }]);
    }
    if (kind !== "queue" || table.list({ prefix: registryKeys.claim(name, ""), limit: 1 }).entries.length > 0) return;
    const { groupId, holder } = decodeQueue(entry);
    const changes: CatalogChange[] = [
      { kind: "delete", key },
      { kind: "delete", key: registryKeys.created(holder, groupId) },
      { kind: "put", key: registryKeys.removed(groupId), value: noValue },
    ];
    return table.write(changes);
  }
}
