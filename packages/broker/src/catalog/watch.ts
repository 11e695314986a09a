// Follows a prefix of a catalog table: a snapshot of each shard, then a long poll on each.

import type {
  CatalogPeerApi,
  CatalogRead,
  CatalogTable,
  CatalogUpdate,
  CatalogUpdates,
  CatalogWatchEvent,
} from "@varve/api";
import { catalogShardsOf, checkCatalogQuery } from "@varve/coordinators";
import type { TopicImage } from "@varve/metadata";
import { ClusterError, type PartitionId } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { CatalogRouter } from "./catalog-router.ts";

type Events<Result> = AsyncGenerator<CatalogWatchEvent, Result>;

/**
 * Streams a snapshot of one table of the catalog (the internal key-value store), and then its updates. Implements
 * `CatalogApi.watch`.
 */
export async function* watchEntries(
  router: CatalogRouter,
  table: CatalogTable,
  prefix: string,
  callerSignal: AbortSignal,
): Events<never> {
  checkCatalogQuery(table.name, { prefix });
  const signal = router.signalFor(callerSignal);
  for (;;) {
    const topic = await router.retryFor(table, signal)(() => router.currentTopic(signal));
    yield { kind: "reset" };
    if (topic === undefined) {
      yield { kind: "synced" };
      await router.whenCreated(signal);
      continue;
    }
    const ended = new AbortController();
    try {
      yield* new Watch(router, table, prefix, topic, anySignal([signal, ended.signal])).follow();
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "UNKNOWN_TOPIC_ID") throw error;
    } finally {
      ended.abort(new ClusterError("REQUEST_TIMED_OUT", "the watch has ended"));
    }
  }
}

/**
 * Follows the keys with one prefix in a table of the internal key-value store: a snapshot, and then updates. If
 * updates are lost, it ends and the caller starts a new one.
 */
class Watch {
  readonly #router: CatalogRouter;
  readonly #table: CatalogTable;
  readonly #prefix: string;
  readonly #ids: readonly PartitionId[];
  readonly #signal: AbortSignal;

  constructor(router: CatalogRouter, table: CatalogTable, prefix: string, topic: TopicImage, signal: AbortSignal) {
    const { topicId, partitions } = topic;
    this.#router = router;
    this.#table = table;
    this.#prefix = prefix;
    this.#ids = catalogShardsOf(table, prefix, partitions.size).map((partition) => ({ topicId, partition }));
    this.#signal = signal;
  }

  /**
   * Yields the watched keys' current entries and then their updates, and returns if updates were lost.
   * @throws {ClusterError} UNKNOWN_TOPIC_ID if the catalog's topic was deleted.
   */
  async *follow(): Events<void> {
    const revisions = new Map<PartitionId, number>();
    for (const id of this.#ids) {
      const revision = yield* this.#snapshot(id);
      if (revision === undefined) return;
      revisions.set(id, revision);
    }
    yield { kind: "synced" };

    // Each shard has one poll in flight or one response here, which bounds what a slow reader holds.
    const settled: { readonly id: PartitionId; readonly poll: Promise<CatalogUpdates> }[] = [];
    let wake = () => {};
    const startPoll = (id: PartitionId, after: number) => {
      const poll = this.#poll(id, after, true);
      const onSettled = () => {
        settled.push({ id, poll });
        wake();
      };
      poll.then(onSettled, onSettled);
    };
    for (const [id, revision] of revisions) startPoll(id, revision);
    for (;;) {
      if (settled.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      const { id, poll } = settled.shift()!;
      const { updates, revision } = await poll;
      if (revision === undefined) return;
      startPoll(id, revision);
      if (updates.length > 0) yield { kind: "updates", updates };
    }
  }

  /**
   * Yields the watched entries of one partition of the catalog, page by page, while the table changes. Pages omit
   * the entries written since the start, which then arrive as updates, so a key's versions only increase.
   * @returns the revision that the reader has reached; undefined if updates were lost.
   */
  async *#snapshot(id: PartitionId): Events<number | undefined> {
    const start = (await this.#poll(id, undefined, false)).revision ?? 0;
    const query = { ...checkCatalogQuery(this.#table.name, { prefix: this.#prefix }), table: this.#table.name };
    let end = start;
    for (let after: string | undefined = ""; after !== undefined;) {
      const read: CatalogRead = { ...query, id, after, isExact: false };
      const { entries, more, revision } = await this.#call(id, (peer, signal) => peer.readCatalog(read, signal));
      const updates = entries
        .filter(({ version }) => version <= start)
        .map((entry): CatalogUpdate => ({ key: entry.key, version: entry.version, entry, cause: "write" }));
      if (updates.length > 0) yield { kind: "updates", updates };
      end = revision;
      after = more ? entries.at(-1)!.key : undefined;
    }
    let reached = start;
    while (reached < end) {
      const { updates, revision } = await this.#poll(id, reached, false);
      // No progress means that the log has lost writes that a page showed.
      if (revision === undefined || revision === reached) return undefined;
      if (updates.length > 0) yield { kind: "updates", updates };
      reached = revision;
    }
    return reached;
  }

  #poll(id: PartitionId, after: number | undefined, mayWait: boolean): Promise<CatalogUpdates> {
    const poll = { id, table: this.#table.name, prefix: this.#prefix, after, mayWait };
    return this.#call(id, (peer, signal) => peer.pollCatalog(poll, signal));
  }

  #call<T>(id: PartitionId, call: (peer: CatalogPeerApi, signal: AbortSignal) => Promise<T>): Promise<T> {
    const router = this.#router;
    const retry = router.retryFor(this.#table, this.#signal);
    return retry(() => {
      if (router.topic?.topicId !== id.topicId) throw new ClusterError("UNKNOWN_TOPIC_ID", "the catalog was deleted");
      return router.call(id, this.#signal, call);
    });
  }
}
