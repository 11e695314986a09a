// Deletes what has ended, removes the storage of deleted queues, and applies policies. It runs on the leader of the
// table's shard, and finds all its work in the entries, so a successor finishes it.

import type { HostedTable } from "@varve/api";
import { Cleaner, type ProtocolContext } from "@varve/gateway";
import { failureOf } from "@varve/model";
import { anySignal, forEachInSlices } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import { retryMs } from "../limits.ts";
import { type Entry, keys, type PolicyEntry, type QueueEntry } from "./entries.ts";
import { removeLasting } from "./lasting-storage.ts";
import { type Model, modelOf } from "./model.ts";
import { applyPolicy, awaitsPolicy, keysConcernedBy } from "./policies.ts";
import { collect, dropQueue, expirySlackMs } from "./removal.ts";
import { Draft } from "./writer.ts";

const changesInFlightMax = 500;
const removalsInFlightMax = 16;
const removalRetryMs = 1_000;
const removalMsMax = 10_000;
const topicCheckMs = 2_000;
const changeGoal = "delete what has ended";
const policyGoal = "apply a policy";
const removalGoal = "remove a deleted queue's storage";

/**
 * Starts the background cleanup of unused and deleted queues, exchanges and bindings. It runs for as long as this
 * broker hosts the table that stores them.
 */
export function reapExchanges(context: ProtocolContext, table: HostedTable): void {
  new Reaper(modelOf(context), table).start();
}

class Reaper {
  readonly #model: Model;
  readonly #table: HostedTable;
  /** The keys of the changed entries that this background cleanup has yet to examine. */
  #dirty = new Set<string>();
  #isReviewing = false;
  readonly #signal: AbortSignal;
  /**
   * The scheduled cleanup tasks. An entry's deletion is keyed by the entry's key, a queue's expiry by the queue's
   * id, and the check of a queue's topic by `topic ID`.
   */
  readonly #changes: Cleaner;
  readonly #removals: Cleaner;
  readonly #policies: Cleaner;

  constructor(model: Model, table: HostedTable) {
    this.#model = model;
    this.#table = table;
    this.#signal = anySignal([table.signal, model.tasks.closing]);
    const cleanerOf = (goal: string, inFlightMax: number, backoffMs: number) => {
      const failed = (error: unknown) => {
        model.tasks.warn(goal, error);
        return backoffMs;
      };
      return new Cleaner({ clock: model.context.gateway.ports.clock, signal: this.#signal, inFlightMax, failed });
    };
    this.#changes = cleanerOf(changeGoal, changesInFlightMax, retryMs);
    this.#policies = cleanerOf(policyGoal, removalsInFlightMax, retryMs);
    this.#removals = cleanerOf(removalGoal, removalsInFlightMax, removalRetryMs);
  }

  start(): void {
    const { mirror, state } = this.#model;
    const listener = (before: Entry | undefined, after: Entry | undefined) => this.#changed(before, after);
    mirror.listeners.add(listener);
    this.#table.signal.addEventListener("abort", () => mirror.listeners.delete(listener));
    this.#followTopics().catch((error) => this.#signal.aborted || failureOf(error));
    this.#dirty = new Set(state.entries.keys());
    void this.#reviewAll();
  }

  async #followTopics(): Promise<void> {
    const { state, context } = this.#model;
    // A lasting queue's group has the name of its topic.
    for await (const topics of context.gateway.cluster.topicChanges(this.#signal))
      for (const topic of topics) this.#watchTopic(state.queueOfGroup(topic)?.id ?? "");
  }

  #changed(before: Entry | undefined, after: Entry | undefined): void {
    const { state } = this.#model;
    const entry = after ?? before;
    if (entry === undefined || entry.kind === "lease") return;
    const mark = (marked: Entry | undefined) => marked && this.#dirty.add(marked.key);
    mark(after);
    if (entry.kind === "claim") mark(state.byId(entry.queueId));
    else if (entry.kind === "policy") void this.#markConcerned(entry);
    else if (entry.kind === "use") mark(state.byId(entry.id));
    else if (before?.kind === "binding") mark(state.byId(before.sourceId));
    else if (before?.kind === "queue" || before?.kind === "exchange") {
      this.#changes.cancel(before.id);
      for (const binding of state.bindingsTo(before.id)) mark(binding);
      for (const binding of state.bindingsFrom(before.id)?.all ?? []) mark(binding);
    }
    if (!this.#isReviewing) void this.#reviewAll();
  }

  async #markConcerned({ virtualHost, name }: PolicyEntry): Promise<void> {
    for (const key of await keysConcernedBy(this.#model, virtualHost, name)) this.#dirty.add(key);
    if (!this.#isReviewing) await this.#reviewAll();
  }

  async #reviewAll(): Promise<void> {
    const { mirror, state, context } = this.#model;
    this.#isReviewing = true;
    while (this.#dirty.size > 0 && !this.#signal.aborted) {
      // A listener runs in the middle of a write.
      await Promise.resolve();
      await mirror.until(() => true, this.#table.signal).catch(() => {});
      const dirty = this.#dirty;
      this.#dirty = new Set();
      const review = (key: string) => {
        const draft = new Draft(state);
        collect(draft, key);
        if (!draft.isEmpty) this.#changes.schedule(key, () => this.#store((current) => collect(current, key)));
        const entry = state.entries.get(key);
        if (entry?.kind === "queue") this.#watch(entry);
        else if (entry?.kind === "removed") this.#removeLater(key);
        if (awaitsPolicy(state, entry)) this.#policies.schedule(key, () => this.#applyPolicy(key));
      };
      await forEachInSlices(context.gateway.ports.clock, dirty, review, () => this.#signal.aborted);
    }
    this.#isReviewing = false;
  }

  /**
   * Schedules a queue's deletion under `x-expires`. The time counts from when this broker sees the queue unused,
   * so a failover only postpones it.
   */
  #watch({ id, rules: { expiresMs }, isExclusive, isCreating }: QueueEntry): void {
    const { state } = this.#model;
    this.#watchTopic(id);
    this.#changes.cancel(id);
    if (expiresMs === undefined || isExclusive || isCreating || state.claimsOn(id).size > 0) return;
    const useVersion = state.versionOf(keys.use(id));
    const expire = () => this.#dropIf(id, () => state.versionOf(keys.use(id)) === useVersion);
    this.#changes.schedule(id, expire, expiresMs + expirySlackMs(expiresMs));
  }

  /**
   * Schedules the deletion of a queue whose topic was deleted, so that its consumers are cancelled and it can be
   * declared again.
   */
  #watchTopic(id: string): void {
    const { state, context } = this.#model;
    const isLost = ({ storage, topicId }: QueueEntry) =>
      storage.kind === "topic" && topicId !== undefined && context.gateway.topicOf(storage.topic)?.topicId !== topicId;
    const queue = state.queueById(id);
    if (queue === undefined || !isLost(queue)) return;
    const check = async () => {
      // It also brings this node's metadata up to date, which may have lacked a new topic.
      await this.#table.confirm();
      if (state.queueById(id) === undefined || !isLost(queue)) return;
      const fields = { virtualHost: queue.virtualHost, queue: queue.name };
      context.gateway.ports.logger.warn("deleting a queue whose topic was deleted", fields);
      await this.#dropIf(id, () => true);
    };
    this.#changes.schedule(`topic ${id}`, check, topicCheckMs);
  }

  #applyPolicy(key: string): Promise<void> {
    const model = this.#model;
    return model.tasks.run(policyGoal, async (signal) => {
      while (awaitsPolicy(model.state, model.state.entries.get(key)))
        await applyPolicy(model, key, anySignal([signal, this.#table.signal]));
    });
  }

  #dropIf(id: string, holds: () => boolean): Promise<unknown> {
    return this.#store((draft) => {
      const queue = draft.state.queueById(id);
      if (queue !== undefined && holds()) dropQueue(draft, queue);
    });
  }

  #store(decide: (draft: Draft) => void): Promise<unknown> {
    return this.#model.tasks.run(changeGoal, (signal) => this.#model.writer.store(decide, signal));
  }

  /** Schedules the removal of a deleted queue's storage. */
  #removeLater(key: string): void {
    const remove = (signal: AbortSignal) => this.#remove(key, anySignal([signal, this.#table.signal]));
    const run = () => this.#model.tasks.run(removalGoal, remove, removalMsMax);
    this.#removals.schedule(key, run);
  }

  async #remove(key: string, signal: AbortSignal): Promise<void> {
    const { state, groupStore, leases, writer } = this.#model;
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
      await removeLasting(this.#model, queue, confirm, signal);
    } else {
      await confirm();
      await groupStore.remove(queue, signal);
    }
    await writer.store((draft) => {
      if (draft.state.versionOf(key) === 0) return;
      draft.delete(key);
      if (storage.kind === "topic") draft.delete(keys.topic(storage.topic));
    }, signal);
  }
}
