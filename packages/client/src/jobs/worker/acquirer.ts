// Asks the partitions' leaders for as many jobs as the worker wants, with one request per broker in flight.
//
// Brokers with a backlog take turns, and their requests add up to what the worker wants. The other
// brokers each have standing credit. If several of those respond at once, the surplus jobs go back.
//
// When a partition withholds a suspect, a job that may have killed workers, the worker finishes what it
// holds and then asks that partition alone, one response at a time, until no suspect is left there.

import type { AcquiredJobs, Outcome } from "@varve/api";
import { acquireRecordsMax, ClusterError, type NodeId, type PartitionId, toFailure } from "@varve/model";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import type { Wait, WaitCause } from "../../base/retries/wait-warnings.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { entriesPerCallMax } from "../../connection/routing/leader-calls.ts";
import { forEachJob, storedCodecsOf } from "./acquired-jobs.ts";
import type { JobSelection } from "./job-selection.ts";
import { type Grant, Lease } from "./lease.ts";
import { LostJobs, type LostJobsOptions } from "./lost-jobs.ts";
import type { PrefetchBuffer } from "./prefetch-buffer.ts";
import type { QueuePartition } from "./queue-partitions.ts";
import type { SuspectTurns, TurnTaker } from "./suspect-turns.ts";

/** Standing credit outlasts the demand for at most this long, so that short jobs need no interrupt. */
const staleCreditMs = 100;
/** A broker holds the request of a user over its quota for up to this much longer. */
export const throttleMsMax = 5_000;
/** The size limit of an acquire response. The first job may exceed it. */
export const acquireBytesMax = 1_048_576;
/** A worker acquires no jobs while this many acks are unconfirmed. */
const unsettledAcksMax = 20_000;

/** How long ordinary jobs may keep a suspect waiting. Having run this long, they are unlikely to kill the worker. */
const drainMsMax = 30_000;
const drainPollMs = 100;

export interface AcquirerOptions extends LostJobsOptions {
  readonly context: ClientContext;
  /** Jobs in progress at once. */
  readonly concurrency: number;
  readonly buffer: PrefetchBuffer;
  readonly turns: SuspectTurns;
  readonly selection: JobSelection | undefined;
  readonly onPositioned: () => void;
  readonly onJobs: (partition: QueuePartition) => void;
  readonly onSuspects: (partition: QueuePartition) => void;
  readonly onFailure: (error: unknown) => void;
}

interface Source {
  /** The last response was full, or may have been cut short by its size. */
  hasBacklog: boolean;
  request: { readonly sentAtMs: number; readonly reserved: number; readonly done: Promise<void> } | undefined;
  /** The partitions of its last request, and their ids. */
  asked: readonly QueuePartition[];
  ids: readonly PartitionId[];
  /** Where the next request starts, if it cannot name all partitions. */
  rotation: number;
}

/** A partition with suspects. */
interface Focus {
  readonly partition: QueuePartition;
  /** Until when the worker waits for ordinary jobs (monotonic). Set when its turn begins. */
  drainUntilMs?: number;
}

export class Acquirer implements TurnTaker {
  readonly lost: LostJobs;
  readonly #options: AcquirerOptions;
  /** The least recently asked first. */
  readonly #sources = new Map<NodeId, Source>();
  readonly #alarm: Alarm;
  readonly #waits = new WeakMap<QueuePartition, Wait>();
  #focus: Focus | undefined;
  #isScheduled = false;
  #isStopped = false;

  constructor(options: AcquirerOptions) {
    this.#options = options;
    this.lost = new LostJobs(options);
    this.#alarm = new Alarm(options.context.ports.clock, () => this.wake());
    options.turns.takers.add(this);
  }

  get isUnsettled(): boolean {
    const { acks, leases } = this.#options;
    return (
      [...this.#sources.values()].some(({ request }) => request !== undefined) ||
      acks.unsettled > 0 ||
      leases.holdsSuspects
    );
  }

  get holdsJobs(): boolean {
    return this.#options.leases.held > 0;
  }

  /** Sends the requests that are due, at the end of this turn of the event loop. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.context.ports.clock.defer(() => this.#sendDue());
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#options.turns.takers.delete(this);
    this.#options.turns.pass(this);
    this.#alarm.cancel();
    this.interrupt();
    await Promise.all([...this.#sources.values()].map(({ request }) => request?.done));
  }

  /** Withdraws the standing credit. The requests that follow find any lasting error. */
  interrupt(): void {
    for (const leader of this.#sources.keys()) this.#options.partitions.subscriptionAt(leader).interrupt();
  }

  #sendDue(): void {
    const { context, buffer, acks, turns } = this.#options;
    this.#isScheduled = false;
    if (this.#isStopped) return;
    if (acks.unsettled >= unsettledAcksMax || turns.excludes(this)) return this.interrupt();
    const nowMs = context.ports.clock.monotonicMs();
    const byLeader = this.#partitionsByLeader(nowMs);
    if (this.#focus !== undefined && this.#sendFocused(this.#focus, byLeader, nowMs)) return;
    const { wanted, ahead } = buffer;
    const sources = [...this.#sources].filter(([leader]) => byLeader.has(leader));
    const backlogged = sources.filter(([, { hasBacklog }]) => hasBacklog).length;
    let free = wanted - this.#reserved(nowMs);
    for (const [leader, source] of sources) {
      const partitions = byLeader.get(leader)!;
      if (source.request !== undefined) {
        const staleAtMs = source.request.sentAtMs + staleCreditMs;
        if (wanted > 0 && isSameList(partitions, source.asked) && !partitions.some(this.lost.isInDoubt)) continue;
        if (nowMs < staleAtMs) this.#alarm.at(staleAtMs);
        else this.#options.partitions.subscriptionAt(leader).interrupt();
        continue;
      }
      const share = Math.ceil(Math.max(wanted, ahead) / (source.hasBacklog ? backlogged : sources.length));
      // Waiting until half a share is free keeps the batches large.
      const count = source.hasBacklog
        ? free * 2 >= Math.min(share, ahead)
          ? Math.min(share, free)
          : 0
        : Math.min(share, wanted);
      const isPositioned = partitions.every((partition) => partition.isPositioned);
      if (count <= 0 && isPositioned) continue;
      const maxRecords = Math.min(Math.max(1, count), acquireRecordsMax);
      const reserved = source.hasBacklog ? maxRecords : 0;
      const maxWaitMs = source.hasBacklog || !isPositioned ? 0 : Number.POSITIVE_INFINITY;
      free -= reserved;
      source.request = {
        sentAtMs: nowMs,
        reserved,
        done: this.#acquire(leader, source, partitions, maxRecords, maxWaitMs),
      };
      if (reserved > 0) this.#alarm.at(nowMs + silentMsMax);
      // The credit covers only a part of so many partitions, and must move on.
      if (partitions.length > entriesPerCallMax) this.#alarm.at(nowMs + staleCreditMs);
      this.#sources.delete(leader);
      this.#sources.set(leader, source);
    }
  }

  /** @returns false if the worker may go back to its other partitions. */
  #sendFocused(focus: Focus, byLeader: ReadonlyMap<NodeId, readonly QueuePartition[]>, nowMs: number): boolean {
    const { buffer, turns, concurrency } = this.#options;
    const { partition } = focus;
    const { leader } = partition;
    const takers = [...turns.takers];
    turns.take(this);
    focus.drainUntilMs ??= nowMs + drainMsMax;
    // The other workers do not wake this one.
    this.#alarm.at(nowMs + drainPollMs);
    for (const taker of takers) taker.interrupt();
    if (takers.some(({ isUnsettled }) => isUnsettled)) return true;
    if (leader === undefined || !byLeader.get(leader)?.includes(partition)) {
      this.#endFocus();
      return false;
    }
    if (buffer.wanted > 0 && (nowMs >= focus.drainUntilMs || !takers.some(({ holdsJobs }) => holdsJobs))) {
      const source = this.#sources.get(leader)!;
      source.request = {
        sentAtMs: nowMs,
        reserved: 0,
        done: this.#acquire(leader, source, [partition], concurrency, 0),
      };
    }
    return true;
  }

  #endFocus(): void {
    this.#focus = undefined;
    this.#options.turns.pass(this);
  }

  /** Leaves out the partitions in backoff. */
  #partitionsByLeader(nowMs: number): ReadonlyMap<NodeId, readonly QueuePartition[]> {
    const byLeader = new Map<NodeId, QueuePartition[]>();
    for (const partition of this.#options.partitions.all) {
      const { leader, acquireRetry } = partition;
      if (leader === undefined) {
        this.#waiting(partition, {
          code: "LEADER_NOT_AVAILABLE",
          message: `${partition.topic}-${partition.partition} has no leader`,
        });
        continue;
      }
      if (this.lost.isInDoubt(partition) && this.#isAskedElsewhere(partition)) continue;
      if (nowMs < acquireRetry.retryAtMs) this.#alarm.at(acquireRetry.retryAtMs);
      else if (byLeader.has(leader)) byLeader.get(leader)!.push(partition);
      else byLeader.set(leader, [partition]);
      if (!this.#sources.has(leader))
        this.#sources.set(leader, { hasBacklog: false, request: undefined, asked: [], ids: [], rotation: 0 });
    }
    return byLeader;
  }

  #isAskedElsewhere(partition: QueuePartition): boolean {
    for (const [leader, { request, asked }] of this.#sources)
      if (leader !== partition.leader && request !== undefined && asked.includes(partition)) return true;
    return false;
  }

  /** The jobs that are on their way. A silent broker's do not count, so it cannot idle the worker. */
  #reserved(nowMs: number): number {
    let reserved = 0;
    for (const { request } of this.#sources.values()) {
      if (request === undefined || request.reserved === 0 || nowMs >= request.sentAtMs + silentMsMax) continue;
      reserved += request.reserved;
      this.#alarm.at(request.sentAtMs + silentMsMax);
    }
    return reserved;
  }

  async #acquire(
    leader: NodeId,
    source: Source,
    led: readonly QueuePartition[],
    maxRecords: number,
    maxWaitMs: number,
  ): Promise<void> {
    const { context, groupId, memberId, from, partitions } = this.#options;
    source.rotation = source.rotation + entriesPerCallMax < led.length ? source.rotation + entriesPerCallMax : 0;
    const asked = led.slice(source.rotation, source.rotation + entriesPerCallMax);
    const isFocused = this.#focus !== undefined;
    // Prefetched jobs and unsent acks make even one handler a neighbour.
    const concurrency = isFocused ? 1 : Math.max(2, this.#options.concurrency);
    const limits = { maxRecords, maxBytes: acquireBytesMax, maxWaitMs, concurrency };
    const storedCodecs = storedCodecsOf(context.ports.compression);
    // The subscription sends the list only when it is another object.
    if (!isSameList(asked, source.asked)) Object.assign(source, { asked, ids: asked.map(({ id }) => id) });
    if (asked.some(this.lost.isInDoubt)) {
      for (const [partition, failure] of await this.lost.returnAt(leader, asked))
        this.#onOutcome(partition, { kind: "failed", failure }, 0, false);
      source.request = undefined;
      return this.wake();
    }
    const filter = this.#options.selection?.filter;
    const request = {
      groupId,
      memberId,
      partitions: source.ids,
      from,
      storedCodecs,
      ...limits,
      ...(filter && { filter }),
    };
    const sentAtMs = context.ports.clock.monotonicMs();
    const outcomes = await partitions.subscriptionAt(leader).call({
      partitions: asked,
      outcomeCount: asked.length,
      throttleMs: throttleMsMax,
      isWaiting: maxWaitMs > 0,
      send: (subscription) => subscription.acquire(request),
    });
    const received = outcomes.flatMap((outcome, at) => this.#onOutcome(asked[at]!, outcome, sentAtMs, isFocused));
    // A response lists its jobs by partition and offset.
    if (received.some(({ priority }) => priority !== 0)) received.sort((one, other) => other.priority - one.priority);
    let bytes = 0;
    for (const lease of received) {
      bytes += lease.grant.jobBytes;
      this.#options.buffer.push(lease);
    }
    const suspected = asked[outcomes.findIndex((outcome) => outcome.kind === "ok" && outcome.value.hasSuspects)];
    if (isFocused && suspected === undefined) this.#endFocus();
    if (suspected !== undefined && this.#focus === undefined) {
      this.#focus = { partition: suspected };
      this.#options.onSuspects(suspected);
    }
    source.hasBacklog = received.length >= maxRecords || bytes >= acquireBytesMax / 2;
    source.request = undefined;
    this.wake();
  }

  #onOutcome(
    partition: QueuePartition,
    outcome: Outcome<AcquiredJobs>,
    sentAtMs: number,
    isFocused: boolean,
  ): readonly Lease[] {
    const { partitions, onPositioned, onFailure } = this.#options;
    try {
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
      const leases = this.#receive(partition, outcome.value, sentAtMs, isFocused);
      partition.acquireRetry.reset();
      this.#waits.delete(partition);
      // A throttled request never reached the queue, and has no lock duration.
      if (!partition.isPositioned && outcome.value.lockMs > 0) {
        partition.isPositioned = true;
        onPositioned();
      }
      return leases;
    } catch (error) {
      const failure = toFailure(error);
      // The jobs of a corrupt response return when their locks expire, so that their deliveries count.
      if (outcome.kind === "failed") this.lost.acquireFailed(partition);
      if (this.#isStopped) return [];
      if (partitions.backOff(partition, partition.acquireRetry, failure)) this.#waiting(partition, failure);
      else
        onFailure(
          new ClusterError(
            failure.code,
            `${partition.topic}-${partition.partition}: ${messageWithTopic(failure, partition.topic)}`,
          ),
        );
      return [];
    }
  }

  #waiting(partition: QueuePartition, cause: WaitCause): void {
    const { context, groupId } = this.#options;
    const wait =
      this.#waits.get(partition) ??
      context.waits.track(`a worker of queue ${groupId} is waiting for jobs of ${partition.topic}`);
    this.#waits.set(partition, wait);
    wait.retrying(cause);
  }

  /** @throws {ClusterError} CORRUPT_MESSAGE */
  #receive(partition: QueuePartition, jobs: AcquiredJobs, sentAtMs: number, isFocused: boolean): readonly Lease[] {
    const { ranges, lockMs, waitedMs } = jobs;
    const { context, leases, selection } = this.#options;
    if (ranges.length === 0) return [];
    const receivedAtMs = context.ports.clock.monotonicMs();
    const lockedAtMs = Math.min(sentAtMs + waitedMs, receivedAtMs);
    const grant: Grant = {
      partition,
      lockMs,
      lockedAtMs,
      receivedAtMs,
      brokerTimeMs: jobs.timeMs,
      jobBytes: 0,
      hasSuspects: isFocused && jobs.hasSuspects,
    };
    const received: Lease[] = [];
    const unwanted: Lease[] = [];
    const receive = (record: ConsumerRecord, count: number) =>
      (selection?.accepts(record) === false ? unwanted : received).push(new Lease(leases, grant, record, count));
    const bytes = forEachJob(context.ports, partition, jobs, receive);
    grant.jobBytes = Math.ceil(bytes / (received.length + unwanted.length));
    for (const lease of unwanted) leases.giveBack(lease);
    for (const lease of received) leases.add(lease);
    this.#options.onJobs(partition);
    return received;
  }
}

function isSameList<Item>(one: readonly Item[], other: readonly Item[]): boolean {
  return one.length === other.length && one.every((item, at) => item === other[at]);
}
