// Deletes the retained messages of deleted topics. Readers skip them anyway, so this only frees their capacity.

import type { Catalog, CatalogChange, CatalogTable } from "@varve/api";
import type { Gateway } from "@varve/gateway";
import { failureOf, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { fenceOf, homeOf, keysStart } from "./table.ts";

const intervalMs = 30_000;
/**
 * In how many periodic checks in a row a Varve topic must be missing before its retained messages are deleted. A
 * node's metadata may lack a new topic for a while.
 */
const missesMin = 10;
const pageEntries = 500;

export class RetainedSweeper {
  readonly #gateway: Pick<Gateway, "ports" | "topicOf">;
  readonly #catalog: Catalog;
  readonly #table: CatalogTable;
  readonly #signal: AbortSignal;
  readonly #homes = new Map<TopicId, { readonly name: string; misses: number }>();
  #isRunning = false;

  /**
   * Creates the cleanup of deleted topics' retained messages.
   * @param table must have the same limits as the one that `RetainedWriter` uses, since the key-value store keeps
   * the limits of the last write.
   */
  constructor(gateway: Pick<Gateway, "ports" | "topicOf">, catalog: Catalog, table: CatalogTable, signal: AbortSignal) {
    this.#gateway = gateway;
    this.#catalog = catalog;
    this.#table = table;
    this.#signal = signal;
  }

  /** Notes a row of the table of retained messages. Call it for each existing row and each change. */
  observe(key: string, value: Uint8Array | undefined): void {
    const home = key > keysStart && value !== undefined ? homeOf(value) : undefined;
    if (home === undefined || this.#homes.has(home.topicId)) return;
    this.#homes.set(home.topicId, { name: home.name, misses: 0 });
    if (!this.#isRunning) void this.#run().catch(failureOf);
  }

  async #run(): Promise<void> {
    const gateway = this.#gateway;
    this.#isRunning = true;
    while (this.#homes.size > 0) {
      await sleep(gateway.ports.clock, intervalMs, this.#signal);
      for (const [topicId, home] of this.#homes) {
        const isMissing = this.#catalog.owner !== undefined && gateway.topicOf(home.name)?.topicId !== topicId;
        home.misses = isMissing ? home.misses + 1 : 0;
        if (home.misses >= missesMin && (await this.#sweep(topicId).catch(failureOf)) === true)
          this.#homes.delete(topicId);
      }
    }
    this.#isRunning = false;
  }

  /**
   * Deletes a deleted topic's retained messages.
   * @returns false if it must be repeated, as when another node is deleting them too.
   */
  async #sweep(topicId: TopicId): Promise<boolean> {
    const catalog = this.#catalog;
    for (let after = keysStart; ;) {
      const { entries, more } = await catalog.list(this.#table, { after, limit: pageEntries }, this.#signal);
      const deletions = entries
        .filter(({ value }) => homeOf(value)?.topicId === topicId)
        .map(({ key, version }): CatalogChange => ({ kind: "delete", key, ifVersion: version }));
      if (deletions.length > 0) {
        if (catalog.owner === undefined) return false;
        const result = await catalog.write(this.#table, [fenceOf(catalog.owner), ...deletions], this.#signal);
        if (result.kind === "conflict") return false;
      }
      if (!more) return true;
      after = entries.at(-1)!.key;
    }
  }
}
