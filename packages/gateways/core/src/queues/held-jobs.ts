// The jobs that a node holds in one queue. It stays subscribed at their leaders, which keeps them locked.

import { type AcquiredJobs, type JobAction, type JobSubscription, receivedOf } from "@varve/api";
import type { RawJobs } from "@varve/client";
import { ClusterError, type Failure, type NodeId, type PartitionId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import { shuttingDown } from "../node-client.ts";
import type { GatewayPorts } from "../options.ts";
import {
  acknowledgeAll,
  type Ending,
  HeldJob,
  HeldList,
  isRequeued,
  type ReceivedJob,
  type Stored,
} from "./held-job.ts";
import { errorOf, isOutage, LeaderLink, type LinkOwner } from "./leader-link.ts";
import { Verdicts } from "./verdicts.ts";

export interface HoldingNode {
  readonly ports: GatewayPorts;
  readonly cluster: ClusterView;
  /** Aborts at shutdown. */
  readonly signal: AbortSignal;
  /** The node is closing its clients' connections, before it shuts down. */
  readonly isDraining: boolean;
  /** The node's client must be connected. */
  decoding(): RawJobs["decoding"];
  /** See `HoldRequest.generation`. */
  nextGeneration(): number;
  /** The node's client must be connected. @throws {ClusterError} */
  subscribe(topic: string, leader: NodeId, ended: (error: ClusterError) => void): JobSubscription;
  /** Calls `watcher` after the metadata, or only that of the topic, has changed, and at shutdown. @returns its removal. */
  watch(watcher: () => void, topic?: string): () => void;
}

/** Takes jobs over the links. */
export interface JobTaker {
  /** A link, or the verdicts on their way, have changed. */
  pump(): void;
  /** @param link undefined at shutdown. */
  failed(link: LeaderLink | undefined, error: ClusterError): void;
}

/** The subscriptions outlast their last use by this long, for a client that asks for one message at a time. */
const lingerMs = 5_000;
/** The limit of a request. */
const linkPartitionsMax = 1_000;
const renewal: JobAction = { kind: "renew", mayRelock: true };

export class HeldJobs {
  readonly groupId: string;
  readonly memberId: string;
  readonly topic: string;
  readonly decoding: RawJobs["decoding"];
  /** The group's `share.owner`, as its last taker has found it. */
  ifOwner = "";
  /** Usually one per leader. They open when a taker needs them. */
  links: readonly LeaderLink[] = [];
  /** The group's `share.delivery.count.limit` as of the last jobs; -1 for none. */
  deliveryLimit = -1;
  /** Accepts so far. */
  accepted = 0;
  /** Releases and returns so far. */
  requeues = 0;
  /** The last `LeaderLink.turn`. */
  turn = 0;
  readonly #node: HoldingNode;
  readonly #clock: Clock;
  readonly #owner: LinkOwner;
  readonly #onClosed: () => void;
  readonly #takers = new Set<JobTaker>();
  readonly #jobs = new HeldList();
  readonly #verdicts: Verdicts;
  #users = 0;
  #leaders: unknown;
  readonly #unwatch: () => void;
  #lockMs = 0;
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
    this.#unwatch = node.watch(() => this.#followLeaders(), topic);
    this.memberId = node.cluster.memberId;
    this.#verdicts = new Verdicts({
      clock: this.#clock,
      groupId,
      memberId: this.memberId,
      jobs: this.#jobs,
      links: () => this.links,
      changed: () => this.#changed(),
    });
    this.#owner = {
      clock: this.#clock,
      subscribe: (leader, ended) => node.subscribe(topic, leader, ended),
      hold: (subscription, link) => this.#hold(subscription, link),
      renew: (subscription, partitions, hasHold) => this.#renew(subscription, partitions, hasHold),
      split: (link, partitions) => {
        const other = this.#linkTo(link.leader, partitions);
        other.isInDoubt = true;
        this.links = [...this.links, other];
        return other;
      },
      changed: () => this.#changed(),
      failed: (link, error, id) => this.#failed(link, error, id),
    };
  }

  /** How a job ends that its consumer held when it closed. A draining node has closed the consumer itself. */
  get abandonment(): "release" | "interrupt" {
    return this.#node.isDraining ? "interrupt" : "release";
  }

  get isRequeueing(): boolean {
    return this.#verdicts.requeueing.size > 0;
  }

  /** Whether jobs from this link could now overtake one that was released or returned. */
  isRequeueingAt(link: LeaderLink): boolean {
    if (this.isRequeueing) for (const { id } of this.#verdicts.requeueing) if (link.serves(id)) return true;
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
        jobs.push({ record, location: new HeldJob(id, record.offset, deliveryCount, record.leaderEpoch) });
      },
      true,
    );
    // A job that has come again was requeued. Repeating that verdict would now hit its new lock.
    const isAgain = ({ offset }: HeldJob) =>
      acquired.ranges.some((range) => range.firstOffset <= offset && offset <= range.lastOffset);
    for (const job of this.#verdicts.requeueing)
      if (job.id.partition === id.partition && isAgain(job)) this.#verdicts.end(job, undefined);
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
    else if (isRequeued(job)) this.requeues += 1;
    this.#verdicts.add(job);
  }

  /** As `Verdicts.stored`. */
  stored(): Promise<void> {
    return this.#verdicts.stored();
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
    this.links = [...byLeader].flatMap(([leader, all]) =>
      Array.from({ length: Math.ceil(all.length / linkPartitionsMax) || 1 }, (_, at) => {
        const led = all.slice(at * linkPartitionsMax, (at + 1) * linkPartitionsMax);
        const kept = before.find((link) => link.leader === leader && isSameList(link.partitions, led));
        return kept ?? this.#linkTo(leader, led);
      }),
    );
    // A client that polls rarely gets new links each time, and must not always ask the same leader first.
    if (before.length === 0 && this.links.length > 1)
      this.links[this.#node.ports.entropy.u32() % this.links.length]!.turn = -1;
    const gone = before.filter((link) => !this.links.includes(link));
    if (gone.length === 0 && before.length === this.links.length) return;
    for (const link of gone) link.close();
    for (const link of this.links) link.isInDoubt ||= gone.length > 0 && !before.includes(link);
    this.#drop(
      ({ id }) => id.topicId !== topicId,
      new ClusterError("INVALID_RECORD_STATE", "the job's topic was deleted"),
    );
  }

  #linkTo(leader: NodeId | undefined, partitions: readonly PartitionId[]): LeaderLink {
    return new LeaderLink(this.#owner, leader, partitions, () => noLeaderError(this.topic, partitions[0]));
  }

  #hold(subscription: JobSubscription, { partitions, isInDoubt }: LeaderLink): ReturnType<JobSubscription["hold"]> {
    const { groupId, memberId, ifOwner } = this;
    const held = Map.groupBy(
      this.#jobs.filter(() => true),
      ({ id }) => id.partition,
    );
    const received = partitions.map(({ partition }) => receivedOf(held.get(partition) ?? []));
    const generation = this.#node.nextGeneration();
    // The start is fixed, so `from` applies only to new partitions and a recreated topic, whose records are all later.
    return subscription.hold({
      groupId,
      memberId,
      ifOwner,
      from: "earliest",
      generation,
      partitions,
      received,
      isInDoubt,
    });
  }

  /** @param hasHold a lock that is gone has then ended with the node's absence, and not for lack of a renewal. */
  async #renew(subscription: JobSubscription, partitions: readonly PartitionId[], hasHold: boolean): Promise<void> {
    const indexes = new Set(partitions.map(({ partition }) => partition));
    const jobs = this.#jobs.filter(({ id, verdict }) => verdict === undefined && indexes.has(id.partition));
    const done = (job: HeldJob, failure: Failure | undefined) => {
      if (failure === undefined || job.verdict !== undefined || !job.isHeld) return;
      if (failure.code !== "INVALID_RECORD_STATE") throw errorOf(failure);
      if (!hasHold) return;
      this.#verdicts.end(job, undefined);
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
    for (const job of this.#jobs.filter(matches)) this.#verdicts.end(job, error);
    this.#changed();
  }

  #shutDown(): void {
    this.#close();
    for (const taker of [...this.#takers]) taker.failed(undefined, shuttingDown());
    this.#drop(() => true, shuttingDown());
  }

  /** Verdicts go first, so that no job is taken while it is finished here. */
  #changed(): void {
    const isNeeded = this.#takers.size + this.#jobs.size > 0;
    for (const link of this.links) if (isNeeded || link.isInDoubt) link.open();
    if (this.#jobs.size > 0 && this.links.some(({ needsRenewals }) => needsRenewals)) this.#scheduleRenewal();
    this.#verdicts.flush();
    for (const taker of this.#takers) taker.pump();
    this.#review();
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
    this.#verdicts.close();
    this.#renewal?.cancel();
    this.#renewal = undefined;
    this.#onClosed();
  }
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
