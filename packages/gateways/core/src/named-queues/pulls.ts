// Receives and settles jobs for callers without a lasting connection, under their ACLs and quotas.

import type { JobLocation, TakenJob } from "@varve/client";
import { ClusterError, featureLevels } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import { hasCode } from "../error-codes.ts";
import { awaitQuota, debtMsMax, throttledMsMax } from "../fairness/quota-wait.ts";
import { shuttingDown } from "../node-client.ts";
import { consumedBytes } from "../records/record-size.ts";
import { hasAccess, requireAccess } from "./access.ts";
import type { Named, PulledJob, PullOptions, Settlement, SettleResult } from "./contract.ts";
import type { Entries } from "./entries.ts";
import { type NamedHost, ownerOf, pinOf } from "./host.ts";
import { type Poll, PullQueue } from "./pull-queue.ts";
import { decodeReceipt, encodeReceipt } from "./receipts.ts";
import { Settler } from "./settler.ts";
import { storedOf } from "./stored-entry.ts";

interface OpenQueue {
  readonly polls: PullQueue;
  entry: Named<unknown>;
  restoring: Promise<void> | undefined;
}

/** A lock that ended while its acquire ran could put a job into one response twice. */
const acquireLockMsMin = 1_000;

export class Pulls {
  readonly #host: NamedHost;
  readonly #entries: Entries<unknown>;
  readonly #settler: Settler;
  /** By name. */
  readonly #queues = new Map<string, OpenQueue>();
  #watch: Disposable | undefined;

  constructor(host: NamedHost, entries: Entries<unknown>) {
    const { node } = host.gateway;
    this.#host = host;
    this.#entries = entries;
    this.#settler = new Settler(host);
    node.signal.addEventListener("abort", () => {
      for (const { polls } of this.#queues.values()) void polls.close(shuttingDown());
    });
  }

  async receive(caller: BusCaller, queue: Named<unknown>, options: PullOptions): Promise<readonly PulledJob[]> {
    const { limit, lockMs, jobsPerKey = 1, ignoresLaterLocks = false, signal } = options;
    const { clock } = this.#host.gateway.ports;
    const { fetchQuota } = caller.session.quotasOf(caller.clientId);
    const stored = storedOf(queue);
    requireAccess(caller, "read", stored);
    const untilMs = clock.monotonicMs() + options.waitMs;
    const open = await this.#open(queue);
    const maxBytes = Number.isFinite(fetchQuota.bytesPerSecond) ? fetchQuota.bytesPerSecond : undefined;
    if (!(await awaitQuota(clock, fetchQuota, untilMs + throttledMsMax, signal).catch(() => false))) return [];
    const terms = { lockMs: Math.max(lockMs, acquireLockMsMin), jobsPerKey, ignoresLaterLocks, maxBytes };
    const jobs = await this.#poll(open, { ...terms, limit, signal }, untilMs);
    if (jobs.length === 0) return [];
    // An older leader recreates a group that an operator has deleted, with a delivery limit that would drop jobs.
    const isUnchecked = this.#host.cluster.featureLevel() < featureLevels.queueOwners;
    if (isUnchecked && jobs.some(({ location }) => location.deliveryCount > 1)) this.#restore(open).catch(() => {});
    // The permission may have been revoked during the wait.
    if (signal.aborted || !hasAccess(caller, "read", stored) || fetchQuota.delayMs() > debtMsMax) {
      open.polls.giveBack(jobs);
      requireAccess(caller, "read", stored);
      return [];
    }
    if (maxBytes !== undefined) fetchQuota.charge(jobs.reduce((bytes, job) => bytes + consumedBytes(job.record), 0));
    if (lockMs < acquireLockMsMin) {
      const locations = jobs.map(({ location }) => location);
      await this.#settler.settle(queue, locations, { kind: "renew", lockMs });
    }
    return jobs.map((job) => pulledJobOf(queue, job));
  }

  async settle(
    caller: BusCaller,
    queue: Named<unknown>,
    texts: readonly string[],
    settlement: Settlement,
  ): Promise<readonly SettleResult[]> {
    const { node } = this.#host.gateway;
    requireAccess(caller, "read", storedOf(queue));
    const receipts = texts.map(decodeReceipt);
    const results = receipts.map((receipt): SettleResult => (receipt === undefined ? "malformed" : "stale"));
    try {
      // The caller's entry may be a deleted namesake of the receipts' queue.
      const hasOthers = receipts.some((receipt) => receipt !== undefined && receipt.queueId !== queue.id);
      const current = hasOthers ? await this.#entries.get(queue.name, node.signal) : queue;
      if (current === undefined) return results;
      if (current.id !== queue.id) requireAccess(caller, "read", storedOf(current));
      const { id, topic, topicId } = current;
      const { partitionCount } = await this.#entries.topics.require(current, node.signal);
      const isUnknown = receipts.some((receipt) => receipt?.queueId === id && receipt.partition >= partitionCount);
      if (isUnknown) await this.#host.cluster.catchUp(node.signal);
      const known = await this.#entries.topics.require(current, node.signal);
      const indexes: number[] = [];
      const locations: JobLocation[] = [];
      for (const [at, receipt] of receipts.entries()) {
        if (receipt?.queueId !== id || receipt.partition >= known.partitionCount) continue;
        indexes.push(at);
        locations.push({ ...receipt, topic, topicId });
      }
      const settled = await this.#settler.settle(current, locations, settlement);
      for (const [at, index] of indexes.entries()) results[index] = settled[at]!;
      return results;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      return results.map((result) => (result === "malformed" ? result : error));
    }
  }

  /** Gives the queue its group again if an operator has deleted that. @throws if the queue itself is gone. */
  async restoreGroup(queue: Named<unknown>, signal: AbortSignal): Promise<void> {
    if (!(await this.#entries.restoreGroup(queue.name, storedOf(queue), signal))) throw deletedError(queue);
  }

  async #open(queue: Named<unknown>): Promise<OpenQueue> {
    const { ports, node } = this.#host.gateway;
    const { name, id, topic } = queue;
    if (this.#queues.get(name)?.entry.id === id) return this.#queues.get(name)!;
    this.#watch ??= this.#entries.watch((changed, entry) => this.#changed(changed, entry));
    await this.#entries.topics.require(queue, node.signal);
    const current = await this.#entries.get(name, node.signal);
    node.signal.throwIfAborted();
    if (current?.id !== id) throw deletedError(queue);
    const known = this.#queues.get(name);
    if (known?.entry.id === id) return known;
    if (known !== undefined) this.#close(known);
    const { id: groupId, from } = storedOf(queue).group!;
    const polls = new PullQueue({
      clock: ports.clock,
      jobs: node.connected!.raw.jobs,
      closing: node.signal,
      topic,
      pin: pinOf(this.#host, queue),
      groupId,
      ifOwner: ownerOf(this.#host, queue),
      from,
    });
    const open: OpenQueue = { polls, entry: current, restoring: undefined };
    this.#queues.set(name, open);
    return open;
  }

  /** Restores the group if a take does not find it. */
  async #poll(open: OpenQueue, poll: Omit<Poll, "waitMs">, untilMs: number): Promise<readonly TakenJob[]> {
    const { ports } = this.#host.gateway;
    const once = () => open.polls.poll({ ...poll, waitMs: Math.max(0, untilMs - ports.clock.monotonicMs()) });
    try {
      return await once();
    } catch (error) {
      if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
      await this.#restore(open);
      return once();
    }
  }

  #restore(open: OpenQueue): Promise<void> {
    open.restoring ??= this.restoreGroup(open.entry, this.#host.gateway.node.signal).finally(() => {
      open.restoring = undefined;
    });
    return open.restoring;
  }

  #changed(name: string, entry: Named<unknown> | undefined): void {
    const open = this.#queues.get(name);
    if (open === undefined) return;
    if (entry?.id === open.entry.id) open.entry = entry;
    else void this.#closeIfDeleted(open);
  }

  /** This node's copy may still be catching up with the queue's creation. */
  async #closeIfDeleted(open: OpenQueue): Promise<void> {
    // If the read fails, its next take fails too.
    const current = await this.#entries.get(open.entry.name, this.#host.gateway.node.signal).catch(() => open.entry);
    if (current?.id !== open.entry.id) this.#close(open);
  }

  #close(open: OpenQueue): void {
    const { polls, entry } = open;
    if (this.#queues.get(entry.name) === open) this.#queues.delete(entry.name);
    void polls.close(deletedError(entry));
  }
}

function pulledJobOf({ id }: Named<unknown>, { record, location }: TakenJob): PulledJob {
  return { record, deliveryCount: location.deliveryCount, receipt: encodeReceipt(id, location) };
}

function deletedError({ groupId }: Named<unknown>): ClusterError {
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `queue ${groupId} was deleted`);
}
