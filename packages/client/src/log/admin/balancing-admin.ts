// `varve.admin.balancing`: evens out a cluster, and decommissions brokers.

import type { BalanceChange, BalancePreview, BalanceStatus } from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { BalanceOptions } from "./admin-options.ts";

/**
 * Balances replicas and decommissions brokers. Each such operation is a plan of replica moves. The controller runs
 * one plan at a time, and continues it after this client has disconnected.
 */
export class BalancingAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Starts a plan of replica moves that evens out replicas, bytes and leaders across the brokers. Call `status`
   * for its progress. Safe to repeat.
   * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT if it is impossible; INVALID_REQUEST during a decommission.
   */
  balance(options: BalanceOptions = {}): Promise<BalancePreview> {
    return this.#start("balancing the cluster", [], options);
  }

  /**
   * Starts a plan that moves all replicas off these brokers, live or dead, and then removes them. It
   * replaces a running balance. Safe to repeat, also after they are gone.
   * @throws {ClusterError} INVALID_REPLICA_ASSIGNMENT if it is impossible; BROKER_ID_NOT_REGISTERED.
   */
  async decommission(brokerIds: readonly NodeId[], options: BalanceOptions = {}): Promise<BalancePreview> {
    const isId = (id: NodeId) => Number.isInteger(id) && id >= 0 && id < 2 ** 31;
    if (!Array.isArray(brokerIds) || brokerIds.length === 0 || !brokerIds.every(isId))
      throw new ClusterError("INVALID_REQUEST", "decommission takes a list of broker ids, as in [4, 5]");
    return this.#start(`decommissioning broker ${brokerIds.join(", ")}`, brokerIds, options);
  }

  /**
   * Returns the status of the running balancing plan, or else of the last. Undefined if there never
   * was a plan.
   */
  status(options: CallOptions = {}): Promise<BalanceStatus | undefined> {
    return this.#context.brokers.lookUp(
      "describing the balancing plan",
      async ({ admin }, signal) => (await admin.describeBalance(signal)).status,
      options.signal,
    );
  }

  /**
   * Changes the rate limit for the replica moves of the running balancing or decommission; 0 removes the limit.
   * @throws {ClusterError} NO_REASSIGNMENT_IN_PROGRESS
   */
  async setThrottle(bytesPerSecond: number, options: CallOptions = {}): Promise<BalanceStatus> {
    checkRate(bytesPerSecond);
    return this.#alter({ cancel: false, throttleBytesPerSecond: bytesPerSecond }, options);
  }

  /**
   * Cancels the running balancing or decommission. Replica moves in progress are reverted, and finished ones stay.
   * @throws {ClusterError} NO_REASSIGNMENT_IN_PROGRESS
   */
  cancel(options: CallOptions = {}): Promise<BalanceStatus> {
    return this.#alter({ cancel: true, throttleBytesPerSecond: undefined }, options);
  }

  async #start(what: string, decommission: readonly NodeId[], options: BalanceOptions): Promise<BalancePreview> {
    const { brokers, unknownOptions } = this.#context;
    unknownOptions.check("balance", options);
    const { validateOnly = false, throttleBytesPerSecond, allowSharedRacks = false, signal } = options;
    if (throttleBytesPerSecond !== undefined) checkRate(throttleBytesPerSecond);
    const request = { decommission, validateOnly, throttleBytesPerSecond, allowsSharedDomains: allowSharedRacks };
    return brokers.change(what, ({ admin }, within) => admin.balanceCluster(request, within), signal);
  }

  #alter(change: BalanceChange, { signal }: CallOptions): Promise<BalanceStatus> {
    const what = "changing the balancing plan";
    return this.#context.brokers.change(what, ({ admin }, within) => admin.alterBalance(change, within), signal);
  }
}

function checkRate(rate: number): void {
  if (!Number.isSafeInteger(rate) || rate < 0)
    throw new ClusterError("INVALID_REQUEST", `a throttle must be a whole number of bytes per second, not ${rate}`);
}
