// A node's subscription to one queue at one leader. After any doubt it subscribes again and says which jobs it
// has, so that no job stays locked without a holder, and none is overtaken because its response was lost.

import type { JobSubscription, Outcome } from "@varve/api";
import { ClusterError, type Failure, failureOf, type NodeId, type PartitionId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/** The queue's held jobs, as their links see them. */
export interface LinkOwner {
  readonly clock: Clock;
  /** @throws {ClusterError} */
  subscribe(leader: NodeId, ended: (error: ClusterError) => void): JobSubscription;
  hold(subscription: JobSubscription, link: LeaderLink): ReturnType<JobSubscription["hold"]>;
  /** Renews the jobs of these partitions, and gives up those that another member has. @throws {ClusterError} */
  renew(subscription: JobSubscription, partitions: readonly PartitionId[], hasHold: boolean): Promise<void>;
  /** The link has become ready, or may be opened again. */
  changed(): void;
  /** Adds a link for partitions that this one has given up. */
  split(link: LeaderLink, partitions: readonly PartitionId[]): LeaderLink;
  /** @param id set if only this partition has failed. */
  failed(link: LeaderLink, error: ClusterError, id?: PartitionId): void;
}

const backoffMsMin = 50;
/** Outlasts a poll at a released broker, which could otherwise take the jobs that the next subscription returns. */
const releasedBackoffMsMin = 600;
const backoffMsMax = 1_000;

export class LeaderLink {
  /** Undefined for the partitions without one. */
  readonly leader: NodeId | undefined;
  /** Those that fail while others work move to another link. */
  partitions: readonly PartitionId[];
  /** All of them once the subscription has their locks, and otherwise none. */
  ready: readonly PartitionId[] = [];
  subscription: JobSubscription | undefined;
  /** A released broker has no holds. */
  needsRenewals = false;
  /** The leader may have locked jobs that never arrived. */
  isInDoubt = false;
  /** Monotonic. Undefined after a success. */
  failingSinceMs: number | undefined;
  /** Orders the links by their last credit. */
  turn = 0;
  /** When it last subscribed (monotonic). */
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

  /** Does nothing if it is open, or backs off. */
  open(): void {
    if (this.subscription !== undefined || this.#backoff !== undefined) return;
    try {
      if (this.leader === undefined) throw this.#noLeader();
      const subscription = this.#owner.subscribe(this.leader, (error) => {
        // Standing credit may never have had the response that ends an outage.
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

  /** Ends that subscription, unless it has ended already. */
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
    const outcomes: readonly Outcome<void>[] | undefined = await this.#owner.hold(subscription, this);
    const ready = partitions.filter((_, at) => outcomes?.[at]?.kind !== "failed");
    const failed = partitions.filter((_, at) => outcomes?.[at]?.kind === "failed");
    if (this.subscription === subscription) await this.#owner.renew(subscription, ready, outcomes !== undefined);
    if (this.subscription !== subscription) return;
    this.needsRenewals = outcomes === undefined;
    this.isInDoubt = false;
    this.ready = ready;
    this.#readyMs = this.#owner.clock.monotonicMs();
    if (ready.length === 0) this.close();
    else this.partitions = ready;
    if (failed.length > 0) {
      const failing = ready.length === 0 ? this : this.#owner.split(this, failed);
      failing.failingSinceMs = this.failingSinceMs;
      failing.#backOff();
      for (const [at, outcome] of outcomes!.entries())
        if (outcome.kind === "failed") this.#owner.failed(failing, errorOf(outcome.failure), partitions[at]);
    }
    this.#owner.changed();
  }

  /** The delay grows with the outage. */
  #backOff(): void {
    const { clock } = this.#owner;
    this.failingSinceMs ??= clock.monotonicMs();
    const baseMs = this.needsRenewals ? releasedBackoffMsMin : backoffMsMin;
    const delayMs = Math.min(baseMs + (clock.monotonicMs() - this.failingSinceMs) / 10, backoffMsMax);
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

export function errorOf({ code, message }: Failure): ClusterError {
  return new ClusterError(code, message);
}
