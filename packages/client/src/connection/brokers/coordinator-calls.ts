// Finds and caches the coordinators of groups or transactional ids, and retries unary calls across a
// change of coordinator.

import type { CoordinatorAddress, GroupApi } from "@varve/api";
import { ClusterError, getOrInsert, validateGroupId, validateTransactionalId } from "@varve/model";
import { anySignal, type Clock, Semaphore, sleep, type Timer, untilAborted } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import { type BrokerCall, type Brokers, FinalError, isTransient } from "./brokers.ts";
import type { Connection } from "./connections.ts";

// With 16 data streams, these leave room for other calls among a connection's 100 streams.
const callsPerCoordinatorMax = 48;
const lookupsMax = 16;
const cachedIdsMax = 100_000;
/**
 * While a call to a coordinator has no response, the client looks the coordinator up again in case it has moved.
 * This many of those lookups follow each other quickly, which covers the time that the cluster needs to replace a
 * hung coordinator.
 */
const quickLookupsMax = 8;
const quickLookupDelayMs = 200;

/** One attempt at a call to a coordinator. It may be repeated after an unknown outcome, so it must be idempotent. */
export type CoordinatorCall<T> = (groups: GroupApi, signal: AbortSignal) => Promise<T>;

export interface CoordinatorCallOptions {
  readonly signal?: AbortSignal | undefined;
  /** Tracks the call's retries, and warns the application if they go on for long. */
  readonly wait?: Wait | undefined;
}

/** How to validate an id and find its coordinator, for either group ids or transactional ids. */
export interface CoordinatorKind {
  readonly noun: string;
  validate(id: string): void;
  find(connection: Connection, id: string, signal: AbortSignal): Promise<CoordinatorAddress>;
}

const groupCoordinators: CoordinatorKind = {
  noun: "group",
  validate: validateGroupId,
  find: ({ groups }, id, signal) => groups.findCoordinator(id, signal),
};

export const transactionCoordinators: CoordinatorKind = {
  noun: "transactional id",
  validate: validateTransactionalId,
  find: ({ transactions }, id, signal) => transactions.findTransactionCoordinator(id, signal),
};

export class CoordinatorCalls {
  readonly #kind: CoordinatorKind;
  readonly #clock: Clock;
  readonly #brokers: Brokers;
  readonly #addresses = new Map<string, string>();
  readonly #lookups = new Map<string, Promise<string>>();
  readonly #lookupLimiter = new Semaphore(lookupsMax);
  /** Limits the concurrent calls to each coordinator separately, so that a stalled one does not hold up the others. */
  readonly #callLimiters = new Map<string, Semaphore>();
  /**
   * The brokers that have been asked for a coordinator, least recently first. Lookups rotate, since an isolated
   * broker has stale metadata.
   */
  readonly #asked = new Set<string>();

  constructor(clock: Clock, brokers: Brokers, kind: CoordinatorKind = groupCoordinators) {
    this.#kind = kind;
    this.#clock = clock;
    this.#brokers = brokers;
  }

  /** The coordinator's address, from the cache or one lookup. Does not retry. */
  async find(id: string, signal: AbortSignal): Promise<string> {
    return this.#addresses.get(id) ?? untilAborted(this.#lookUp(id), signal);
  }

  /** Drops the cached coordinator, unless it has changed from `address` already. */
  forget(id: string, address: string): void {
    if (this.#addresses.get(id) === address) this.#addresses.delete(id);
  }

  /**
   * Calls the coordinator of `id`, and retries with backoff for up to `requestTimeoutMs`.
   * @param what names the operation in a timeout error.
   * @throws {ClusterError} the first error that is not retriable, or the last one; the signal's reason.
   */
  callBroker<T>(id: string, what: string, work: BrokerCall<T>, options: CoordinatorCallOptions = {}): Promise<T> {
    return this.#brokers.retry(what, (signal) => this.#attempt(id, work, signal), options.signal, 0, options.wait);
  }

  /** Calls the Groups service at the coordinator of `id`, with retries as in `callBroker`. */
  call<T>(id: string, what: string, work: CoordinatorCall<T>, options: CoordinatorCallOptions = {}): Promise<T> {
    return this.callBroker(id, what, ({ groups }, signal) => work(groups, signal), options);
  }

  /**
   * Checks whether the coordinator of `id` has moved, while a call to it at `address` has no response. The lookups
   * start after `delayMs`, and repeat until the caller cancels them.
   * @param onMoved called once a broker names a different coordinator.
   */
  watch(id: string, address: string, onMoved: (error: unknown) => void, delayMs: number = quickLookupDelayMs): Timer {
    let lookups: AbortController | undefined;
    const timer = this.#clock.setTimer(delayMs, () => {
      lookups = new AbortController();
      const { signal } = lookups;
      this.#untilMoved(id, address, signal).catch((error: unknown) => signal.aborted || onMoved(error));
    });
    return {
      cancel() {
        timer.cancel();
        lookups?.abort(null);
      },
    };
  }

  async #attempt<T>(id: string, work: BrokerCall<T>, outer: AbortSignal): Promise<T> {
    const address = await this.find(id, outer);
    const limiter = getOrInsert(this.#callLimiters, address, () => new Semaphore(callsPerCoordinatorMax));
    const attempt = new AbortController();
    const signal = anySignal([outer, attempt.signal]);
    const silentAtMs = this.#brokers.silentAtMs(address);
    const wasSilent = silentAtMs !== undefined && this.#clock.monotonicMs() - silentAtMs < 2 * silentMsMax;
    const delayMs = wasSilent ? quickLookupDelayMs : silentMsMax;
    const overdue = this.watch(id, address, (error) => attempt.abort(error), delayMs);
    try {
      return await limiter.run(() => this.#brokers.call(address, (connection) => work(connection, signal)), signal);
    } catch (error) {
      if (!isTransient(error)) throw error;
      // A topic id is never reused, so no coordinator will accept it later.
      if (error.code === "UNKNOWN_TOPIC_ID") throw new FinalError(error);
      this.forget(id, address);
      throw error;
    } finally {
      overdue.cancel();
      attempt.abort(null);
    }
  }

  /**
   * Rejects once a broker names a coordinator other than the one at `address`. Until then a call keeps waiting,
   * since a silent coordinator may only be slow.
   */
  async #untilMoved(id: string, address: string, signal: AbortSignal): Promise<never> {
    for (let lookups = 1; (await this.#lookUp(id).catch(() => address)) === address; lookups += 1)
      await sleep(this.#clock, lookups <= quickLookupsMax ? quickLookupDelayMs : silentMsMax, signal);
    this.#brokers.onSilent(address);
    throw new ClusterError("NOT_COORDINATOR", `${address} no longer coordinates ${this.#kind.noun} ${id}`);
  }

  /**
   * Looks up the coordinator of `id`. Concurrent lookups share a request, which outlives the abort of any one
   * caller.
   */
  #lookUp(id: string): Promise<string> {
    const lookup = this.#lookups.get(id) ?? this.#findCoordinator(id).finally(() => this.#lookups.delete(id));
    this.#lookups.set(id, lookup);
    return lookup;
  }

  async #findCoordinator(id: string): Promise<string> {
    this.#kind.validate(id);
    const brokers = this.#brokers;
    const askOne: BrokerCall<string> = async (connection, signal) => {
      const { address } = connection;
      this.#asked.delete(address);
      this.#asked.add(address);
      return (await this.#kind.find(connection, id, signal)).address;
    };
    // A derived signal keeps thousands of listeners off the client's own.
    const closing = anySignal([brokers.signal]);
    const { value } = await withDeadline(
      this.#clock,
      brokers.attemptMsMax,
      `finding the coordinator of ${this.#kind.noun} ${id}`,
      closing,
      (signal) => this.#lookupLimiter.run(() => brokers.callAny(askOne, signal, this.#asked), signal),
    );
    if (this.#addresses.size >= cachedIdsMax) this.#addresses.clear();
    this.#addresses.set(id, value);
    return value;
  }
}
