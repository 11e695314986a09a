// Receives and settles jobs for callers without a lasting connection, under their ACLs and quotas.

import type { JobAction } from "@varve/api";
import type { JobLocation, TakenJob } from "@varve/client";
import { ClusterError, hasCode } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import { shuttingDown } from "../node-client.ts";
import { type Poll, PullQueue } from "../queues/pull-queue.ts";
import { hasAccess, requireAccess } from "./access.ts";
import type { Entries } from "./entries.ts";
import { type NamedHost, ownerOf, pinOf } from "./host.ts";
import type { Named } from "./named-entity.ts";
import type { PulledJob, PullOptions, Settlement, SettleResult } from "./pull-contract.ts";
import { decodeReceipt, encodeReceipts } from "./receipts.ts";
import { storedOf } from "./stored-entry.ts";

interface OpenQueue {
  readonly polls: PullQueue;
  entry: Named<unknown>;
  restoring: Promise<void> | undefined;
}

/**
 * The shortest lock with which jobs are acquired. A lock that expired during the request could put a
 * job into one response twice. If a client wants less, a second request shortens the lock.
 */
const acquireLockMsMin = 1_000;
const releaseCause = "the consumer released the message";

/**
 * Receives and acknowledges jobs for clients that poll, such as those of SQS and Pub/Sub. Polls and
 * acks are matched by queue id, so they never reach a new queue of the same name.
 */
export class Pulls {
  readonly #host: NamedHost;
  readonly #entries: Entries<unknown>;
  /**
   * The polling state of each queue that a client has polled on this node, by queue name. An entry is
   * removed when its queue is deleted.
   */
  readonly #queues = new Map<string, OpenQueue>();
  #watch: Disposable | undefined;

  constructor(host: NamedHost, entries: Entries<unknown>) {
    const { node } = host.gateway;
    this.#host = host;
    this.#entries = entries;
    node.signal.addEventListener("abort", () => {
      for (const { polls } of this.#queues.values()) polls.close(shuttingDown());
    });
  }

  async receive(caller: BusCaller, queue: Named<unknown>, options: PullOptions): Promise<readonly PulledJob[]> {
    const { limit, lockMs, jobsPerKey = 1, ignoresLaterLocks = false, signal } = options;
    const stored = storedOf(queue);
    requireAccess(caller, "read", stored);
    const untilMs = this.#host.gateway.ports.clock.monotonicMs() + options.waitMs;
    const open = await this.#open(queue);
    const quota = caller.session.quotasOf(caller.clientId).fetchQuota;
    const isAllowed = () => hasAccess(caller, "read", stored);
    const terms = { lockMs: Math.max(lockMs, acquireLockMsMin), jobsPerKey, ignoresLaterLocks };
    const jobs = await this.#poll(open, { ...terms, limit, untilMs, signal, quota, isAllowed });
    if (jobs.length === 0 && !isAllowed()) requireAccess(caller, "read", stored);
    if (lockMs < acquireLockMsMin) {
      const locations = jobs.map(({ location }) => location);
      await this.#acknowledge(queue, locations, { kind: "renew", lockMs });
    }
    const receipts = encodeReceipts(queue.id, jobs);
    return jobs.map(({ record, location }, at) => ({
      record,
      deliveryCount: location.deliveryCount,
      receipt: receipts[at]!,
    }));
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
      for (let at = 0; at < receipts.length; at += 1) {
        const receipt = receipts[at];
        if (receipt?.queueId !== id || receipt.partition >= known.partitionCount) continue;
        indexes.push(at);
        const { partition, offset, memberId, deliveryCount, leaderEpoch } = receipt;
        locations.push({ topic, topicId, partition, offset, memberId, deliveryCount, leaderEpoch });
      }
      const settled = await this.#acknowledge(current, locations, settlement);
      for (let at = 0; at < indexes.length; at += 1) results[indexes[at]!] = settled[at]!;
      return results;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      return results.map((result) => (result === "malformed" ? result : error));
    }
  }

  /**
   * Recreates the queue's share group if an operator has deleted it.
   * @throws if the queue itself is gone.
   */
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
    const polls = new PullQueue({
      clock: ports.clock,
      jobs: node.connected!.raw.jobs,
      closing: node.signal,
      topic,
      pin: pinOf(this.#host, queue),
      groupId: queue.groupId!,
      ifOwner: ownerOf(this.#host, queue),
      // The queue's creation has fixed its start, so this applies only to a position that was lost.
      from: "earliest",
    });
    const open: OpenQueue = { polls, entry: current, restoring: undefined };
    this.#queues.set(name, open);
    return open;
  }

  /** Polls a queue for jobs. If its share group is missing, this recreates the group and polls once more. */
  async #poll(open: OpenQueue, poll: Poll): Promise<readonly TakenJob[]> {
    try {
      return await open.polls.poll(poll);
    } catch (error) {
      if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
      await this.#restore(open);
      return open.polls.poll(poll);
    }
  }

  /**
   * Sends acks to the queue's leaders.
   * @returns one result per job, once each ack is durable or has failed.
   */
  async #acknowledge(
    queue: Named<unknown>,
    locations: readonly JobLocation[],
    how: Settlement,
  ): Promise<SettleResult[]> {
    const { node } = this.#host.gateway;
    const { jobs } = (await node.client()).raw;
    const action: JobAction = how.kind === "release" ? { ...how, delayMs: how.delayMs, cause: releaseCause } : how;
    const options = { pin: pinOf(this.#host, queue), signal: node.signal };
    return (await jobs.acknowledge(queue.groupId!, locations, action, options)).map((failure) => {
      if (failure === undefined) return "done";
      return failure.code === "INVALID_RECORD_STATE" ? "stale" : new ClusterError(failure.code, failure.message);
    });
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

  /**
   * Fails a queue's polls if a linearizable read confirms its deletion. The cache alone may just be behind the
   * queue's creation.
   */
  async #closeIfDeleted(open: OpenQueue): Promise<void> {
    // If the read fails, the queue's next poll fails too.
    const current = await this.#entries.get(open.entry.name, this.#host.gateway.node.signal).catch(() => open.entry);
    if (current?.id !== open.entry.id) this.#close(open);
  }

  #close(open: OpenQueue): void {
    const { polls, entry } = open;
    if (this.#queues.get(entry.name) === open) this.#queues.delete(entry.name);
    polls.close(deletedError(entry));
  }
}

function deletedError({ groupId }: Named<unknown>): ClusterError {
  return new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `queue ${groupId} was deleted`);
}
