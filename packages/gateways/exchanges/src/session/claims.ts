// Tracks this node's consumers of each queue. For each queue the node stores one record, its claim,
// which shows those consumers to the other nodes.

import type { CatalogOwner } from "@varve/api";
import { getOrInsert } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import type { Queue } from "../topology/contract.ts";
import { type ClaimEntry, type Entry, keys, type QueueEntry } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { describe, notFound } from "../topology/names.ts";
import { collect } from "../topology/removal.ts";
import { exchangeErrorOf } from "../topology/tasks.ts";
import type { Draft } from "../topology/writer.ts";
import { collectExchanges, sourcesOf } from "./exchange-changes.ts";
import type { Queues } from "./queues.ts";

export interface Claimant {
  readonly isExclusive: boolean;
  /**
   * Whether the consumer only views messages and leaves them in the queue. It then does not count
   * among the queue's consumers.
   */
  readonly isBrowser: boolean;
  readonly priority: number;
  /**
   * Whether the consumer has received a message whose ack is not stored yet. Tracked only in queues
   * where a consumer with a higher priority can replace the active one.
   */
  readonly hasUnsettled: boolean;
  /**
   * Calls `callback` once, when the acks of all this consumer's messages are next stored. Replaces any
   * earlier callback.
   */
  whenSettled(callback: () => void): void;
  /**
   * Starts or stops deliveries to this consumer. In a queue with a single active consumer, all others
   * are stopped.
   */
  setActive(isActive: boolean): void;
  /** Tells the consumer that its queue was deleted. */
  cancelled(error: ExchangeError): void;
  claimLost(): void;
}

interface Applicant {
  readonly claimant: Claimant;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

class QueueConsumers {
  /** The queue's consumers on this node, in the order of their arrival. */
  readonly members = new Set<Claimant>();
  browsers: Set<Claimant> | undefined;
  applicants: Applicant[] = [];
  /**
   * The key of this node's claim: the stored record that tells other nodes how many consumers the
   * queue has here.
   */
  claimKey: string | undefined;
  active: Claimant | undefined;
  /**
   * The consumer that was most recently the queue's single active consumer. Its successor waits until
   * it has left, or has acknowledged all its messages.
   */
  previous: Claimant | undefined;
  /**
   * Whether this node is moving to the back of the line of nodes that wait to consume the queue, to
   * make way for a consumer with a higher priority. Meanwhile no consumer here may become active.
   */
  isSteppingBack = false;
  running: Promise<void> | undefined;
  next: Promise<void> | undefined;
}

export class Claims {
  readonly #model: Model;
  readonly #queues: Queues;
  /** This node's consumers of each queue, by queue id. */
  readonly #local = new Map<string, QueueConsumers>();

  constructor(model: Model, queues: Queues) {
    this.#model = model;
    this.#queues = queues;
    model.mirror.listeners.add((before, after) => this.#changed(before, after));
  }

  /** Counts the queue's consumers on all nodes. */
  consumersOf({ id, storage }: Queue): number {
    if (storage.kind === "exclusive") return this.#local.get(id)?.members.size ?? 0;
    return this.#model.state.consumersOf(id);
  }

  /**
   * Registers a consumer of the queue, and activates it unless the queue has another single active consumer. Call
   * `leave` afterwards, even if this call fails.
   * @throws {ExchangeError} "in-use", "not-found"
   */
  async join(queue: QueueEntry, claimant: Claimant, signal: AbortSignal): Promise<void> {
    if (this.#model.state.queueById(queue.id) === undefined) throw notFound("queue", queue.virtualHost, queue.name);
    const local = this.#localOf(queue.id);
    if (claimant.isBrowser) local.browsers = (local.browsers ?? new Set()).add(claimant);
    else if (queue.storage.kind === "exclusive") {
      const [first] = local.members;
      if (first !== undefined && (first.isExclusive || claimant.isExclusive)) throw inUseError(queue);
      local.members.add(claimant);
    } else {
      await new Promise<void>((resolve, reject) => {
        local.applicants.push({ claimant, resolve, reject });
        void this.#sync(queue.id);
      });
      await this.#model.leases.spread(signal);
    }
    if (claimant.isBrowser || !queue.rules.isSingleActiveConsumer) claimant.setActive(true);
    else this.#elect(queue.id);
    if (queue.isExclusive && !claimant.isBrowser) this.#queues.setIdle(queue, false);
  }

  /**
   * Unregisters a consumer. Resolves once no node counts the consumer any more, and the queue is
   * deleted if it is an auto-delete queue that is now unused.
   * @param hasConsumed false if the consumer never started.
   */
  async leave(queue: QueueEntry, claimant: Claimant, hasConsumed: boolean): Promise<void> {
    const model = this.#model;
    const local = this.#local.get(queue.id);
    if (local === undefined) return;
    local.browsers?.delete(claimant);
    const wasMember = local.members.delete(claimant);
    const isLast = wasMember && local.members.size === 0;
    this.#elect(queue.id);
    if (wasMember && queue.storage.kind !== "exclusive") await this.#sync(queue.id);
    else this.#forgetIfIdle(queue.id, local);
    if (queue.isExclusive) {
      if (!isLast || this.#local.get(queue.id)?.members.size) return;
      if (queue.isAutoDelete && hasConsumed) await this.#queues.discard(queue.id);
      else this.#queues.setIdle(queue, true);
    } else if (wasMember) {
      const sources = queue.isAutoDelete ? sourcesOf(model, queue.id) : [];
      await model.tasks.runWithRetries("cancel a consumer", async (signal) => {
        await model.writer.change((draft) => collect(draft, queue.key), signal);
        await collectExchanges(model, sources, signal);
      });
    }
  }

  #localOf(id: string): QueueConsumers {
    return getOrInsert(this.#local, id, () => new QueueConsumers());
  }

  #forgetIfIdle(id: string, { members, browsers, running }: QueueConsumers): void {
    if (members.size === 0 && !browsers?.size && running === undefined) this.#local.delete(id);
  }

  /**
   * Stores this node's current number of consumers of a queue, for the other nodes to see. Calls that
   * arrive during one write share the next write.
   */
  #sync(id: string): Promise<void> {
    const local = this.#localOf(id);
    const start = (): Promise<void> => {
      local.next = undefined;
      local.running = this.#model.tasks
        .runWithRetries("store a queue's consumers", (signal) => this.#store(id, local, signal))
        .then(() => {
          if (local.next !== undefined) return;
          local.running = undefined;
          this.#forgetIfIdle(id, local);
        });
      return local.running;
    };
    if (local.running === undefined) return start();
    local.next ??= local.running.then(start);
    return local.next;
  }

  async #store(id: string, local: QueueConsumers, signal: AbortSignal): Promise<void> {
    const { state, writer } = this.#model;
    const applicants = local.applicants.splice(0);
    try {
      // Read once: a claim with an earlier epoch's key and a later epoch's owner would never end.
      const owner = this.#model.owner();
      const key = keys.claim(id, owner);
      if (local.claimKey !== key) this.#lose(local);
      local.claimKey = key;
      const rejections = await writer.store((draft) => this.#decide(draft, id, owner, local, applicants), signal);
      for (const applicant of applicants) {
        const isDeleted = state.queueById(id) === undefined;
        const isGone = isDeleted || state.versionOf(key) === 0;
        const rejection = rejections.get(applicant) ?? (isGone ? goneError(isDeleted) : undefined);
        if (rejection !== undefined) applicant.reject(rejection);
        else {
          local.members.add(applicant.claimant);
          applicant.resolve();
        }
      }
    } catch (error) {
      for (const { reject } of applicants) reject(exchangeErrorOf(error));
      throw error;
    }
    if (!local.isSteppingBack) return;
    local.isSteppingBack = false;
    this.#elect(id);
  }

  #decide(
    draft: Draft,
    id: string,
    owner: CatalogOwner,
    local: QueueConsumers,
    applicants: readonly Applicant[],
  ): Map<Applicant, ExchangeError> {
    const { state } = draft;
    const { members } = local;
    const key = local.claimKey!;
    const queue = state.queueById(id);
    const rejections = new Map<Applicant, ExchangeError>();
    if (queue === undefined) {
      draft.delete(key);
      return rejections;
    }
    const claims = [...state.claimsOn(id)];
    const own = claims.find((claim) => claim.key === key);
    const others = claims.filter((claim) => claim !== own);
    let consumers = members.size;
    let isExclusive = members.values().next().value?.isExclusive ?? false;
    for (const applicant of applicants) {
      const isTaken = isExclusive || others.some((claim) => claim.isExclusive);
      const wantsAll = applicant.claimant.isExclusive;
      if (isTaken || (wantsAll && consumers + others.length > 0)) rejections.set(applicant, inUseError(queue));
      else {
        consumers += 1;
        isExclusive = wantsAll;
      }
    }
    const admitted = applicants.filter((applicant) => !rejections.has(applicant)).map(({ claimant }) => claimant);
    const priority = (queue.rules.hasTakeovers && firstOfHighest([...members, ...admitted])?.priority) || undefined;
    const stepsBack = local.active === undefined && !isHandingOver(local) && isOutranked(claims, key);
    local.isSteppingBack ||= stepsBack;
    if (consumers === 0) draft.delete(key);
    else if (
      own?.consumers !== consumers ||
      own.isExclusive !== isExclusive ||
      own.priority !== priority ||
      stepsBack
    ) {
      const rank = own === undefined || stepsBack ? Math.max(0, ...others.map((claim) => claim.rank)) + 1 : own.rank;
      draft.put(key, { queueId: id, consumers, isExclusive, rank, priority }, { ...owner, onFenced: "delete" });
      draft.check(queue.key);
      // This serializes the decisions that depend on the absence of other claims.
      if (own === undefined || isExclusive || stepsBack) draft.put(keys.use(id), { id, wasUsed: true });
    }
    return rejections;
  }

  /**
   * Chooses a queue's single active consumer. Nodes with consumers form a line, and the oldest consumer on the
   * first node is chosen. If the queue honours priorities (`hasTakeovers`), that node's consumer with the highest
   * priority is chosen instead. If another node has a higher priority still, the first node moves to the back of
   * the line.
   */
  #elect(id: string): void {
    const { state } = this.#model;
    const local = this.#local.get(id);
    const queue = state.queueById(id);
    if (local === undefined || !queue?.rules.isSingleActiveConsumer) return;
    const claims = [...state.claimsOn(id)];
    const isHere = queue.storage.kind === "exclusive" || isOldest(claims, local.claimKey);
    const mustYield = isOutranked(claims, local.claimKey);
    const members = isHere && !mustYield && !local.isSteppingBack ? [...local.members] : [];
    const wanted = queue.rules.hasTakeovers ? firstOfHighest(members) : members[0];
    if (wanted !== undefined && wanted === local.active) return;
    local.active?.setActive(false);
    local.active = undefined;
    if (wanted !== local.previous && isHandingOver(local)) local.previous!.whenSettled(() => this.#elect(id));
    else if (wanted !== undefined) {
      local.active = wanted;
      local.previous = wanted;
      wanted.setActive(true);
    } else if (mustYield && !local.isSteppingBack) void this.#sync(id);
  }

  #lose(local: QueueConsumers): void {
    const members = [...local.members];
    local.members.clear();
    for (const member of members) member.claimLost();
  }

  #changed(before: Entry | undefined, after: Entry | undefined): void {
    const { mirror, tasks } = this.#model;
    if (before?.kind === "queue" && (after?.kind !== "queue" || after.id !== before.id)) {
      const local = this.#local.get(before.id);
      if (local === undefined) return;
      const error = new ExchangeError("not-found", `${describe("queue", before.virtualHost, before.name)} was deleted`);
      for (const claimant of [...local.members, ...(local.browsers ?? [])]) claimant.cancelled(error);
      return;
    }
    const claim = after ?? before;
    if (claim?.kind !== "claim") return;
    const local = this.#local.get(claim.queueId);
    if (after === undefined && claim.key === local?.claimKey) this.#lose(local);
    // A write that timed out may take effect later.
    if (after !== undefined && this.#model.isOwner(claim.owner) && local?.running === undefined)
      void this.#sync(claim.queueId);
    // A snapshot may show a younger claim before an older one.
    const elect = () => this.#elect(claim.queueId);
    if (mirror.isSynced) elect();
    else if (local !== undefined)
      void tasks.runWithRetries("read claims", (signal) => mirror.reach(0, signal).then(elect));
  }
}

function isHandingOver({ previous, members }: QueueConsumers): boolean {
  return previous !== undefined && members.has(previous) && previous.hasUnsettled;
}

function isOldest(claims: readonly ClaimEntry[], key: string | undefined): boolean {
  return key !== undefined && claims.toSorted((one, other) => one.rank - other.rank)[0]?.key === key;
}

/**
 * Whether the node that `key` identifies is first in line to consume the queue, although another node
 * has a consumer with a higher priority.
 */
function isOutranked(claims: readonly ClaimEntry[], key: string | undefined): boolean {
  const own = claims.find((claim) => claim.key === key)?.priority ?? 0;
  return isOldest(claims, key) && claims.some(({ priority = 0 }) => priority > own);
}

function firstOfHighest(claimants: readonly Claimant[]): Claimant | undefined {
  return claimants.reduce((best, each) => (each.priority > best!.priority ? each : best), claimants[0]);
}

function inUseError({ virtualHost, name }: Queue): ExchangeError {
  return new ExchangeError("in-use", `${describe("queue", virtualHost, name)} in exclusive use`);
}

/**
 * Returns the error for a consumer whose registration has vanished. It is "not-found" only if the
 * queue was deleted, since clients give up after that error, but reconnect after "unavailable".
 */
function goneError(isDeleted: boolean): ExchangeError {
  return isDeleted
    ? new ExchangeError("not-found", "the queue was deleted")
    : new ExchangeError("unavailable", "this node lost its place in the cluster");
}
