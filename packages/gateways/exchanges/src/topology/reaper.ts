// Deletes what has ended, and removes the storage of deleted queues. It runs on the leader of the table's
// shard, and finds all its work in the entries, so a successor finishes it.

import type { HostedTable } from "@varve/api";
import type { ProtocolContext } from "@varve/gateway";
import { forEachInSlices, type Timer } from "@varve/runtime";
import { type Entry, keys, type QueueEntry } from "./entries.ts";
import { type Model, modelOf } from "./model.ts";
import { collect, dropQueue, expirySlackMs } from "./removal.ts";
import { StorageRemover } from "./storage-remover.ts";
import { Draft } from "./writer.ts";

const changesInFlightMax = 500;
const topicCheckMs = 2_000;

/** Runs until the shard unloads. */
export function reapExchanges(context: ProtocolContext, table: HostedTable): void {
  void new Reaper(modelOf(context), table).start();
}

class Reaper {
  readonly #model: Model;
  readonly #table: HostedTable;
  /** The keys to look at. */
  #dirty = new Set<string>();
  #isReviewing = false;
  /** By queue id. Each starts when this reaper sees the queue unused, so a failover only postpones it. */
  readonly #expiries = new Map<string, Timer>();
  readonly #remover: StorageRemover;
  #topicCheck: Timer | undefined;

  constructor(model: Model, table: HostedTable) {
    this.#model = model;
    this.#table = table;
    this.#remover = new StorageRemover(model, table);
  }

  async start(): Promise<void> {
    const { mirror, state } = this.#model;
    const listener = (before: Entry | undefined, after: Entry | undefined) => this.#changed(before, after);
    mirror.listeners.add(listener);
    this.#table.signal.addEventListener("abort", () => {
      mirror.listeners.delete(listener);
      this.#topicCheck?.cancel();
      for (const timer of this.#expiries.values()) timer.cancel();
    });
    this.#dirty = new Set(state.entries.keys());
    await this.#reviewAll();
  }

  get #isStopped(): boolean {
    return this.#table.signal.aborted || this.#model.tasks.closing.aborted;
  }

  #changed(before: Entry | undefined, after: Entry | undefined): void {
    const { state } = this.#model;
    const entry = after ?? before;
    if (entry === undefined || entry.kind === "lease") return;
    const mark = (marked: Entry | undefined) => marked && this.#dirty.add(marked.key);
    mark(after);
    if (entry.kind === "claim") mark(state.byId(entry.queueId));
    else if (entry.kind === "use") mark(state.byId(entry.id));
    else if (before?.kind === "binding") mark(state.byId(before.sourceId));
    else if (before?.kind === "queue" || before?.kind === "exchange") {
      this.#stopExpiry(before.id);
      for (const binding of state.bindingsTo(before.id)) mark(binding);
      for (const binding of state.bindingsFrom(before.id)?.all ?? []) mark(binding);
    }
    if (!this.#isReviewing) void this.#reviewAll();
  }

  async #reviewAll(): Promise<void> {
    const { mirror, state, tasks, writer, context } = this.#model;
    this.#isReviewing = true;
    while (this.#dirty.size > 0 && !this.#isStopped) {
      // A listener runs in the middle of a write.
      await Promise.resolve();
      await mirror.until(() => true, this.#table.signal).catch(() => {});
      const dirty = this.#dirty;
      this.#dirty = new Set();
      const due: string[] = [];
      const review = (key: string) => {
        const draft = new Draft(state);
        collect(draft, key);
        if (!draft.isEmpty) due.push(key);
        const entry = state.entries.get(key);
        if (entry?.kind === "queue") this.#watch(entry);
        else if (entry?.kind === "removed") this.#remover.schedule(key);
      };
      await forEachInSlices(context.gateway.ports.clock, dirty, review, () => this.#isStopped);
      const drop = (key: string) =>
        tasks.runWithRetries("delete what has ended", async (signal) => {
          if (!this.#isStopped) await writer.store((draft) => collect(draft, key), signal);
        });
      while (due.length > 0 && !this.#isStopped) await Promise.all(due.splice(-changesInFlightMax).map(drop));
    }
    this.#isReviewing = false;
  }

  #watch(queue: QueueEntry): void {
    const { state, tasks } = this.#model;
    const { id, rules } = queue;
    if (queue.topicId !== undefined) this.#topicCheck ??= tasks.after(topicCheckMs, () => void this.#checkTopics());
    this.#stopExpiry(id);
    if (rules.expiresMs === undefined || queue.isExclusive || queue.isCreating || state.claimsOn(id).size > 0) return;
    const useVersion = state.versionOf(keys.use(id));
    const timer = tasks.after(rules.expiresMs + expirySlackMs(rules.expiresMs), () => {
      this.#expiries.delete(id);
      void this.#dropIf(id, () => state.versionOf(keys.use(id)) === useVersion);
    });
    this.#expiries.set(id, timer);
  }

  #stopExpiry(id: string): void {
    this.#expiries.get(id)?.cancel();
    this.#expiries.delete(id);
  }

  #dropIf(id: string, holds: () => boolean): Promise<void> {
    const { state, tasks, writer } = this.#model;
    const decide = (draft: Draft) => {
      const queue = state.queueById(id);
      if (queue !== undefined && holds()) dropQueue(draft, queue);
    };
    return tasks.runWithRetries("delete a queue", (signal) => writer.store(decide, signal));
  }

  /** Deleting a queue's topic deletes the queue, so that its consumers are cancelled and it can be declared again. */
  async #checkTopics(): Promise<void> {
    const { state, tasks, context } = this.#model;
    const suspects = [...state.storedQueues].filter((queue) => !hasTopic(this.#model, queue));
    if (suspects.length > 0)
      await tasks.runWithRetries("check the topics of queues", async () => {
        if (this.#isStopped) return;
        // It also brings this node's metadata up to date, which may have lacked a new topic.
        await this.#table.confirm();
        const drops = suspects.filter((queue) => !hasTopic(this.#model, queue));
        for (const { virtualHost, name } of drops)
          context.gateway.ports.logger.warn("deleting a queue whose topic was deleted", { virtualHost, queue: name });
        await Promise.all(drops.map(({ id }) => this.#dropIf(id, () => true)));
      });
    const isNeeded = !this.#isStopped && [...state.storedQueues].some(({ topicId }) => topicId !== undefined);
    this.#topicCheck = isNeeded ? tasks.after(topicCheckMs, () => void this.#checkTopics()) : undefined;
  }
}

/** False if this node's metadata lacks the queue's topic, or has another of its name. */
function hasTopic({ context }: Model, { storage, topicId }: QueueEntry): boolean {
  return storage.kind !== "topic" || context.gateway.topicOf(storage.topic)?.topicId === topicId;
}
