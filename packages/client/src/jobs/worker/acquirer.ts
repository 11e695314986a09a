// Asks the partitions' leaders for as many jobs as the worker wants, with one request per broker in flight.
//
// The requests to brokers with a backlog add up to what the worker wants. Each other broker has a request
// that waits there until jobs arrive. If several of those respond at once, surplus jobs return to the queue.
//
// When a partition withholds a suspect, a job that may have killed workers, the worker finishes what it
// holds and then asks that partition alone, one response at a time, until no suspect is left there.

import type { AcquiredJobs, Outcome } from "@varve/api";
import { acquireRecordsMax, ClusterError, isSameList, type NodeId, type PartitionId, toFailure } from "@varve/model";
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
import type { SuspectLock, SuspectRunner } from "./suspect-lock.ts";

/**
 * The minimum age at which a worker interrupts a long poll for jobs that no longer fits its needs, for
 * example because all its handlers are busy. With short jobs a handler is free again within this time,
 * which saves the interrupt.
 */
const staleRequestMs = 100;
/** The longest extra time for which a broker holds a request whose user is over its quota. */
export const throttleMsMax = 5_000;
/** The size limit of an acquire response. The first job may exceed it. */
export const acquireBytesMax = 1_048_576;
/** A worker acquires no jobs while this many acks are unconfirmed. */
const unsettledAcksMax = 20_000;

/**
 * A job that is suspected of crashing workers runs apart from other jobs, so that a new crash can be
 * blamed on it. This is the longest that a worker waits for those other jobs to finish. Any that have
 * run this long are unlikely to cause a crash themselves.
 */
const drainMsMax = 30_000;
const drainPollMs = 100;

export interface AcquirerOptions extends LostJobsOptions {
  readonly context: ClientContext;
  /** How many jobs the worker runs at once. */
  readonly concurrency: number;
  /** The most jobs in one handler call. Requests ask for whole batches where they can. */
  readonly batchSize: number;
  readonly buffer: PrefetchBuffer;
  readonly suspectLock: SuspectLock;
  readonly selection: JobSelection | undefined;
  /** Called when an acquire request first succeeds in a partition. From then on, the queue has a start offset there. */
  readonly onPositioned: () => void;
  readonly onJobs: (partition: QueuePartition) => void;
  /**
   * Called when a partition has jobs that are suspected of crashing workers, and this worker starts to
   * run them apart from other jobs.
   */
  readonly onSuspects: (partition: QueuePartition) => void;
  readonly onFailure: (error: unknown) => void;
}

/** What a worker remembers about its acquire requests to one leader. */
interface LeaderState {
  /**
   * Whether the leader probably has more jobs ready: its last response reached the job limit or half the
   * byte limit.
   */
  hasBacklog: boolean;
  /** The acquire request in flight at this leader. `reserved` is how many jobs it is expected to bring. */
  request: { readonly sentAtMs: number; readonly reserved: number; readonly done: Promise<void> } | undefined;
  /** The partitions that the last acquire request to this leader named. */
  asked: readonly QueuePartition[];
  /** The ids of the partitions in `asked`, in the same order. */
  ids: readonly PartitionId[];
  /**
   * The index of the first partition in the last request. It rotates when the leader has more partitions
   * than one request can name.
   */
  rotation: number;
}

/** The partition from which a worker acquires exclusively, because jobs there are suspected of crashing workers. */
interface Isolation {
  readonly partition: QueuePartition;
  /**
   * Until when the worker waits for its ordinary jobs to finish, before it runs jobs that are suspected
   * of crashing workers. On the monotonic clock; unset until the wait begins.
   */
  drainUntilMs?: number;
}

/**
 * Acquires as many jobs from the partitions' leaders as a worker's prefetch buffer wants, with at most
 * one request in flight per leader.
 *
 * If a leader reports jobs that are suspected of crashing workers, other jobs are allowed to finish
 * before the suspected jobs are acquired. A new crash is then not blamed on healthy jobs.
 */
export class Acquirer implements SuspectRunner {
  readonly lost: LostJobs;
  readonly #options: AcquirerOptions;
  /** The acquire state of each leader. The least recently asked leader comes first, so that none starves. */
  readonly #sources = new Map<NodeId, LeaderState>();
  readonly #alarm: Alarm;
  readonly #waits = new WeakMap<QueuePartition, Wait>();
  #isolation: Isolation | undefined;
  #isScheduled = false;
  #isStopped = false;

  constructor(options: AcquirerOptions) {
    this.#options = options;
    this.lost = new LostJobs(options);
    this.#alarm = new Alarm(options.context.ports.clock, () => this.wake());
    options.suspectLock.runners.add(this);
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

  /** Schedules the acquire requests that are due for the end of this turn of the event loop. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.context.ports.clock.defer(() => this.#sendDue());
  }

  /** Stops acquiring jobs for good. Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#options.suspectLock.runners.delete(this);
    this.#options.suspectLock.release(this);
    this.#alarm.cancel();
    this.interrupt();
    await Promise.all([...this.#sources.values()].map(({ request }) => request?.done));
  }

  /**
   * Makes the acquire requests that are waiting for jobs respond now. The requests that replace them
   * notice any lasting error, such as a revoked permission.
   */
  interrupt(): void {
    for (const leader of this.#sources.keys()) this.#options.partitions.subscriptionAt(leader).interrupt();
  }

  #sendDue(): void {
    const { context, buffer, acks, suspectLock, batchSize } = this.#options;
    this.#isScheduled = false;
    if (this.#isStopped) return;
    if (acks.unsettled >= unsettledAcksMax || suspectLock.excludes(this)) return this.interrupt();
    const nowMs = context.ports.clock.monotonicMs();
    const byLeader = this.#partitionsByLeader(nowMs);
    if (this.#isolation !== undefined && this.#sendIsolated(this.#isolation, byLeader, nowMs)) return;
    const { wanted, ahead } = buffer;
    const sources = [...this.#sources].filter(([leader]) => byLeader.has(leader));
    const backlogged = sources.filter(([, { hasBacklog }]) => hasBacklog).length;
    let free = wanted - this.#reserved(nowMs);
    for (const [leader, source] of sources) {
      const partitions = byLeader.get(leader)!;
      if (source.request !== undefined) {
        const staleAtMs = source.request.sentAtMs + staleRequestMs;
        if (wanted > 0 && isSameList(partitions, source.asked) && !partitions.some(this.lost.isInDoubt)) continue;
        if (nowMs < staleAtMs) this.#alarm.at(staleAtMs);
        else this.#options.partitions.subscriptionAt(leader).interrupt();
        continue;
      }
      const sharers = source.hasBacklog ? backlogged : sources.length;
      const share = Math.ceil(Math.max(wanted, ahead) / sharers / batchSize) * batchSize;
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
      // One request cannot name so many partitions, so it must soon make way for one that names the others.
      if (partitions.length > entriesPerCallMax) this.#alarm.at(nowMs + staleRequestMs);
      this.#sources.delete(leader);
      this.#sources.set(leader, source);
    }
  }

  /**
   * Acquires the jobs that are suspected of crashing workers, once the client's other jobs have
   * finished.
   * @returns false if their partition is unavailable, so that normal acquiring resumes.
   */
  #sendIsolated(
    isolation: Isolation,
    byLeader: ReadonlyMap<NodeId, readonly QueuePartition[]>,
    nowMs: number,
  ): boolean {
    const { buffer, suspectLock, concurrency } = this.#options;
    const { partition } = isolation;
    const { leader } = partition;
    const runners = [...suspectLock.runners];
    suspectLock.take(this);
    isolation.drainUntilMs ??= nowMs + drainMsMax;
    // The other workers do not wake this one.
    this.#alarm.at(nowMs + drainPollMs);
    for (const runner of runners) runner.interrupt();
    if (runners.some(({ isUnsettled }) => isUnsettled)) return true;
    if (leader === undefined || !byLeader.get(leader)?.includes(partition)) {
      this.#endIsolation();
      return false;
    }
    if (buffer.wanted > 0 && (nowMs >= isolation.drainUntilMs || !runners.some(({ holdsJobs }) => holdsJobs))) {
      const source = this.#sources.get(leader)!;
      source.request = {
        sentAtMs: nowMs,
        reserved: 0,
        done: this.#acquire(leader, source, [partition], concurrency, 0),
      };
    }
    return true;
  }

  #endIsolation(): void {
    this.#isolation = undefined;
    this.#options.suspectLock.release(this);
  }

  /** Groups the partitions that may be asked for jobs now by their leader. Partitions in backoff are left out. */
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

  /**
   * How many jobs the acquire requests in flight are expected to bring. Requests to a silent broker do
   * not count, or that broker would leave the worker idle.
   */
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
    source: LeaderState,
    led: readonly QueuePartition[],
    maxRecords: number,
    maxWaitMs: number,
  ): Promise<void> {
    const { context, groupId, memberId, from, partitions } = this.#options;
    source.rotation = source.rotation + entriesPerCallMax < led.length ? source.rotation + entriesPerCallMax : 0;
    const asked = led.slice(source.rotation, source.rotation + entriesPerCallMax);
    const isIsolating = this.#isolation !== undefined;
    // A concurrency of 1 tells the leader that a job runs alone. With prefetched jobs and unsent acks, that is not
    // true even of a worker with one handler.
    const concurrency = isIsolating ? 1 : Math.max(2, this.#options.concurrency);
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
    const byPartition = outcomes.map((outcome, at) => this.#onOutcome(asked[at]!, outcome, sentAtMs, isIsolating));
    // `concat` copies whole arrays, whereas `flatMap` adds their items one by one.
    const received = ([] as Lease[]).concat(...byPartition);
    // A response lists its jobs by partition and offset.
    if (received.some(({ priority }) => priority !== 0)) received.sort((one, other) => other.priority - one.priority);
    let bytes = 0;
    for (const lease of received) bytes += lease.grant.jobBytes;
    this.#options.buffer.push(received);
    const suspected = asked[outcomes.findIndex((outcome) => outcome.kind === "ok" && outcome.value.hasSuspects)];
    if (isIsolating && suspected === undefined) this.#endIsolation();
    if (suspected !== undefined && this.#isolation === undefined) {
      this.#isolation = { partition: suspected };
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
    isIsolating: boolean,
  ): readonly Lease[] {
    const { partitions, onPositioned, onFailure } = this.#options;
    try {
      if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
      const leases = this.#receive(partition, outcome.value, sentAtMs, isIsolating);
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

  /**
   * Decodes one partition's acquired jobs and starts tracking their locks. Jobs that this worker cannot
   * handle return to the queue.
   * @throws {ClusterError} CORRUPT_MESSAGE
   */
  #receive(partition: QueuePartition, jobs: AcquiredJobs, sentAtMs: number, isIsolating: boolean): readonly Lease[] {
    const { ranges, lockMs, waitedMs } = jobs;
    const { context, leases, selection } = this.#options;
    if (ranges.length === 0) return [];
    const receivedAtMs = context.ports.clock.monotonicMs();
    const lockedAtMs = Math.min(sentAtMs + waitedMs, receivedAtMs);
    const grant: Grant = {
      partition,
      lockMs,
      deliveryLimit: jobs.deliveryLimit,
      lockedAtMs,
      receivedAtMs,
      brokerTimeMs: jobs.timeMs,
      jobBytes: 0,
      hasSuspects: isIsolating && jobs.hasSuspects,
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
