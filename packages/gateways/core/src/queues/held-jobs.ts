// The jobs that a node holds in one queue. It stays subscribed at their leaders, which keeps them locked.

import { type AcquiredJobs, type JobAction, type JobSubscription, receivedOf } from "@varve/api";
import type { RawJobs } from "@varve/client";
import { ClusterError, errorOf, type Failure, type NodeId, type PartitionId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import type { ClusterView } from "../cluster-view.ts";
import { shuttingDown } from "../node-client.ts";
import type { GatewayPorts } from "../options.ts";
import { AckSender } from "./ack-sender.ts";
import {
  acknowledgeAll,
  HeldJob,
  HeldList,
  isRequeued,
  type NodeAckType,
  type ReceivedJob,
  type Stored,
} from "./held-job.ts";
import { isOutage, LeaderLink, type LinkOwner } from "./leader-link.ts";

export interface HoldingNode {
  readonly ports: GatewayPorts;
  readonly cluster: ClusterView;
  /** Aborts when the node shuts down. */
  readonly signal: AbortSignal;
  /** Whether the node is closing its clients' connections, before it shuts down. */
  readonly isDraining: boolean;
  /** Returns the functions that decode acquired jobs. The node's internal client must be connected. */
  decoding(): RawJobs["decoding"];
  /**
   * Returns a rising number for a new job subscription at a partition leader. By this number, the leader
   * recognizes and ends this node's older subscriptions.
   */
  nextGeneration(): number;
  /**
   * Opens a job subscription at a leader of the topic. The node's internal client must be connected.
   * @throws {ClusterError}
   */
  subscribe(topic: string, leader: NodeId, ended: (error: ClusterError) => void): JobSubscription;
  /**
   * Calls `watcher` after each metadata change, and at shutdown.
   * @param topic limits the calls to changes of this topic.
   * @returns a function that removes the watcher.
   */
  watch(watcher: () => void, topic?: string): () => void;
}

/** A reader that acquires a queue's jobs over this node's subscriptions at the queue's partition leaders. */
export interface AttachedReader {
  /** Lets the reader request more jobs. Called after a leader's subscription or the pending acks have changed. */
  pump(): void;
  /**
   * Reports that the subscription at a leader has failed.
   * @param link undefined if the cause is the node's shutdown.
   */
  failed(link: LeaderLink | undefined, error: ClusterError): void;
}

/**
 * How long idle subscriptions stay open, so that a client that polls for single messages does not reopen them
 * each time.
 */
const lingerMs = 5_000;
/** The most partitions in one subscription, which is as many as a request may name. */
const linkPartitionsMax = 1_000;
const renewal: JobAction = { kind: "renew", mayRelock: true };

/**
 * Tracks the jobs that this node has locked in one queue, and keeps them locked by staying subscribed
 * at the partition leaders. It closes itself after being unused for `lingerMs`: no reader, no locked
 * job, and no caller of `retain`.
 *
 * A node must have only one open instance per queue. On subscribing, an instance tells the leader
 * which jobs it has, and the leader requeues the node's other jobs. Two instances would therefore
 * requeue each other's jobs.
 */
export class HeldJobs {
  readonly groupId: string;
  readonly memberId: string;
  readonly topic: string;
  readonly decoding: RawJobs["decoding"];
  /**
   * The id of the gateway queue that this node expects the share group to belong to. Leaders reject a
   * request if the group's `share.owner` setting differs, as after the queue was deleted and created
   * again.
   */
  ifOwner = "";
  /**
   * This node's subscriptions at the queue's partition leaders, usually one per leader. Invariant: no
   * two cover the same partition, because the later subscription would end the earlier one.
   */
  links: readonly LeaderLink[] = [];
  /** The group's `share.delivery.count.limit`, from the latest response with jobs. -1 means no limit. */
  deliveryLimit = -1;
  /**
   * How many jobs this node's consumers have acknowledged as done. Its growth decides how many jobs to
   * prefetch.
   */
  accepted = 0;
  /**
   * How many jobs this node has put back into the queue so far. If the count rises while an acquire
   * request is in flight, the response's jobs may be out of order, since a requeued job should come
   * before them.
   */
  requeues = 0;
  /**
   * The sequence number of the latest request for jobs that this node has sent to any of the queue's
   * leaders.
   */
  grantNumber = 0;
  readonly #node: HoldingNode;
  readonly #clock: Clock;
  readonly #owner: LinkOwner;
  readonly #onClosed: () => void;
  readonly #readers = new Set<AttachedReader>();
  /**
   * The jobs that are locked for this node. Invariant: a job stays here while its ack is pending. Otherwise a
   * new subscription would omit the job, and the leader would deliver it again.
   */
  readonly #jobs = new HeldList();
  readonly #acks: AckSender;
  #users = 0;
  #leaders: unknown;
  readonly #unwatch: () => void;
  #linger: Timer | undefined;

  /**
   * Creates the tracker of this node's locked jobs in one queue.
   * @param onClosed called at shutdown, or once the tracker has had no user and no job for `lingerMs`.
   */
  constructor(node: HoldingNode, groupId: string, topic: string, onClosed: () => void) {
    this.#node = node;
    this.#clock = node.ports.clock;
    this.groupId = groupId;
    this.topic = topic;
    this.decoding = node.decoding();
    this.#onClosed = onClosed;
    this.#unwatch = node.watch(() => this.#followLeaders(), topic);
    this.memberId = node.cluster.memberId;
    this.#acks = new AckSender({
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
      renew: (subscription, partitions) => this.#renew(subscription, partitions),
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

  /**
   * The ack type for a job whose consumer closed without acknowledging it. A node that is shutting down has
   * closed the consumer itself, so the delivery then does not count as failed.
   */
  get abandonment(): "release" | "interrupt" {
    return this.#node.isDraining ? "interrupt" : "release";
  }

  get isRequeueing(): boolean {
    return this.#acks.requeueing.size > 0;
  }

  /**
   * Whether this node is still putting a job back into the queue at the given leader. New jobs from
   * that leader would then be delivered out of order.
   */
  isRequeueingAt(link: LeaderLink): boolean {
    if (this.isRequeueing) for (const { id } of this.#acks.requeueing) if (link.serves(id)) return true;
    return false;
  }

  /** Keeps this object and its subscriptions open until the result is disposed. Call it before starting a reader. */
  retain(): Disposable {
    this.#users += 1;
    this.#updateLinger();
    return {
      [Symbol.dispose]: () => {
        this.#users -= 1;
        this.#updateLinger();
      },
    };
  }

  attach(reader: AttachedReader): void {
    this.#readers.add(reader);
    this.#followLeaders();
    this.#changed();
  }

  /** Removes a reader. Call it only once the reader has no request in flight. */
  detach(reader: AttachedReader): void {
    this.#readers.delete(reader);
    this.#updateLinger();
  }

  /**
   * Decodes one partition's acquired jobs, and adds them to the jobs that this node has locked.
   * @throws {ClusterError} CORRUPT_MESSAGE, in which case no job is added.
   */
  receive(id: PartitionId, acquired: AcquiredJobs): ReceivedJob[] {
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
    // A job that has come again was requeued. Repeating that ack would now hit its new lock.
    const isAgain = ({ offset }: HeldJob) =>
      acquired.ranges.some((range) => range.firstOffset <= offset && offset <= range.lastOffset);
    for (const job of this.#acks.requeueing)
      if (job.id.partition === id.partition && isAgain(job)) this.#acks.end(job, undefined);
    for (const { location } of jobs) this.#jobs.add(location);
    this.deliveryLimit = acquired.deliveryLimit ?? this.deliveryLimit;
    return jobs;
  }

  /**
   * Acknowledges a job that this node has locked. The ack is sent with the next batch. Call it at most
   * once per job.
   * @param stored called once the ack is durable, or has failed or timed out.
   * @param isFinal true if the client is not told of a failed ack, and so expects no redelivery.
   */
  settle(job: HeldJob, ackType: NodeAckType, stored?: Stored, isFinal: boolean = stored === undefined): void {
    if (!job.isHeld) {
      if (stored !== undefined)
        this.#clock.defer(() => stored(this.#node.signal.aborted ? shuttingDown() : lostError()));
      return;
    }
    job.ackType = ackType;
    job.stored = stored;
    job.isFinal = isFinal;
    if (ackType === "accept") this.accepted += 1;
    else if (isRequeued(job)) this.requeues += 1;
    this.#acks.add(job);
  }

  /** Resolves once all acks so far are stored, or have failed or timed out. */
  stored(): Promise<void> {
    return this.#acks.stored();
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
      this.links[this.#node.ports.entropy.u32() % this.links.length]!.grantNumber = -1;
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

  #hold(subscription: JobSubscription, { partitions }: LeaderLink): ReturnType<JobSubscription["hold"]> {
    const { groupId, memberId, ifOwner } = this;
    const held = Map.groupBy(
      this.#jobs.filter(() => true),
      ({ id }) => id.partition,
    );
    const received = partitions.map(({ partition }) => receivedOf(held.get(partition) ?? []));
    const generation = this.#node.nextGeneration();
    // The start is fixed, so `from` applies only to new partitions and a recreated topic, whose records are all later.
    return subscription.hold({ groupId, memberId, ifOwner, from: "earliest", generation, partitions, received });
  }

  /**
   * Renews the locks of the unacknowledged jobs in these partitions.
   * A missing lock means that the job was taken from this node, so its consumer is closed.
   */
  async #renew(subscription: JobSubscription, partitions: readonly PartitionId[]): Promise<void> {
    const indexes = new Set(partitions.map(({ partition }) => partition));
    const jobs = this.#jobs.filter(({ id, ackType }) => ackType === undefined && indexes.has(id.partition));
    const done = (job: HeldJob, failure: Failure | undefined) => {
      if (failure === undefined || job.ackType !== undefined || !job.isHeld) return;
      if (failure.code !== "INVALID_RECORD_STATE") throw errorOf(failure);
      this.#acks.end(job, undefined);
      job.consumer?.fail(lostError());
    };
    const { groupId, memberId } = this;
    await acknowledgeAll({ subscription, groupId, memberId, actionOf: () => renewal, done }, jobs);
  }

  #failed(link: LeaderLink, error: ClusterError, id: PartitionId | undefined): void {
    if (id !== undefined && !isOutage(error)) {
      link.isInDoubt = false;
      this.#drop((job) => job.id.partition === id.partition, lostError());
    }
    for (const reader of [...this.#readers]) reader.failed(link, error);
  }

  #drop(matches: (job: HeldJob) => boolean, error: ClusterError): void {
    for (const job of this.#jobs.filter(matches)) this.#acks.end(job, error);
    this.#changed();
  }

  #shutDown(): void {
    this.#close();
    for (const reader of [...this.#readers]) reader.failed(undefined, shuttingDown());
    this.#drop(() => true, shuttingDown());
  }

  /**
   * Opens the subscriptions that are needed, sends pending acks, and then lets the readers request jobs. Acks
   * go first, so that the node does not acquire a job that it has already finished.
   */
  #changed(): void {
    const isNeeded = this.#readers.size + this.#jobs.size > 0;
    for (const link of this.links) if (isNeeded || link.isInDoubt) link.open();
    this.#acks.flush();
    for (const reader of this.#readers) reader.pump();
    this.#updateLinger();
  }

  #updateLinger(): void {
    const isIdle = this.#users + this.#readers.size + this.#jobs.size === 0;
    if (isIdle && !this.#node.signal.aborted) this.#linger ??= this.#clock.setTimer(lingerMs, () => this.#close());
    else this.#stopLingering();
  }

  #stopLingering(): void {
    this.#linger?.cancel();
    this.#linger = undefined;
  }

  /**
   * Closes this node's subscriptions at the queue's leaders, and stops its timers. If a leader has
   * locked jobs for this node but its response was lost, those jobs are requeued only when their locks
   * expire.
   */
  #close(): void {
    for (const link of this.links) link.close();
    this.links = [];
    this.#unwatch();
    this.#stopLingering();
    this.#acks.close();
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
