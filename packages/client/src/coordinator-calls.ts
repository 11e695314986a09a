// Finds and caches group coordinators, and retries unary calls across a change of coordinator.

import type { GroupApi } from "@varve/api";
import { ClusterError, validateGroupId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { type BrokerCall, type Brokers, FinalError, isTransient } from "./brokers.ts";
import { CallLimiter } from "./call-limiter.ts";
import { abandonable, withDeadline } from "./deadline.ts";
import { silentMsMax } from "./retry-state.ts";

// With 16 data streams, these leave room for other calls among a connection's 100 streams.
const callsPerCoordinatorMax = 48;
const lookupsMax = 16;
const cachedGroupsMax = 100_000;

/** One attempt. It may be repeated after an unknown outcome, so it must be idempotent. */
export type CoordinatorCall<T> = (groups: GroupApi, signal: AbortSignal) => Promise<T>;

export class CoordinatorCalls {
  readonly #clock: Clock;
  readonly #brokers: Brokers;
  readonly #addresses = new Map<string, string>();
  readonly #lookups = new Map<string, Promise<string>>();
  readonly #lookupLimiter = new CallLimiter(lookupsMax);
  /** One per address, so that a stalled coordinator does not hold up the others. */
  readonly #callLimiters = new Map<string, CallLimiter>();
  /** Least recently asked first. Lookups rotate, since an isolated broker has stale metadata. */
  readonly #asked = new Set<string>();

  constructor(clock: Clock, brokers: Brokers) {
    this.#clock = clock;
    this.#brokers = brokers;
  }

  /** The coordinator's address, from the cache or one lookup. Does not retry. */
  async find(groupId: string, signal: AbortSignal): Promise<string> {
    return this.#addresses.get(groupId) ?? abandonable(this.#lookUp(groupId), signal);
  }

  /** Drops the cached coordinator, unless it has changed from `address` already. */
  forget(groupId: string, address: string): void {
    if (this.#addresses.get(groupId) === address) this.#addresses.delete(groupId);
  }

  /**
   * Calls the group's coordinator, and retries with backoff for up to `requestTimeoutMs`.
   * @param what names the operation in a timeout error.
   * @throws {ClusterError} the first error that is not retriable, or the last one; the signal's reason.
   */
  call<T>(
    groupId: string,
    what: string,
    work: CoordinatorCall<T>,
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<T> {
    return this.#brokers.retry(what, (signal) => this.#attempt(groupId, work, signal), options.signal);
  }

  async #attempt<T>(groupId: string, work: CoordinatorCall<T>, outer: AbortSignal): Promise<T> {
    const address = await this.find(groupId, outer);
    const limiter = this.#callLimiters.get(address) ?? new CallLimiter(callsPerCoordinatorMax);
    this.#callLimiters.set(address, limiter);
    const attempt = new AbortController();
    const signal = AbortSignal.any([outer, attempt.signal]);
    const overdue = this.#clock.setTimer(silentMsMax, () => {
      this.#untilMoved(groupId, address, signal).catch((error: unknown) => attempt.abort(error));
    });
    try {
      return await limiter.run(() => this.#brokers.call(address, ({ groups }) => work(groups, signal)), signal);
    } catch (error) {
      if (!isTransient(error)) throw error;
      // A topic id is never reused, so no coordinator will accept it later.
      if (error.code === "UNKNOWN_TOPIC_ID") throw new FinalError(error);
      this.forget(groupId, address);
      throw error;
    } finally {
      overdue.cancel();
      attempt.abort(null);
    }
  }

  /** A silent coordinator may only be slow, so the call waits until a broker names another one. */
  async #untilMoved(groupId: string, address: string, signal: AbortSignal): Promise<never> {
    while ((await this.#lookUp(groupId).catch(() => address)) === address) await sleep(this.#clock, silentMsMax, signal);
    throw new ClusterError("NOT_COORDINATOR", `${address} no longer coordinates group ${groupId}`);
  }

  /** Concurrent lookups of one group share a request, which outlives the abort of any one caller. */
  #lookUp(groupId: string): Promise<string> {
    const lookup = this.#lookups.get(groupId) ?? this.#findCoordinator(groupId).finally(() => this.#lookups.delete(groupId));
    this.#lookups.set(groupId, lookup);
    return lookup;
  }

  async #findCoordinator(groupId: string): Promise<string> {
    validateGroupId(groupId);
    const brokers = this.#brokers;
    const askOne: BrokerCall<string> = async ({ address, groups }, signal) => {
      this.#asked.delete(address);
      this.#asked.add(address);
      return (await groups.findCoordinator(groupId, signal)).address;
    };
    // A derived signal keeps thousands of listeners off the client's own.
    const closing = AbortSignal.any([brokers.signal]);
    const { value } = await withDeadline(
      this.#clock,
      brokers.attemptMsMax,
      `finding the coordinator of group ${groupId}`,
      closing,
      (signal) => this.#lookupLimiter.run(() => brokers.callAny(askOne, signal, this.#asked), signal),
    );
    if (this.#addresses.size >= cachedGroupsMax) this.#addresses.clear();
    this.#addresses.set(groupId, value);
    return value;
  }
}
