// Removes the share groups and topics of deleted queues, for the reaper.

import type { HostedTable } from "@varve/api";
import { lateAcquireMs } from "@varve/gateway";
import { featureLevels } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { keys } from "./entries.ts";
import { removeLastingStorage } from "./lasting-storage.ts";
import type { Model } from "./model.ts";

const removalsInFlightMax = 16;
const removalRetryMs = 1_000;
const removalMsMax = 10_000;

export class StorageRemover {
  readonly #model: Model;
  readonly #table: HostedTable;
  /** The keys of removed queues that wait for their turn. */
  readonly #removals = new Set<string>();
  readonly #removing = new Set<string>();
  /** Those whose group is deleted once more, since an older broker may recreate it. */
  readonly #repeats = new Set<string>();

  constructor(model: Model, table: HostedTable) {
    this.#model = model;
    this.#table = table;
  }

  get #isStopped(): boolean {
    return this.#table.signal.aborted || this.#model.tasks.closing.aborted;
  }

  /** @param key of a removed queue. */
  schedule(key?: string): void {
    if (key !== undefined && !this.#removing.has(key)) this.#removals.add(key);
    for (const next of this.#removals) {
      if (this.#removing.size >= removalsInFlightMax || this.#isStopped) return;
      this.#removals.delete(next);
      void this.#tryRemoval(next);
    }
  }

  /** One that fails gives up its turn, so that it holds up no other. */
  async #tryRemoval(key: string): Promise<void> {
    const { tasks } = this.#model;
    const goal = "remove a deleted queue's storage";
    this.#removing.add(key);
    try {
      await tasks.run(goal, (signal) => this.#remove(key, AbortSignal.any([signal, this.#table.signal])), removalMsMax);
    } catch (error) {
      if (!this.#isStopped) {
        tasks.warn(goal, error);
        tasks.after(removalRetryMs, () => this.schedule(key));
      }
    }
    this.#removing.delete(key);
    this.schedule();
  }

  async #remove(key: string, signal: AbortSignal): Promise<void> {
    const { state, groupStore, leases, writer, tasks, topics, context } = this.#model;
    const queue = state.entries.get(key);
    // The copy may lag behind an earlier reaper.
    if (queue?.kind !== "removed" || this.#table.get(key) === undefined) return;
    const { storage } = queue;
    const confirm = async () => {
      await this.#table.confirm();
      signal.throwIfAborted();
      if (this.#table.get(key) === undefined) throw new ExchangeError("unavailable", "an earlier attempt has finished");
    };
    if (storage.kind === "topic") {
      // No node may commit a message for this queue once a successor has the topic's name.
      await leases.spread(signal);
      await removeLastingStorage({ gateway: context.gateway, topics, queue, confirm, signal });
    } else {
      await confirm();
      await groupStore.remove(queue, signal);
      if (!this.#repeats.delete(key) && context.catalog.featureLevel < featureLevels.queueOwners) {
        this.#repeats.add(key);
        tasks.after(lateAcquireMs, () => this.schedule(key));
        return;
      }
    }
    await writer.store((draft) => {
      if (draft.state.versionOf(key) === 0) return;
      draft.delete(key);
      if (storage.kind === "topic") draft.delete(keys.topic(storage.topic));
    }, signal);
  }
}
