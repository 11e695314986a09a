// Declares and deletes queues, and keeps those that this node owns: its exclusive ones and those it is creating.

import type { CatalogOwnership } from "@varve/api";
import { uuidToText } from "@varve/model";
import { Semaphore, type Timer } from "@varve/runtime";
import type { QueueSpec } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import { creationsInFlightMax } from "../limits.ts";
import type { QueueStore, TemporaryStore } from "../stores/contract.ts";
import { unwrap } from "../topology/access.ts";
import {
  consumerTimeoutArgument,
  consumerTimeoutOf,
  defaultDeliveryLimitOf,
  ignoredQueueArguments,
  requireEquivalentQueue,
} from "../topology/arguments.ts";
import type { Queue } from "../topology/contract.ts";
import {
  type Entry,
  keys,
  type QueueEntry,
  type QueueValue,
  queueSpecOf,
  queueValueOf,
  rulesOf,
} from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { checkName, describe, isSecretName, notFound, serverNamePrefix } from "../topology/names.ts";
import { policyFor, warnAboutStreamPolicies } from "../topology/policies.ts";
import { dropQueue, expirySlackMs, isAbandoned } from "../topology/removal.ts";
import { claimPrefix, requireOwnPrefix } from "../topology/twins.ts";
import { argumentOf } from "../topology/values.ts";
import type { Draft } from "../topology/writer.ts";
import {
  collectExchanges,
  type Declarer,
  lockedError,
  requireUnlocked,
  requireUnreserved,
  sourcesOf,
} from "./exchange-changes.ts";
import { awaitStable, isInMemory, requireCreatable, storageOf } from "./queue-storage.ts";

interface Owned {
  readonly session: Declarer;
  expiry: Timer | undefined;
  /**
   * How many deletions of this exclusive queue are under way at its own session's request. While there is one, the
   * queue's removal is not reported to the session as a loss.
   */
  deletions: number;
}

type NewQueue = QueueValue & Queue;

export function closedError(): ExchangeError {
  return new ExchangeError("unavailable", "the connection has closed");
}

/** Adds what a new queue gets from its virtual host: the default type, a policy, and the default delivery limit. */
function withHostDefaults({ state }: Model, given: Omit<NewQueue, "id" | "user" | "storage" | "rules">) {
  const { virtualHost, isDurable, isExclusive, isAutoDelete } = given;
  const isUntyped =
    isDurable && !isExclusive && !isAutoDelete && argumentOf(given.arguments, "x-queue-type") === undefined;
  const isQuorum = isUntyped && state.virtualHost(virtualHost)?.defaultQueueType === "quorum";
  const spec = isQuorum ? { ...given, arguments: [...given.arguments, ["x-queue-type", "quorum"] as const] } : given;
  const defaultDeliveryLimit = defaultDeliveryLimitOf(spec);
  return { ...spec, defaultDeliveryLimit, applied: policyFor(state, virtualHost, spec) };
}

export class Queues {
  readonly #model: Model;
  readonly exclusiveStore: TemporaryStore;
  readonly #creations = new Semaphore(creationsInFlightMax);
  /** The monotonic time at which a queue creation last succeeded. */
  #createdMs = Number.NEGATIVE_INFINITY;
  /**
   * The exclusive queues of this node's sessions, by id. The node deletes any other stored queue that it owns,
   * such as one left by a write that timed out.
   */
  readonly #owned = new Map<string, Owned>();
  /** The monotonic time at which this node last stored a use of each queue with `x-expires`. */
  readonly #usedMs = new WeakMap<QueueEntry, number>();

  constructor(model: Model, exclusiveStore: TemporaryStore) {
    this.#model = model;
    this.exclusiveStore = exclusiveStore;
    model.mirror.listeners.add((before, after) => this.#changed(before, after));
  }

  storeOf({ storage, rules }: Queue): QueueStore {
    if (rules.stream !== undefined) return this.#model.streamStore;
    return storage.kind === "exclusive" ? this.exclusiveStore : this.#model.groupStore;
  }

  /** Looks up a queue. Waits while it is being created, or has lost its owner and is about to be deleted. */
  async find(virtualHost: string, name: string, signal: AbortSignal): Promise<QueueEntry | undefined> {
    const { state, mirror } = this.#model;
    const key = keys.queue(virtualHost, name);
    await this.#model.whenCurrent();
    await mirror.until(() => !this.#isChanging(state.entries.get(key)), signal);
    return state.queue(virtualHost, name);
  }

  /** Returns an existing queue, and throws unless the session may use it. */
  async require(
    session: Declarer,
    name: string,
    operation: "read" | "describe",
    signal: AbortSignal,
  ): Promise<QueueEntry> {
    const { access } = this.#model;
    const { caller, virtualHost } = session;
    const queue = await this.find(virtualHost, name, signal);
    const target = access.target("queue", virtualHost, name);
    unwrap(operation === "read" ? access.check(caller, "read", target) : access.checkDescribe(caller, target));
    if (queue === undefined) throw notFound("queue", virtualHost, name);
    requireUnlocked(session, queue);
    return queue;
  }

  /**
   * Declares a queue.
   * @param isImplicit accepts any existing queue as it is, whatever its arguments.
   */
  async declare(
    session: Declarer,
    given: QueueSpec,
    isImplicit: boolean,
    signal: AbortSignal,
  ): Promise<{ queue: QueueEntry; isNew: boolean }> {
    const model = this.#model;
    const { caller, virtualHost } = session;
    checkName("a queue's name", given.name);
    const name = given.name || serverNamePrefix + uuidToText(model.context.gateway.ports.entropy.bytes(16));
    const named = { ...queueSpecOf(given), name, virtualHost, isImplicit: isImplicit || undefined };
    rulesOf(named);
    // Classic and quorum are both replicated, which is all that a client wants of either.
    model.warnIgnored(
      "queue argument",
      ignoredQueueArguments(given.arguments).filter((key) => key !== "x-queue-type"),
    );
    for (;;) {
      const current = await this.find(virtualHost, name, signal);
      if (current !== undefined) {
        if (isImplicit) unwrap(model.access.checkRedeclare(caller, current, ["describe", "read", "write"]));
        else this.#requireEquivalent(session, named, current);
        if (!(await this.use(current, signal))) continue;
        await model.leases.spread(signal);
        return { queue: current, isNew: false };
      }
      if (isImplicit && name.startsWith(serverNamePrefix)) throw notFound("queue", virtualHost, name);
      requireUnreserved("queue", given.name);
      requireOwnPrefix(model, virtualHost);
      const { user } = caller.session.principal;
      const spec = withHostDefaults(model, named);
      const wanted = { ...spec, id: model.newId(), user, rules: rulesOf(spec) };
      await model.mirror.until(() => !this.#isTopicBusy(wanted), signal);
      using _permit = isInMemory(wanted) ? undefined : await this.#admitCreation(signal);
      if (model.state.entries.has(keys.queue(virtualHost, name))) continue;
      const storage = storageOf(model, caller, virtualHost, wanted);
      if (storage === undefined) continue;
      const queue = await this.#create(session, { ...wanted, storage }, signal);
      if (queue === undefined) continue;
      warnAboutStreamPolicies(model, queue);
      return { queue, isNew: true };
    }
  }

  /** Postpones the queue's `x-expires`. @returns false if it is gone. */
  async use(queue: QueueEntry, signal: AbortSignal): Promise<boolean> {
    const { state, writer, context } = this.#model;
    const { id, rules } = queue;
    if (rules.expiresMs === undefined) return true;
    if (queue.isExclusive) {
      if (this.#owned.get(id)?.expiry !== undefined) this.setIdle(queue, true);
      return true;
    }
    const nowMs = context.gateway.ports.clock.monotonicMs();
    if (nowMs - (this.#usedMs.get(queue) ?? Number.NEGATIVE_INFINITY) < expirySlackMs(rules.expiresMs)) return true;
    await writer.store((draft) => {
      if (state.queueById(id) === undefined || state.claimsOn(id).size > 0) return;
      draft.check(queue.key);
      draft.put(keys.use(id), { id, wasUsed: state.wasUsed(id) });
    }, signal);
    this.#usedMs.set(queue, nowMs);
    return state.queueById(id) !== undefined;
  }

  /** Starts or stops the `x-expires` timer of an exclusive queue. */
  setIdle({ id, rules }: Queue, isIdle: boolean): void {
    const owned = this.#owned.get(id);
    if (owned === undefined || rules.expiresMs === undefined) return;
    owned.expiry?.cancel();
    owned.expiry = isIdle ? this.#model.tasks.after(rules.expiresMs, () => void this.discard(id)) : undefined;
  }

  async delete(
    session: Declarer,
    name: string,
    options: { readonly ifUnused: boolean; readonly ifEmpty: boolean; consumersOf(queue: Queue): number },
    signal: AbortSignal,
  ): Promise<number> {
    const model = this.#model;
    const { state, access } = model;
    const { caller, virtualHost } = session;
    const queue = await this.find(virtualHost, name, signal);
    unwrap(access.check(caller, "delete", access.target("queue", virtualHost, name)));
    if (queue === undefined) return model.leases.spread(signal).then(() => 0);
    requireUnlocked(session, queue);
    const subject = describe("queue", virtualHost, name);
    const requireUnused = () => {
      if (options.ifUnused && options.consumersOf(queue) > 0)
        throw new ExchangeError("precondition", `${subject} in use`);
    };
    const count = async () => {
      const messages = await this.storeOf(queue)
        .depth(queue, signal)
        .catch((error) => {
          // A queue whose storage is broken can still be deleted.
          if (error instanceof ExchangeError && (!options.ifEmpty || error.kind === "not-found")) return 0;
          throw error;
        });
      if (options.ifEmpty && messages > 0) throw new ExchangeError("precondition", `${subject} not empty`);
      return messages;
    };
    const drop = async (requireHeld?: (draft: Draft) => void) => {
      const sources = sourcesOf(model, queue.id);
      const decide = (draft: Draft) => {
        const current = state.queueById(queue.id);
        if (current === undefined) return;
        requireUnused();
        requireHeld?.(draft);
        dropQueue(draft, current);
      };
      const owned = this.#owned.get(queue.id);
      if (owned !== undefined) owned.deletions += 1;
      await model.writer.change(decide, signal).finally(() => {
        if (owned !== undefined) owned.deletions -= 1;
      });
      await collectExchanges(model, sources, signal);
    };
    const messages = await count();
    requireUnused();
    if (options.ifEmpty) {
      const dropIfEmpty = async (requireHeld: (draft: Draft) => void) => {
        await awaitStable(model, queue, signal);
        await count();
        await drop(requireHeld);
      };
      await model.holds.during(queue.id, dropIfEmpty, signal);
    } else if (queue.isExclusive) await this.discard(queue.id);
    else await drop();
    return messages;
  }

  /** Deletes a queue that this node owns, however long that takes. */
  discard(id: string, key: string | undefined = this.#model.state.queueById(id)?.key): Promise<void> {
    const model = this.#model;
    this.#disown(id);
    if (key === undefined) return Promise.resolve();
    const sources = sourcesOf(model, id);
    const decide = (draft: Draft) => {
      const queue = model.state.entries.get(key);
      if (queue?.kind === "queue" && queue.id === id && queue.owner !== undefined) dropQueue(draft, queue);
    };
    return model.tasks.runWithRetries("delete a queue", async (signal) => {
      await model.writer.change(decide, signal);
      await collectExchanges(model, sources, signal);
    });
  }

  #isChanging(entry: Entry | undefined): boolean {
    if (entry?.kind !== "queue") return false;
    const isDiscarded = this.#model.isOwner(entry.owner) && !this.#owned.has(entry.id);
    return entry.isCreating === true || isAbandoned(entry) || isDiscarded;
  }

  #isTopicBusy(queue: Omit<NewQueue, "storage">): boolean {
    try {
      return storageOf(this.#model, undefined, queue.virtualHost, queue) === undefined;
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      return false;
    }
  }

  #requireEquivalent(session: Declarer, spec: QueueSpec, current: QueueEntry): void {
    unwrap(this.#model.access.checkRedeclare(session.caller, current));
    requireUnlocked(session, current);
    if (spec.isExclusive !== current.isExclusive) throw lockedError(current);
    requireEquivalentQueue(session.virtualHost, spec, current);
    const timeoutMs = consumerTimeoutOf(spec.arguments);
    if ([undefined, consumerTimeoutOf(current.arguments), current.rules.consumerTimeoutMs].includes(timeoutMs)) return;
    const queue = isSecretName(current.name) ? "the queue" : describe("queue", current.virtualHost, current.name);
    this.#model.context.gateway.ignoredOptions.warn(
      "amqp",
      "argument of a redeclared queue",
      consumerTimeoutArgument,
      `set the policy consumer-timeout for ${queue}, or pass the argument to basic.consume`,
    );
  }

  /**
   * Waits for a permit to create a queue. Each other creation that succeeds restarts the caller's time limit, so
   * that a burst does not time out.
   */
  async #admitCreation(signal: AbortSignal): Promise<Disposable> {
    if (!this.#creations.isExhausted) return this.#creations.acquire(signal);
    this.#model.tasks.restartLimit(signal, () => this.#createdMs);
    const permit = await this.#creations.acquire(signal);
    const admittedMs = this.#createdMs;
    this.#model.tasks.restartLimit(signal, () => admittedMs);
    return permit;
  }

  /**
   * Creates a new queue.
   * @returns undefined if another queue has taken its name or its topic.
   */
  async #create(session: Declarer, queue: NewQueue, signal: AbortSignal): Promise<QueueEntry | undefined> {
    const { state, leases } = this.#model;
    const { id, storage } = queue;
    requireCreatable(this.#model, session.caller, queue);
    this.#owned.set(id, { session, expiry: undefined, deletions: 0 });
    let created: QueueEntry | undefined;
    try {
      await (storage.kind === "exclusive" ? this.#createInMemory(queue, signal) : this.#createStored(queue, signal));
      if (queue.isExclusive && session.isClosed) throw closedError();
      created = state.queueById(id);
    } finally {
      if (created === undefined) {
        void this.discard(id, keys.queue(queue.virtualHost, queue.name));
        if (storage.kind === "exclusive") this.#removeFromMemory(queue);
      }
    }
    if (created === undefined) return undefined;
    if (storage.kind !== "exclusive") this.#createdMs = this.#model.context.gateway.ports.clock.monotonicMs();
    if (queue.isExclusive) {
      session.exclusiveIds.add(id);
      this.setIdle(queue, true);
    } else this.#disown(id);
    await leases.spread(signal);
    return created;
  }

  async #createInMemory(queue: NewQueue, signal: AbortSignal): Promise<void> {
    const key = keys.queue(queue.virtualHost, queue.name);
    await this.exclusiveStore.create(queue, signal);
    const owner: CatalogOwnership = { ...this.#model.owner(), onFenced: "delete" };
    await this.#model.writer.store((draft) => {
      if (draft.state.versionOf(key) > 0) return;
      if (!isSecretName(queue.name)) claimPrefix(this.#model, draft, queue.virtualHost);
      draft.add(key, queueValueOf(queue), owner);
    }, signal);
  }

  /**
   * Creates a queue with its topic or share group. The declaration is stored first, so that the background cleanup
   * knows of any storage that a crash leaves.
   */
  async #createStored(queue: NewQueue, signal: AbortSignal): Promise<void> {
    const { state, writer, groupStore, streamStore } = this.#model;
    const { id, storage } = queue;
    const key = keys.queue(queue.virtualHost, queue.name);
    const owner: CatalogOwnership = { ...this.#model.owner(), onFenced: "release" };
    await writer.store((draft) => {
      if (state.versionOf(key) > 0) return;
      if (storage.kind === "topic") {
        if (state.versionOf(keys.topic(storage.topic)) > 0) return;
        draft.put(keys.topic(storage.topic), { queueId: id });
      }
      draft.add(key, { ...queueValueOf(queue), isCreating: true }, owner);
    }, signal);
    const creating = state.entries.get(key);
    if (creating?.kind !== "queue" || creating.id !== id) return;
    const topic = await (queue.rules.stream === undefined ? groupStore : streamStore).create(queue, signal);
    const ready = queueValueOf(
      storage.kind === "topic" && topic !== undefined
        ? { ...queue, topicId: topic.topicId, storage: { ...storage, ownsTopic: topic.isNew } }
        : queue,
    );
    await writer.store((draft) => {
      if (state.versionOf(key) !== creating.version || creating.owner === undefined) return;
      if (!isSecretName(queue.name)) claimPrefix(this.#model, draft, queue.virtualHost);
      draft.put(key, ready, queue.isExclusive ? owner : undefined);
    }, signal);
    // This node was fenced, and the reaper may have looked for the group before it existed.
    if (storage.kind === "shared" && state.queueById(id) === undefined) await groupStore.remove(queue, signal);
  }

  #disown(id: string): void {
    const owned = this.#owned.get(id);
    owned?.expiry?.cancel();
    owned?.session.exclusiveIds.delete(id);
    this.#owned.delete(id);
  }

  #removeFromMemory(queue: Queue): void {
    void this.#model.tasks.runWithRetries("remove a queue", (signal) => this.exclusiveStore.remove(queue, signal));
  }

  #changed(before: Entry | undefined, after: Entry | undefined): void {
    const model = this.#model;
    const queue = after?.kind === "queue" ? after : undefined;
    if (queue !== undefined && model.isOwner(queue.owner) && !this.#owned.has(queue.id))
      void this.discard(queue.id, queue.key);
    if (before?.kind !== "queue" || before.owner?.nodeId !== model.context.gateway.nodeId) return;
    if (before.isCreating || (queue?.id === before.id && !isAbandoned(queue))) return;
    const owned = this.#owned.get(before.id);
    this.#disown(before.id);
    if (owned?.deletions === 0) owned.session.lose();
    // The consumers are cancelled first.
    if (before.storage.kind === "exclusive")
      model.context.gateway.ports.clock.defer(() => this.#removeFromMemory(before));
  }
}
