// One connection's subscriptions: their deliveries on this node, and their counts that all nodes share.

import { type Failure, toFailure } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import type { BusReader, BusSubscription } from "../bus/bus-reader.ts";
import type { BusCaller, BusSubscriber } from "../bus/contract.ts";
import { SubscriptionAccount } from "../fairness/subscription-account.ts";
import type { Gateway } from "../gateway.ts";
import type { InterestTable } from "../interest/interest-table.ts";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import { catchUp, locateWithin } from "./log-ends.ts";

export interface CountedSubscription {
  readonly filter: SubjectFilter;
  readonly interestKey: string;
  /** The bytes that the subscription counts against the node's memory for subscriptions. */
  readonly bytes: number;
}

/**
 * The most consecutive subscribe commands that share one lookup of the log's ends and one announcement to other
 * nodes.
 */
export const subscriptionRunMax = 1_000;
/**
 * The most input bytes in one batch of subscribe commands, including messages among them. As much is read ahead
 * while a batch runs.
 */
export const runBytesMax = 32_768;

export class SubscriptionSet<Subscription extends CountedSubscription> {
  readonly #gateway: Gateway;
  readonly #interest: InterestTable;
  readonly #reader: BusReader<Subscription>;
  readonly #active = new Map<Subscription, { readonly handle: BusSubscription; isCounted: boolean }>();
  readonly #account: SubscriptionAccount;
  #isAdding = false;
  #isClosed = false;

  constructor(gateway: Gateway, interest: InterestTable, caller: BusCaller, subscriber: BusSubscriber<Subscription>) {
    this.#gateway = gateway;
    this.#interest = interest;
    this.#reader = gateway.bus.open(caller, subscriber);
    this.#account = new SubscriptionAccount(gateway.subscriptionMemory, caller.session.principal);
  }

  /**
   * Reserves a subscription's memory from its user's share, until `release` or `close`.
   * @returns a failure if this node or a peer has no memory for it.
   */
  reserve(subscription: CountedSubscription): Failure | undefined {
    const peer = this.#interest.fullPeer(this.#account.holdsLittle);
    if (peer !== undefined) {
      const message = `there is no memory for another subscription on broker ${peer}, which keeps a copy of each. To free memory, close unused subscriptions`;
      return { code: "THROTTLING_QUOTA_EXCEEDED", message };
    }
    try {
      this.#account.take(subscription.bytes);
    } catch (error) {
      return toFailure(error);
    }
    return undefined;
  }

  release(subscription: CountedSubscription): void {
    this.#account.release(subscription.bytes);
  }

  /** Returns and audits a denial if the caller may read no subject that the filter matches. */
  check(filter: SubjectFilter): Failure | undefined {
    return this.#reader.check(filter);
  }

  /**
   * Starts the subscriptions after every record that is already acknowledged.
   * @param confirm runs once they are in the cluster's subscription counts, and before any of their messages is
   * delivered.
   * @throws {ClusterError} if a topic is unavailable. Nothing has changed then.
   */
  async add(subscriptions: readonly Subscription[], confirm?: () => Promise<void>): Promise<void> {
    const filters = subscriptions.map(({ filter }) => filter);
    const start = await locateWithin(this.#gateway, this.#reader.caller.protocol, filters);
    this.#isAdding = confirm !== undefined;
    if (this.#isAdding) this.#reader.pause();
    const addOne = (subscription: Subscription) => {
      const handle = this.#reader.add(subscription.filter, subscription, start);
      this.#active.set(subscription, { handle, isCounted: true });
      this.#interest.add(subscription.interestKey);
    };
    await forEachInSlices(this.#gateway.ports.clock, subscriptions, addOne, () => this.#isClosed);
    if (confirm === undefined) return;
    await confirm();
    this.#isAdding = false;
    this.resume();
  }

  /** Removes the subscriptions once they have had every message that was acknowledged before the call. */
  async drain(subscriptions: readonly Subscription[] = [...this.#active.keys()]): Promise<void> {
    if (subscriptions.length === 0) return;
    const { clock } = this.#gateway.ports;
    await forEachInSlices(clock, subscriptions, (subscription) => this.#uncount(subscription));
    const filters = subscriptions.map(({ filter }) => filter);
    await catchUp(this.#gateway, this.#reader.caller.protocol, filters, this.#reader, () => this.#isClosed);
    await forEachInSlices(clock, subscriptions, (subscription) => this.remove(subscription));
  }

  /** Ends a subscription at once. Idempotent. */
  remove(subscription: Subscription): void {
    this.#uncount(subscription);
    const active = this.#active.get(subscription);
    if (active !== undefined) this.#reader.remove(active.handle);
    this.#active.delete(subscription);
  }

  /** The connection's lag in offsets, summed over its topics. Records that match no subscription count too. */
  lag(): number {
    return this.#reader.lag();
  }

  /** Resumes deliveries after the subscriber's `deliver` returned false. */
  resume(): void {
    if (!this.#isAdding) this.#reader.resume();
  }

  /**
   * Stops all deliveries, and removes the subscriptions in steps. Their memory stays reserved until they are gone.
   * @param cleanup the caller's own cleanup of the subscriptions, which must not reject.
   */
  close(cleanup?: Promise<unknown>): void {
    this.#isClosed = true;
    const removed = new Promise<void>((resolve) => this.#reader.close(resolve));
    const uncounted = forEachInSlices(this.#gateway.ports.clock, this.#active.keys(), (subscription) => {
      this.#uncount(subscription);
      this.#active.delete(subscription);
    });
    void Promise.all([removed, uncounted, cleanup]).then(() => this.#account.close());
  }

  #uncount(subscription: Subscription): void {
    const active = this.#active.get(subscription);
    if (active?.isCounted !== true) return;
    active.isCounted = false;
    this.#interest.remove(subscription.interestKey);
  }
}
