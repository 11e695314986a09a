// Obtains a producer id on first use, retrying indefinitely. Ids are unique only within a cluster,
// so a new one is requested if the cluster id changes.

import type { ProducerIdentity } from "@varve/api";
import { ClusterError, type Failure } from "@varve/model";
import { type Backoff, type Clock, retryUntilAborted } from "@varve/runtime";
import { isAccessError } from "@varve/transport-grpc";
import type { BrokerCall, Brokers } from "../../connection/brokers/brokers.ts";

export interface ProducerIdOwner {
  known(): void;
  /** Called if the client may not get a producer id. The next `request` tries again. */
  denied(failure: Failure): void;
  /** Called if the request fails with a non-retriable error other than a denial. */
  rejected(error: ClusterError): void;
}

interface AssignedId {
  readonly clusterId: string;
  readonly identity: ProducerIdentity;
}

export class ProducerId {
  readonly #clock: Clock;
  readonly #brokers: Brokers;
  readonly #backoff: Backoff;
  readonly #owner: ProducerIdOwner;
  readonly #signal: AbortSignal;
  #assigned: AssignedId | undefined;
  #isRequesting = false;

  /**
   * Creates the holder of an idempotent producer's id. It contacts no broker until `request` is called.
   * @param signal stops the retries.
   */
  constructor(clock: Clock, brokers: Brokers, backoff: Backoff, signal: AbortSignal, owner: ProducerIdOwner) {
    this.#clock = clock;
    this.#brokers = brokers;
    this.#backoff = backoff;
    this.#owner = owner;
    this.#signal = signal;
  }

  /** The producer id and epoch. Undefined until the current cluster has assigned them. */
  get identity(): ProducerIdentity | undefined {
    return this.#assigned?.clusterId === this.#brokers.clusterId ? this.#assigned?.identity : undefined;
  }

  request(): void {
    if (this.#isRequesting || this.identity !== undefined) return;
    this.#isRequesting = true;
    void this.#requestWithRetry();
  }

  async #requestWithRetry(): Promise<void> {
    const lookUp: BrokerCall<AssignedId> = async ({ address, admin }, signal) => {
      const [cluster, identity] = await Promise.all([admin.describeCluster(signal), admin.initProducerId(signal)]);
      this.#brokers.updateCluster(cluster, address);
      return { clusterId: cluster.clusterId, identity };
    };
    const signal = this.#signal;
    const request = async () => {
      this.#assigned = await this.#brokers.lookUp("requesting a producer id", lookUp, signal);
      this.#isRequesting = false;
      this.#owner.known();
    };
    const isClosed = () => signal.aborted || this.#brokers.signal.aborted;
    const shouldRetry = (error: unknown) =>
      !isClosed() &&
      error instanceof ClusterError &&
      denialOf(error) === undefined &&
      (error.retriable || error.code === "BROKER_NOT_AVAILABLE");
    try {
      await retryUntilAborted(request, { clock: this.#clock, signal, backoff: this.#backoff, shouldRetry });
    } catch (error) {
      if (isClosed()) return;
      if (!(error instanceof ClusterError)) throw error;
      const denial = denialOf(error);
      if (denial === undefined) return this.#owner.rejected(error);
      this.#isRequesting = false;
      this.#owner.denied(denial);
    }
  }
}

/**
 * Turns a denied request for a producer id into the failure to report; undefined for other errors. A broker gives
 * an id to any user who may write to some topic, so the message names that permission.
 */
function denialOf(error: ClusterError): Failure | undefined {
  if (error.code !== "CLUSTER_AUTHORIZATION_FAILED") return isAccessError(error) ? error : undefined;
  return {
    code: "TOPIC_AUTHORIZATION_FAILED",
    message: "the user lacks the write permission on this topic, and on every other",
  };
}
