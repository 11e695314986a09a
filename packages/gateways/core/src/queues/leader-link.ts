// A node's subscription to one queue at one leader. After any doubt it subscribes again and says which jobs it
// has, so that no job stays locked without a holder, and none is overtaken because its response was lost.

import type { JobSubscription } from "@varve/api";
import { type ClusterError, errorOf, failureOf, invariant, type NodeId, type PartitionId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/** What a `LeaderLink` needs from the object that tracks the node's locked jobs in the queue. */
export interface LinkOwner {
  readonly clock: Clock;
  /**
   * Opens a job subscription at the leader.
   * @throws {ClusterError}
   */
  subscribe(leader: NodeId, ended: (error: ClusterError) => void): JobSubscription;
  hold(subscription: JobSubscription, link: LeaderLink): ReturnType<JobSubscription["hold"]>;
  /**
   * Renews the node's job locks in these partitions. A missing lock means that the job was taken from this node,
   * so the job is dropped and its consumer closed.
   * @throws {ClusterError}
   */
  renew(subscription: JobSubscription, partitions: readonly PartitionId[]): Promise<void>;
  /** Reports that a subscription at a leader has become usable, or that a failed one may now be retried. */
  changed(): void;
  /**
   * Moves failing partitions to a new subscription at the same leader, so that their retries do not
   * disturb the healthy partitions of `link`.
   */
  split(link: LeaderLink, partitions: readonly PartitionId[]): LeaderLink;
  /**
   * Reports that the job subscription at one leader (`link`) has failed.
   * @param id set if only this partition has failed.
   */
  failed(link: LeaderLink, error: ClusterError, id?: PartitionId): void;
}

const backoffMsMin = 50;
const backoffMsMax = 1_000;

/**
 * A node's subscription to one queue at one leader. Its states are:
 * - closed: there is no `subscription`;
 * - opening: the node tells the leader which jobs it has, and renews their locks;
 * - ready: `ready` lists the partitions, and acks and requests for jobs may be sent;
 * - backing off: closed after a failure, until a timer allows the next attempt.
 */
export class LeaderLink {
  /** The broker that leads this link's partitions. Undefined for the link that collects the leaderless partitions. */
  readonly leader: NodeId | undefined;
  /**
   * The partitions that this subscription at the leader covers. Partitions that fail while others work move to a
   * new `LeaderLink`.
   */
  partitions: readonly PartitionId[];
  /**
   * The partitions for which requests may be sent to this leader: all of `partitions`, or none. Empty
   * until the node has subscribed, and the leader has requeued any jobs that were sent but never
   * arrived.
   */
  ready: readonly PartitionId[] = [];
  subscription: JobSubscription | undefined;
  /** Whether a response may have been lost, so that the leader has locked jobs that never reached this node. */
  isInDoubt = false;
  /** When the current series of failures at this leader began, in monotonic milliseconds. Undefined after a success. */
  failingSinceMs: number | undefined;
  /**
   * The sequence number of the latest request for jobs that was sent to this leader. A new reader starts
   * with the leader whose number is lowest, so that no leader's jobs starve.
   */
  grantNumber = 0;
  /** When this node last subscribed at the leader, in monotonic milliseconds. */
  openedMs = 0;
  readonly #owner: LinkOwner;
  readonly #noLeader: () => ClusterError;
  #backoff: Timer | undefined;
  #readyMs = 0;

  constructor(
    owner: LinkOwner,
    leader: NodeId | undefined,
    partitions: readonly PartitionId[],
    noLeader: () => ClusterError,
  ) {
    this.#owner = owner;
    this.leader = leader;
    this.partitions = partitions;
    this.#noLeader = noLeader;
  }

  serves({ partition }: PartitionId): boolean {
    for (let at = 0; at < this.ready.length; at += 1) if (this.ready[at]!.partition === partition) return true;
    return false;
  }

  /** Subscribes at the leader, unless the link is already subscribed or is backing off. */
  open(): void {
    if (this.subscription !== undefined || this.#backoff !== undefined) return;
    invariant(this.ready.length === 0, "a link without a subscription has no ready partition");
    try {
      if (this.leader === undefined) throw this.#noLeader();
      const subscription = this.#owner.subscribe(this.leader, (error) => {
        // A long poll on an empty queue may never get a response, so staying subscribed for a while also ends an
        // outage.
        const hasWorked = this.ready.length > 0 && this.#owner.clock.monotonicMs() - this.#readyMs > backoffMsMax;
        if (this.subscription === subscription && hasWorked) this.failingSinceMs = undefined;
        this.fail(subscription, error);
      });
      this.subscription = subscription;
      this.openedMs = this.#owner.clock.monotonicMs();
      this.#hold(subscription).catch((error) => this.fail(subscription, error));
    } catch (error) {
      this.#backOff();
      this.#owner.clock.defer(() => this.#owner.failed(this, errorOf(failureOf(error))));
    }
  }

  /**
   * Closes a failed subscription, starts the backoff and tells the link's owner. Ignores a subscription that
   * has already ended.
   */
  fail(subscription: JobSubscription, error: unknown): void {
    const failure = failureOf(error);
    if (this.subscription !== subscription) return;
    this.isInDoubt ||= this.ready.length > 0;
    this.close();
    this.#backOff();
    this.#owner.failed(this, errorOf(failure));
  }

  close(): void {
    this.subscription?.close();
    this.subscription = undefined;
    this.ready = [];
    this.#backoff?.cancel();
    this.#backoff = undefined;
  }

  async #hold(subscription: JobSubscription): Promise<void> {
    const { partitions } = this;
    const outcomes = await this.#owner.hold(subscription, this);
    const ready = partitions.filter((_, at) => outcomes[at]?.kind !== "failed");
    const failed = partitions.filter((_, at) => outcomes[at]?.kind === "failed");
    if (this.subscription === subscription) await this.#owner.renew(subscription, ready);
    if (this.subscription !== subscription) return;
    this.isInDoubt = false;
    this.ready = ready;
    this.#readyMs = this.#owner.clock.monotonicMs();
    if (ready.length === 0) this.close();
    else this.partitions = ready;
    if (failed.length > 0) {
      const failing = ready.length === 0 ? this : this.#owner.split(this, failed);
      failing.failingSinceMs = this.failingSinceMs;
      failing.#backOff();
      for (const [at, outcome] of outcomes.entries())
        if (outcome.kind === "failed") this.#owner.failed(failing, errorOf(outcome.failure), partitions[at]);
    }
    this.#owner.changed();
  }

  /** Delays the next attempt to subscribe. The delay grows with the length of the outage, up to `backoffMsMax`. */
  #backOff(): void {
    const { clock } = this.#owner;
    this.failingSinceMs ??= clock.monotonicMs();
    const delayMs = Math.min(backoffMsMin + (clock.monotonicMs() - this.failingSinceMs) / 10, backoffMsMax);
    this.#backoff = clock.setTimer(Math.ceil(delayMs), () => {
      this.#backoff = undefined;
      this.#owner.changed();
    });
  }
}

/** Whether a retry may succeed once the cluster has recovered. */
export function isOutage({ code, retriable }: ClusterError): boolean {
  return retriable || code === "BROKER_NOT_AVAILABLE";
}
