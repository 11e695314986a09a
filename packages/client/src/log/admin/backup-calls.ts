// Sends the calls of a backup or restore. The caller knows the leaders, and retries what fails there.

import type { BackupApi } from "@varve/api";
import { ClusterError, type NodeId } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";

type BackupCall<Result> = (api: BackupApi, signal: AbortSignal) => Promise<Result>;

export class BackupCalls {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Runs a backup call on any broker. It retries transient errors, so the call must be idempotent.
   * @throws {ClusterError}
   */
  onAnyBroker<Result>(what: string, call: BackupCall<Result>, signal: AbortSignal): Promise<Result> {
    return this.#context.brokers.lookUp(what, ({ admin }, within) => call(admin, within), signal);
  }

  /**
   * Runs a backup call on one broker, without retries.
   * @throws {ClusterError}
   */
  async onBroker<Result>(id: NodeId, what: string, call: BackupCall<Result>, signal: AbortSignal): Promise<Result> {
    const { brokers, ports, requestTimeoutMs } = this.#context;
    if (brokers.addressOf(id) === undefined) await brokers.describeCluster(what, signal);
    const address = brokers.addressOf(id);
    if (address === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", `${what}: broker ${id} is down`);
    return withDeadline(ports.clock, requestTimeoutMs, what, signal, (within) =>
      // Polls use data connections, which move batches with fewer copies than grpc-js does.
      brokers.poll(address, ({ admin }) => call(admin, within)),
    );
  }

  /** Learns the brokers' current addresses. */
  async refresh(signal: AbortSignal): Promise<void> {
    await this.#context.brokers.describeCluster("describing the cluster", signal);
  }
}
