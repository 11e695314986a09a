// Purges deleted topics from the bucket. It runs on the leader of the catalog shard with the tombstones.

import type { CatalogEntry, HostedTable } from "@varve/api";
import { toTopicId } from "@varve/model";
import type { Timer } from "@varve/runtime";
import { purgeTopic } from "@varve/tiered";
import type { TieringContext } from "./context.ts";
import { RetriedTask } from "./retried-task.ts";

const checkIntervalMs = 1_000;
/**
 * The delay before a deleted topic's objects are purged a second time. An upload that was under way may land after
 * the first purge.
 */
const secondPurgeMs = 60_000;

export class TopicPurger {
  readonly task: RetriedTask;
  readonly #context: TieringContext;
  readonly #tombstones: HostedTable;
  /**
   * When the objects of each deleted topic were first purged, by the key and version of its tombstone in the
   * catalog.
   */
  readonly #purgedAtMs = new Map<string, { readonly version: number; readonly atMs: number }>();
  #timer: Timer | undefined;

  constructor(context: TieringContext, tombstones: HostedTable) {
    const { signal } = tombstones;
    this.#context = context;
    this.#tombstones = tombstones;
    this.task = new RetriedTask("remove the objects of deleted topics", { ...context, signal }, () => this.#purgeAll());
    signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true });
    this.updated();
  }

  get isActive(): boolean {
    return !this.#tombstones.signal.aborted;
  }

  updated(): void {
    if (!this.isActive || this.#tombstones.size === 0) return;
    this.#timer ??= this.#context.clock.setTimer(checkIntervalMs, () => {
      this.#timer = undefined;
      this.task.request();
      this.updated();
    });
  }

  async #purgeAll(): Promise<void> {
    for (let after: string | undefined; ;) {
      const { entries, more } = this.#tombstones.list({ after });
      for (const entry of entries) await this.#purgeIfDue(entry);
      if (!more) return;
      after = entries.at(-1)!.key;
    }
  }

  async #purgeIfDue({ key, version }: CatalogEntry): Promise<void> {
    const { broker, catalog, archive, clock } = this.#context;
    const topicId = toTopicId(key);
    const { topics, removedTopics } = broker.metadata.image;
    const first = this.#purgedAtMs.get(key);
    const isSecond = first?.version === version;
    // A broker that has not confirmed the deletion may still be uploading.
    if (isSecond && removedTopics.has(topicId)) this.#purgedAtMs.set(key, { version, atMs: clock.monotonicMs() });
    if (topics.has(topicId) || (isSecond && clock.monotonicMs() - this.#purgedAtMs.get(key)!.atMs < secondPurgeMs))
      return;
    await this.#tombstones.confirm();
    await purgeTopic(catalog, archive, topicId, this.#tombstones.signal);
    if (!isSecond) return void this.#purgedAtMs.set(key, { version, atMs: clock.monotonicMs() });
    await this.#tombstones.write([{ kind: "delete", key, ifVersion: version }]);
    this.#purgedAtMs.delete(key);
  }
}
