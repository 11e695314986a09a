// Deletes the temporary queues that have no claim. It runs beside their table, where no claim can
// arrive between its check and its write.

import type { CatalogChange, CatalogEntry, CatalogService, CatalogUpdate, HostedTable } from "@varve/api";
import { ClusterError, featureLevels } from "@varve/model";
import { sleep, turn } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import type { GatewayOptions, GatewayPorts } from "../options.ts";
import { lateAcquireMs } from "./limits.ts";
import { decodeKeepMs, decodeQueue, expiryOf, noValue, registryKeys } from "./registry-table.ts";

const retryMsMin = 200;
const retryMsMax = 30_000;
const scanEntries = 200;

export class QueueReaper implements CatalogService {
  readonly #ports: GatewayPorts;
  readonly #cluster: ClusterView;
  readonly #table: HostedTable;
  readonly #deleteGroup: (groupId: string, signal: AbortSignal) => Promise<void>;
  /** The keys that are being reviewed, each with whether it has changed since. */
  readonly #reviews = new Map<string, boolean>();

  constructor(
    { ports, cluster }: Pick<GatewayOptions, "ports" | "cluster">,
    table: HostedTable,
    deleteGroup: (groupId: string, signal: AbortSignal) => Promise<void>,
  ) {
    this.#ports = ports;
    this.#cluster = cluster;
    this.#table = table;
    this.#deleteGroup = deleteGroup;
    void this.#scan();
  }

  updated(updates: readonly CatalogUpdate[]): void {
    for (const { key, entry } of updates) {
      const [kind, identity] = key.split("\0", 2);
      if (entry !== undefined) this.#consider(entry);
      else if (kind === "claim") void this.#review(registryKeys.queue(identity!));
    }
  }

  async #scan(): Promise<void> {
    for (let after: string | undefined; ; ) {
      await turn(this.#ports.clock);
      if (this.#table.signal.aborted) return;
      const { entries, more } = this.#table.list({ after, limit: scanEntries });
      for (const entry of entries) this.#consider(entry);
      if (!more) return;
      after = entries.at(-1)!.key;
    }
  }

  #consider({ key, releasedAtMs }: CatalogEntry): void {
    if (releasedAtMs !== undefined || key.startsWith("queue\0") || key.startsWith("removed\0")) void this.#review(key);
  }

  async #review(key: string): Promise<void> {
    const { clock, logger } = this.#ports;
    const { signal } = this.#table;
    const isRunning = this.#reviews.has(key);
    this.#reviews.set(key, true);
    if (isRunning) return;
    // `updated` must not write.
    await Promise.resolve();
    for (let retryMs = retryMsMin; this.#reviews.get(key) && !signal.aborted; ) {
      this.#reviews.set(key, false);
      try {
        await this.#act(key);
      } catch (error) {
        if (signal.aborted) break;
        if (!(error instanceof ClusterError)) throw error;
        if (retryMs === retryMsMax) logger.warn("cannot delete a temporary queue yet", { cause: error.message });
        this.#reviews.set(key, true);
        await sleep(clock, retryMs, signal).catch(() => {});
        retryMs = Math.min(2 * retryMs, retryMsMax);
      }
    }
    this.#reviews.delete(key);
  }

  async #act(key: string): Promise<unknown> {
    const table = this.#table;
    const entry = table.get(key);
    if (entry === undefined) return;
    const [kind, name] = key.split("\0", 2) as [string, string];
    if (kind === "removed") {
      await table.confirm();
      await this.#deleteGroup(name, table.signal);
      if (this.#cluster.featureLevel() < featureLevels.queueOwners) {
        await sleep(this.#ports.clock, lateAcquireMs, table.signal);
        await this.#deleteGroup(name, table.signal);
      }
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
