// The jobs that a node holds in one queue. It stays subscribed at their leaders, which keeps them locked, and
// sends their verdicts in batches until each is stored.

import type { AcquiredJobs, JobAction, JobSubscription } from "@varve/api";
import type { RawJobs } from "@varve/client";
import { ClusterError, type Failure, type NodeId, type PartitionId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import { gatewayRequestMs } from "../limits.ts";
import { shuttingDown } from "../node-client.ts";
import type { GatewayPorts } from "../options.ts";
import {
  acknowledgeAll,
  boundsOf,
  type Ending,
  HeldJob,
  HeldList,
  type ReceivedJob,
  type Stored,
  verdictOf,
} from "./held-job.ts";
import { errorOf, LeaderLink, type LinkOwner } from "./leader-link.ts";

export interface HoldingNode {
  readonly ports: GatewayPorts;
  readonly cluster: ClusterView;
  /** Aborts at shutdown. */
  readonly signal: AbortSignal;
  /** The node's client must be connected. */
  decoding(): RawJobs["decoding"];
  /** See `HoldRequest.generation`. */
  nextGeneration(): number;
  /** The node's client must be connected. @throws {ClusterError} */
  subscribe(topic: string, leader: NodeId, ended: (error: ClusterError) => void): JobSubscription;
  /** Calls `watcher` after the metadata has changed, and at shutdown. @returns a function that removes it. */
  watch(watcher: () => void): () => void;
}

/** Takes jobs over the links. */
export interface JobTaker {
  /** A link, or the verdicts on their way, have changed. */
  pump(): void;
  /** @param link undefined at shutdown. */
  failed(link: LeaderLink | undefined, error: ClusterError): void;
}

/** Whether a retry may succeed once the cluster has recovered. */
export function isOutage({ code, retriable }: ClusterError): boolean {
  return retriable || code === "BROKER_NOT_AVAILABLE";
}

/** The subscriptions outlast their last use by this long, for a client that asks for one message at a time. */
const lingerMs = 5_000;
const renewal: JobAction = { kind: "renew", mayRelock: true };

export class HeldJobs {
  readonly groupId: string;
  readonly topic: string;
  readonly decoding: RawJobs["decoding"];
  /** The group's `share.owner`, as its last taker has found it. */
  ifOwner = "";
  /** One per leader. They open when a taker needs them. */
  links: readonly LeaderLink[] = [];
  /** The group's `share.delivery.count.limit` as of the last jobs; -1 for none. */
  deliveryLimit = -1;
  /** Jobs so far. */
  accepted = 0;
  /** Releases and returns so far. */
  requeues = 0;
  readonly #node: HoldingNode;
  readonly #clock: Clock;
  readonly #owner: LinkOwner;
  readonly #onClosed: () => void;
  readonly #takers = new Set<JobTaker>();
  readonly #jobs = new HeldList();
  /** Settled, and not in a request. */
  #waiting: HeldJob[] = [];
  /** Those whose verdicts are in a request. */
  readonly #sending = new Set<LeaderLink>();
  /** Jobs that are on their way back to the queue. */
  readonly #requeueing = new Set<HeldJob>();
  #unstored = 0;
  #users = 0;
  /** Calls of `stored`, each with the jobs that it waits for. */
  #barriers: { jobs: HeldJob[]; readonly resolve: () => void }[] = [];
  #leaders: unknown;
  readonly #unwatch: () => void;
  #isFlushDue = false;
  /** When a verdict was last stored, or the first began to wait (monotonic). */
  #progressMs = 0;
  #lockMs = 0;
  #stall: Timer | undefined;
  #renewal: Timer | undefined;
  #linger: Timer | undefined;

  /** @param onClosed told once it has no user and no job, and has lingered. */
  constructor(node: HoldingNode, groupId: string, topic: string, onClosed: () => void) {
    this.#node = node;
    this.#clock = node.ports.clock;
    this.groupId = groupId;
    this.topic = topic;
    this.decoding = node.decoding();
    this.#onClosed = onClosed;
    this.#unwatch = node.watch(() => this.#followLeaders());
    this.#owner = {
      clock: this.#clock,
      subscribe: (leader, ended) => node.subscribe(topic, leader, ended),
      hold: (subscription, partitions) => this.#hold(subscription, partitions),
      renew: (subscription, partitions, isHeld) => this.#renew(subscription, partitions, isHeld),
      changed: () => this.#changed(),
      failed: (link, error, id) => this.#failed(link, error, id),
    };
  }

  get memberId(): string {
    return this.#node.cluster.memberId;
  }

  get isRequeueing(): boolean {
    return this.#requeueing.size > 0;
  }

  /** Whether jobs from this link could now overtake one that was released or returned. */
  isRequeueingAt({ partitions }: LeaderLink): boolean {
    for (const { id } of this.#requeueing)
      if (partitions.some(({ partition }) => partition === id.partition)) return true;
    return false;
  }

  /** Keeps it open. Its takers need that. */
  retain(): Disposable {
    this.#users += 1;
    this.#review();
    return {
      [Symbol.dispose]: () => {
        this.#users -= 1;
        this.#review();
      },
    };
  }

  attach(taker: JobTaker): void {
    this.#takers.add(taker);
    this.#followLeaders();
    this.#changed();
  }

  /** Call once it expects no more jobs. */
  detach(taker: JobTaker): void {
    this.#takers.delete(taker);
    this.#review();
  }

  /** Holds the jobs of a response. @throws {ClusterError} CORRUPT_MESSAGE, and then holds none of them. */
  receive(link: LeaderLink, id: PartitionId, acquired: AcquiredJobs): ReceivedJob[] {
    const jobs: ReceivedJob[] = [];
    this.decoding.forEachJob(
      this.#node.ports,
      { topic: this.topic, partition: id.partition },
      acquired,
      (record, deliveryCount) => {
        jobs.push({ record, location: new HeldJob(id, record.offset, deliveryCount) });
      },
    );
    // A job that has come again was requeued. Repeating that verdict would now hit its new lock.
    const isAgain = ({ offset }: HeldJob) =>
      acquired.ranges.some((range) => range.firstOffset <= offset && offset <= range.lastOffset);
    for (const job of this.#requeueing)
      if (job.id.partition === id.partition && isAgain(job)) this.#end(job, undefined);
    for (const { location } of jobs) this.#jobs.add(location);
    this.#lockMs = acquired.lockMs;
    this.deliveryLimit = acquired.deliveryLimit ?? this.deliveryLimit;
    if (link.needsRenewals) this.#scheduleRenewal();
    return jobs;
  }

  /**
   * @param stored called once the verdict is durable, or has failed or timed out.
   * @param isFinal no client is told if the verdict fails, so none expects the job again.
   */
  settle(job: HeldJob, verdict: Ending, stored?: Stored, isFinal: boolean = stored === undefined): void {
    if (!job.isHeld) {
      if (stored !== undefined)
        this.#clock.defer(() => stored(this.#node.signal.aborted ? shuttingDown() : lostError()));
      return;
    }
    job.verdict = verdict;
    job.stored = stored;
    job.isFinal = isFinal;
    if (verdict === "accept") this.accepted += 1;
    else if (verdict === "release" || verdict === "return") {
      this.requeues += 1;
      this.#requeueing.add(job);
    }
    if (this.#unstored++ === 0) this.#progressMs = this.#clock.monotonicMs();
    this.#waiting.push(job);
    this.#flushSoon();
  }

  /** Resolves once the verdicts so far are stored, or have failed or timed out. */
  stored(): Promise<void> {
    if (this.#unstored === 0) return Promise.resolve();
    const jobs = this.#jobs.filter(({ verdict }) => verdict !== undefined);
    return new Promise((resolve) => this.#barriers.push({ jobs, resolve }));
  }

  #followLeaders(): void {
    if (this.#node.signal.aborted) return this.#shutDown();
    const topic = this.#node.cluster.leadersOf(this.topic);
    if (topic === this.#leaders && this.links.length > 0) return;
    this.#leaders = topic;
    const topicId = topic?.topicId;
    const partitions = new Map(topic?.partitions);
    const ids = [...partitions.keys()].map((partition): PartitionId => ({ topicId: topicId!, partition }));
    const byLeader = Map.groupBy(ids, ({ partition }) => partitions.get(partition)!.leader);
    if (topic === undefined) byLeader.set(undefined, []);
    const before = this.links;
    this.links = [...byLeader].map(
      ([leader, led]) =>
        before.find((link) => link.leader === leader && isSameList(link.partitions, led)) ??
        new LeaderLink(this.#owner, leader, led, () => noLeaderError(this.topic, led[0])),
    );
    const gone = before.filter((link) => !this.links.includes(link));
    if (gone.length === 0 && before.length === this.links.length) return;
    for (const link of gone) link.close();
    for (const link of this.links) link.isInDoubt ||= gone.length > 0 && !before.includes(link);
    this.#drop(
      ({ id }) => id.topicId !== topicId,
      new ClusterError("INVALID_RECORD_STATE", "the job's topic was deleted"),
    );
  }

  #hold(subscription: JobSubscription, partitions: readonly PartitionId[]): ReturnType<JobSubscription["hold"]> {
    const { groupId, memberId, ifOwner } = this;
    const held = Map.groupBy(
      this.#jobs.filter(() => true),
      ({ id }) => id.partition,
    );
    const received = partitions.map(({ partition }) => boundsOf(held.get(partition) ?? []));
    const generation = this.#node.nextGeneration();
    // The start is fixed, so `from` applies only to new partitions and a recreated topic, whose records are all later.
    return subscription.hold({ groupId, memberId, ifOwner, from: "earliest", generation, partitions, received });
  }

  /** @param isHeld a lock that is gone has then ended with the node's absence, and not for lack of a renewal. */
  async #renew(subscription: JobSubscription, partitions: readonly PartitionId[], isHeld: boolean): Promise<void> {
    const indexes = new Set(partitions.map(({ partition }) => partition));
    const jobs = this.#jobs.filter(({ id, verdict }) => verdict === undefined && indexes.has(id.partition));
    const done = (job: HeldJob, failure: Failure | undefined) => {
      if (failure === undefined || job.verdict !== undefined || !job.isHeld) return;
      if (failure.code !== "INVALID_RECORD_STATE") throw errorOf(failure);
      if (!isHeld) return;
      this.#end(job, undefined);
      job.consumer?.fail(lostError());
    };
    const { groupId, memberId } = this;
    await acknowledgeAll({ subscription, groupId, memberId, actionOf: () => renewal, done }, jobs);
  }

  #scheduleRenewal(): void {
    this.#renewal ??= this.#clock.setTimer(this.#lockMs / 4, () => {
      this.#renewal = undefined;
      const links = this.links.filter(({ needsRenewals }) => needsRenewals);
      for (const link of links) {
        const { subscription, ready } = link;
        if (subscription) this.#renew(subscription, ready, false).catch((error) => link.fail(subscription, error));
      }
      if (links.length > 0 && this.#jobs.size > 0) this.#scheduleRenewal();
    });
  }

  #failed(link: LeaderLink, error: ClusterError, id: PartitionId | undefined): void {
    if (id !== undefined && !isOutage(error)) {
      link.isInDoubt = false;
      this.#drop((job) => job.id.partition === id.partition, lostError());
    }
    for (const taker of [...this.#takers]) taker.failed(link, error);
  }

  #drop(matches: (job: HeldJob) => boolean, error: ClusterError): void {
    for (const job of this.#jobs.filter(matches)) this.#end(job, error);
    this.#changed();
  }

  #shutDown(): void {
    this.#close();
    for (const taker of [...this.#takers]) taker.failed(undefined, shuttingDown());
    this.#drop(() => true, shuttingDown());
  }

  #end(job: HeldJob, error: ClusterError | undefined): void {
    if (!job.isHeld) return;
    this.#jobs.delete(job);
    if (job.verdict === undefined) return;
    if (job.verdict !== "accept") this.#requeueing.delete(job);
    this.#unstored -= 1;
    job.stored?.(error);
  }

  /** Verdicts go first, so that no job is taken while it is finished here. */
  #changed(): void {
    const isNeeded = this.#takers.size + this.#jobs.size > 0;
    for (const link of this.links) if (isNeeded || link.isInDoubt) link.open();
    if (this.#jobs.size > 0 && this.links.some(({ needsRenewals }) => needsRenewals)) this.#scheduleRenewal();
    this.#flush();
    if (this.#barriers.length > 0) this.#barriers = this.#barriers.filter(isBarrierOpen);
    for (const taker of this.#takers) taker.pump();
    this.#review();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
    this.#stall ??= this.#clock.setTimer(gatewayRequestMs, () => this.#checkProgress());
  }

  /** One request per leader at a time, so that verdicts gather while the previous ones are stored. */
  #flush(): void {
    for (const link of this.links) {
      if (this.#waiting.length === 0) return;
      if (link.ready.length === 0 || this.#sending.has(link)) continue;
      const indexes = new Set(link.ready.map(({ partition }) => partition));
      const jobs = this.#waiting.filter((job) => job.isHeld && indexes.has(job.id.partition));
      this.#waiting =
        jobs.length === this.#waiting.length
          ? []
          : this.#waiting.filter((job) => job.isHeld && !indexes.has(job.id.partition));
      if (jobs.length > 0) void this.#send(link, link.subscription!, jobs);
    }
  }

  async #send(link: LeaderLink, subscription: JobSubscription, jobs: HeldJob[]): Promise<void> {
    const { groupId, memberId } = this;
    const done = (job: HeldJob, failure: Failure | undefined) => {
      const error = failure && errorOf(failure);
      // After any other failure the job may still be locked, and only the next subscription can tell.
      if (error === undefined || !isOutage(error)) this.#end(job, error);
      if (error !== undefined && error.code !== "INVALID_RECORD_STATE") link.fail(subscription, error);
    };
    this.#sending.add(link);
    try {
      await acknowledgeAll({ subscription, groupId, memberId, actionOf: verdictOf, done }, jobs);
    } catch (error) {
      link.fail(subscription, error);
    }
    const unstored = jobs.filter(({ isHeld }) => isHeld);
    if (unstored.length < jobs.length) this.#progressMs = this.#clock.monotonicMs();
    if (unstored.length > 0) this.#waiting = unstored.concat(this.#waiting);
    this.#sending.delete(link);
    this.#changed();
  }

  /** Tells those who wait that the verdicts are late. They are still sent, unless a client now expects the job again. */
  #checkProgress(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#stall = undefined;
    if (this.#unstored === 0) return;
    if (nowMs - this.#progressMs >= gatewayRequestMs) {
      const late = new ClusterError(
        "REQUEST_TIMED_OUT",
        `the leader of queue ${this.groupId} has stored no acknowledgement for ${gatewayRequestMs} ms`,
      );
      this.#progressMs = nowMs;
      for (const job of this.#jobs.filter(({ stored }) => stored !== undefined)) {
        const { stored } = job;
        job.stored = undefined;
        if (!job.isFinal && (job.verdict === "accept" || job.verdict === "reject")) {
          job.verdict = "release";
          this.#requeueing.add(job);
        }
        stored!(late);
      }
      for (const { resolve } of this.#barriers.splice(0)) resolve();
      for (const link of [...this.#sending]) if (link.subscription) link.fail(link.subscription, late);
    }
    this.#stall ??= this.#clock.setTimer(this.#progressMs + gatewayRequestMs - nowMs, () => this.#checkProgress());
  }

  #review(): void {
    const isIdle = this.#users + this.#takers.size + this.#jobs.size === 0;
    if (isIdle && !this.#node.signal.aborted) this.#linger ??= this.#clock.setTimer(lingerMs, () => this.#close());
    else this.#stopLingering();
  }

  #stopLingering(): void {
    this.#linger?.cancel();
    this.#linger = undefined;
  }

  /** Locks that are still in doubt expire. */
  #close(): void {
    for (const link of this.links) link.close();
    this.links = [];
    this.#unwatch();
    this.#stopLingering();
    this.#stall?.cancel();
    this.#renewal?.cancel();
    this.#stall = undefined;
    this.#renewal = undefined;
    this.#onClosed();
  }
}

/** Resolves it otherwise. */
function isBarrierOpen(barrier: { jobs: HeldJob[]; readonly resolve: () => void }): boolean {
  barrier.jobs = barrier.jobs.filter(({ isHeld }) => isHeld);
  if (barrier.jobs.length === 0) barrier.resolve();
  return barrier.jobs.length > 0;
}

function isSameList(one: readonly PartitionId[], other: readonly PartitionId[]): boolean {
  const isSame = ({ topicId, partition }: PartitionId, at: number) =>
    topicId === other[at]!.topicId && partition === other[at]!.partition;
  return one.length === other.length && one.every(isSame);
}

function noLeaderError(topic: string, id: PartitionId | undefined): ClusterError {
  return id === undefined
    ? new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} does not exist`)
    : new ClusterError("LEADER_NOT_AVAILABLE", `${topic}-${id.partition} has no leader`);
}

function lostError(): ClusterError {
  return new ClusterError(
    "INVALID_RECORD_STATE",
    "this node has lost its hold on an unacknowledged message, which was purged or has gone to another consumer",
  );
}
