// Routes calls to brokers: hedged, retried lookups, changes that are sent once, and streams.
// Partition leaders are tracked in metadata-cache.ts.

import type { ClusterDescription, JobSubscription, QueueApi, SubscriptionEnded } from "@varve/api";
import { brandClass, ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import { anySignal, Backoff, type Clock, type Entropy, retry } from "@varve/runtime";
import { type DataCallEvents, type FetchCall, isAccessError, type ProduceCall } from "@varve/transport-grpc";
import { ChangeError } from "../../base/errors/errors.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { Wait, WaitWarnings } from "../../base/retries/wait-warnings.ts";
import { BrokerOrder } from "./broker-order.ts";
import { ClusterView } from "./cluster-view.ts";
import { type Connection, Connections } from "./connections.ts";
import { HeartbeatConnections } from "./heartbeat-connections.ts";
import { type BrokerResponse, type Fallback, hedgedRequest, isBrokerUnavailable } from "./hedged-request.ts";

/**
 * The least number of attempts that a retried call can make within `requestTimeoutMs`. Each attempt is limited to
 * that fraction of the timeout, so that one that hangs leaves time to retry.
 */
const attemptsMin = 3;
/**
 * How long a lookup waits for a healthy broker to respond, before it uses the response of one that is demoted or
 * has stale metadata.
 */
const degradedWaitMs = 500;

/** For a client that runs inside a broker's process: direct calls to that broker, which bypass the network. */
export interface LocalCalls {
  readonly address: string;
  openProduce(events: DataCallEvents): ProduceCall;
  readonly queues: Pick<QueueApi, "acquire" | "acknowledge">;
}

/**
 * The connection steps that a client from `createClient` runs at its first call, whereas `connect` runs them at
 * once.
 */
export interface FirstContact {
  /** Loads what the client needs to dial a broker. It may be called repeatedly. */
  readonly prepare?: () => Promise<void>;
  /** Called once, when a broker has first described the cluster. */
  readonly onConnected: () => void;
}

export interface BrokersOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  /** Opens a connection to a broker's `host:port`. */
  readonly dial: (address: string, isData?: boolean) => Connection;
  readonly localCalls?: LocalCalls | undefined;
  readonly firstContact?: FirstContact | undefined;
  /** The addresses from which the client starts. Must not be empty. */
  readonly bootstrap: readonly string[];
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
  readonly waits: WaitWarnings;
  readonly onUnreachable?: ((address: string, error: ClusterError) => void) | undefined;
}

/** A call to one broker. It must settle promptly after the signal aborts. */
export type BrokerCall<T> = (connection: Connection, signal: AbortSignal) => Promise<T>;

const noAddresses: ReadonlySet<string> = new Set();

export class Brokers {
  readonly heartbeatConnections: HeartbeatConnections;
  readonly #options: BrokersOptions;
  readonly #backoff: Backoff;
  readonly #closing = new AbortController();
  readonly #connections: Connections;
  readonly #view = new ClusterView();
  readonly #order: BrokerOrder;
  /** By broker address, the monotonic time at which a request to that broker was last found long overdue. */
  readonly #silent = new Map<string, number>();
  /** The addresses that were reported to `onUnreachable`, and have not responded since. */
  readonly #unreachable = new Set<string>();
  /** Whether a bootstrap address has responded with another cluster id. */
  #sawOtherCluster = false;
  /** The connection steps that `createClient` has left to the first call. Undefined once a broker has responded. */
  #firstContact: FirstContact | undefined;

  constructor(options: BrokersOptions) {
    const { bootstrap, clock, dial, entropy, retryBackoffMs, retryBackoffMsMax } = options;
    this.#options = options;
    this.#firstContact = options.firstContact;
    this.#backoff = new Backoff(entropy, retryBackoffMs, retryBackoffMsMax);
    this.#connections = new Connections(clock, (address, isData) => this.#dial(address, isData), this.#closing.signal);
    this.heartbeatConnections = new HeartbeatConnections(dial);
    this.#order = new BrokerOrder(clock, bootstrap[entropy.u32() % bootstrap.length]!);
  }

  /** Aborts when the client is closed. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** The cluster's id. Undefined before the first response, and after the cluster was found to be replaced. */
  get clusterId(): string | undefined {
    return this.#view.clusterId;
  }

  /** Whether the client was created without connecting, and no broker has responded yet. */
  get awaitsFirstContact(): boolean {
    return this.#firstContact !== undefined;
  }

  /** The addresses that the known brokers advertise. */
  get advertised(): readonly string[] {
    return this.#view.addresses;
  }

  /** Returns a broker's address, or undefined if the broker is unknown. */
  addressOf(id: NodeId): string | undefined {
    return this.#view.addressOf(id);
  }

  /**
   * Opens a produce stream to a broker.
   * @throws {ClusterError} INVALID_REQUEST if the client is closed.
   */
  openProduce(address: string, events: DataCallEvents): ProduceCall {
    this.#closing.signal.throwIfAborted();
    const local = this.#options.localCalls;
    return address === local?.address ? local.openProduce(events) : this.#connections.openProduce(address, events);
  }

  /**
   * Opens a fetch stream to a broker.
   * @throws {ClusterError} INVALID_REQUEST if the client is closed.
   */
  openFetch(address: string, events: DataCallEvents, windowBytes: number): FetchCall {
    return this.#connections.openFetch(address, events, windowBytes);
  }

  /**
   * Opens a stream to a broker for acquiring and acknowledging jobs.
   * @throws {ClusterError} INVALID_REQUEST if the client is closed.
   */
  subscribe(address: string, ended: SubscriptionEnded): JobSubscription {
    return this.#connections.subscribe(address, (error) => {
      this.failed(address, error);
      this.#connections.closeIdle(address);
      ended(error);
    });
  }

  /** Notes that a stream to `address` was lost, or could not be opened. */
  onStreamLost(address: string): void {
    this.#connections.closeIdle(address);
  }

  /**
   * Notes that a call or stream to `address` has failed. The first network error of an outage is reported to the
   * application's `onUnreachable`.
   */
  failed(address: string, error: unknown): void {
    const { clock, onUnreachable } = this.#options;
    if (onUnreachable === undefined || this.#closing.signal.aborted || this.#unreachable.has(address)) return;
    if (!(error instanceof ClusterError) || error.code !== "NETWORK_EXCEPTION") return;
    this.#unreachable.add(address);
    clock.defer(() => onUnreachable(address, error));
  }

  /**
   * Notes that a request to the broker at `address` is long overdue. The broker may be down, so other partitions
   * that it leads should refresh their metadata too.
   */
  onSilent(address: string): void {
    this.#silent.set(address, this.#options.clock.monotonicMs());
  }

  /** When a request to `address` was last found long overdue, on the monotonic clock. */
  silentAtMs(address: string): number | undefined {
    return this.#silent.get(address);
  }

  /** Records a response on a stream from `openProduce`, `openFetch` or `subscribe`. */
  onResponse(stream: object, address: string): void {
    this.#unreachable.delete(address);
    this.#order.clear(address, "unresponsive");
    this.#connections.onResponse(stream);
  }

  /**
   * Calls one broker without retrying.
   * @throws the call's error; INVALID_REQUEST when closed.
   */
  call<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    return this.#observe(address, this.#connections.call(address, work));
  }

  /**
   * Sends a long-poll request to one broker, without retries. It uses the connections that are reserved for queue
   * workers.
   */
  poll<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    return this.#observe(address, this.#connections.poll(address, work));
  }

  /** Like `call`, on a new connection that is closed afterwards. */
  callAlone<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = this.#options.dial(address);
    return work(connection).finally(() => void connection.close());
  }

  async #observe<T>(address: string, call: Promise<T>): Promise<T> {
    try {
      const result = await call;
      this.#unreachable.delete(address);
      return result;
    } catch (error) {
      this.failed(address, error);
      if (isBrokerUnavailable(error) || isAccessError(error)) this.#connections.closeIdle(address);
      throw error;
    }
  }

  /**
   * Merges a possibly stale cluster description from `address`.
   * @throws {ClusterError} INCONSISTENT_CLUSTER_ID if another cluster has taken over the address.
   */
  updateCluster(cluster: ClusterDescription, address: string): void {
    if (!this.#view.isSameCluster(cluster)) {
      if (this.#options.bootstrap.includes(address)) this.#sawOtherCluster = true;
      throw new ClusterError(
        "INCONSISTENT_CLUSTER_ID",
        `${address} now belongs to another cluster, ${cluster.clusterId}`,
      );
    }
    this.#view.merge(cluster);
    this.#firstContact?.onConnected();
    this.#firstContact = undefined;
    const addresses = new Set(this.#addresses);
    this.#connections.retain(addresses);
    this.#order.setStatus(address, cluster);
    this.#order.retain(addresses);
    for (const gone of [...this.#silent.keys()]) if (!addresses.has(gone)) this.#silent.delete(gone);
  }

  /**
   * Sends a lookup to one broker after another, until one responds or all have failed.
   * @param lookUp must be safe to repeat.
   * @param recentlyTried addresses to try last, in this order.
   * @param fallback selects responses that are used only if no better one arrives in time. By default, those of a
   * broker that is demoted or has stale metadata.
   * @throws the last error; the signal's reason.
   */
  async callAny<T>(
    lookUp: BrokerCall<T>,
    signal: AbortSignal,
    recentlyTried: ReadonlySet<string> = noAddresses,
    fallback: Fallback<T> = { matches: ({ address }) => this.#order.isDegraded(address), waitMs: degradedWaitMs },
  ): Promise<BrokerResponse<T>> {
    const { clock } = this.#options;
    if (this.#firstContact?.prepare !== undefined) await this.#firstContact.prepare();
    const addresses = this.#order.sort(this.#addresses, recentlyTried);
    this.#sawOtherCluster = false;
    const callAny = (address: string, within: AbortSignal) =>
      this.call(address, (connection) =>
        this.awaitsFirstContact ? this.#afterFirstContact(connection, lookUp, within) : lookUp(connection, within),
      );
    const onUnresponsive = (address: string) => this.#order.setBack(address, "unresponsive");
    try {
      const prefersTlsError = this.clusterId === undefined;
      const response = await hedgedRequest(
        { clock, addresses, send: callAny, prefersTlsError, onUnresponsive, fallback },
        signal,
      );
      this.#order.onChosen(response.address);
      return response;
    } catch (error) {
      // No known broker is left and a bootstrap address serves another cluster: it was recreated.
      if (this.#sawOtherCluster && isBrokerUnavailable(error) && !signal.aborted) this.#view.reset();
      throw error;
    }
  }

  /**
   * Describes the cluster before a new client's first lookup. Every other call needs an address from a lookup, so
   * all can rely on the cluster's id and brokers being known.
   */
  async #afterFirstContact<T>(connection: Connection, lookUp: BrokerCall<T>, signal: AbortSignal): Promise<T> {
    this.updateCluster(await connection.admin.describeCluster(signal), connection.address);
    return lookUp(connection, signal);
  }

  /**
   * Makes later lookups try this broker after the healthy ones, because its metadata seems stale and another
   * broker should be asked.
   */
  doubt(address: string): void {
    this.#order.setBack(address, "doubted");
  }

  /**
   * Calls any broker, and retries transient errors with backoff.
   * @throws {ClusterError} the last error, or REQUEST_TIMED_OUT; the signal's reason.
   */
  lookUp<T>(what: string, lookUp: BrokerCall<T>, signal?: AbortSignal, fallback?: Fallback<T>): Promise<T> {
    const withStatus: BrokerCall<T> = async (connection, within) => {
      const { address } = connection;
      const wasDegraded = this.#order.isDegraded(address);
      const response = lookUp(connection, within);
      const [{ status }] = await Promise.allSettled([response, this.#order.refreshStatus(connection, within)]);
      // An error such as "no such topic" may come from the old view, so the other brokers get their turn.
      if (status === "rejected" && !wasDegraded && this.#order.isDegraded(address))
        throw new ClusterError("BROKER_NOT_AVAILABLE", `${address} is degraded`);
      return response;
    };
    const call = this.advertised.length > 1 ? withStatus : lookUp;
    return this.retry(what, async (within) => (await this.callAny(call, within, noAddresses, fallback)).value, signal);
  }

  /**
   * Asks any broker for the cluster's id and brokers, with retries.
   * @throws {ClusterError} the last error, or REQUEST_TIMED_OUT; the signal's reason.
   */
  async describeCluster(what: string, signal?: AbortSignal, wait?: Wait): Promise<ClusterDescription> {
    return (await this.#findLiveBroker(what, signal, wait)).value;
  }

  /**
   * Retries transient errors until the request timeout. An attempt can throw `FinalError` to stop.
   * @param uploadMs extra time for a large request on a slow link.
   * @param wait is told of each failed attempt. By default, a warning names `what`.
   * @throws as `lookUp`.
   */
  async retry<T>(
    what: string,
    attempt: (signal: AbortSignal) => Promise<T>,
    signal: AbortSignal | undefined,
    uploadMs = 0,
    wait?: Wait,
  ): Promise<T> {
    const { clock } = this.#options;
    const requestTimeoutMs = this.#options.requestTimeoutMs + uploadMs;
    let waiting = wait;
    let last: ClusterError | undefined;
    const attempts = (within: AbortSignal): Promise<T> =>
      retry(() => withDeadline(clock, this.attemptMsMax + uploadMs, what, within, attempt), {
        clock,
        signal: within,
        backoff: this.#backoff,
        shouldRetry: (error) => {
          if (error instanceof FinalError) throw error.cause;
          if (within.aborted || !isTransient(error)) return false;
          last = error;
          waiting ??= this.#options.waits.track(`the client is still ${what}`);
          waiting.retrying(error);
          return true;
        },
      });
    try {
      return await withDeadline(clock, requestTimeoutMs, what, this.#orClosed(signal), attempts);
    } catch (error) {
      const isOwnDeadline = error instanceof ClusterError && error.code === "REQUEST_TIMED_OUT" && error !== last;
      // The last attempt's error is more useful than a bare timeout.
      if (!isOwnDeadline || last === undefined) throw error;
      throw new ClusterError(last.code, `${what}: gave up after ${requestTimeoutMs} ms: ${last.message}`, {
        cause: last,
        details: last.details,
      });
    }
  }

  /** The time limit of each attempt of a retried broker call: a third of `requestTimeoutMs`. */
  get attemptMsMax(): number {
    return this.#options.requestTimeoutMs / attemptsMin;
  }

  /**
   * Finds a live broker and sends it an admin change, such as a topic creation. The change is not retried, since
   * that could apply it twice.
   * @throws {ChangeError} whose `outcome` says whether the change may have applied; the signal's reason.
   */
  async change<T>(what: string, change: BrokerCall<T>, signal?: AbortSignal): Promise<T> {
    const { clock, requestTimeoutMs } = this.#options;
    const untilMs = clock.monotonicMs() + requestTimeoutMs;
    let isSent = false;
    try {
      const { address } = await this.#findLiveBroker(what, signal);
      // Later lookups start at this broker, which has seen the change.
      this.#order.preferred = address;
      const make = (within: AbortSignal) =>
        this.call(address, (connection) => {
          isSent = true;
          return change(connection, within);
        });
      return await withDeadline(clock, untilMs - clock.monotonicMs(), what, this.#orClosed(signal), make);
    } catch (error) {
      if (signal?.aborted || !(error instanceof ClusterError)) throw error;
      const isInDoubt = isSent && (unknownOutcomeCodes.has(error.code) || this.#closing.signal.aborted);
      throw new ChangeError(error.code, error.message, isInDoubt ? "unknown" : "refused", { cause: error });
    }
  }

  /** Closes all connections and fails pending calls. */
  async close(): Promise<void> {
    this.#closing.abort(closedError());
    await this.#connections.close();
  }

  #dial(address: string, isData: boolean): Connection {
    const { dial, localCalls } = this.#options;
    const connection = dial(address, isData);
    if (address !== localCalls?.address) return connection;
    return { ...connection, queues: { ...connection.queues, ...localCalls.queues } };
  }

  #findLiveBroker(
    what: string,
    signal: AbortSignal | undefined,
    wait?: Wait,
  ): Promise<BrokerResponse<ClusterDescription>> {
    const describe: BrokerCall<ClusterDescription> = async ({ address, admin }, within) => {
      const cluster = await admin.describeCluster(within);
      this.updateCluster(cluster, address);
      return cluster;
    };
    return this.retry(what, (within) => this.callAny(describe, within), signal, 0, wait);
  }

  /**
   * All addresses at which a lookup may try to reach the cluster: the brokers' advertised addresses, and then the
   * bootstrap addresses in case every known broker is gone.
   */
  get #addresses(): readonly string[] {
    return [...new Set([...this.#view.addresses, ...this.#options.bootstrap])];
  }

  #orClosed(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.#closing.signal : anySignal([signal, this.#closing.signal]);
  }
}

/** The error codes after which an admin change may still have taken effect. */
const unknownOutcomeCodes: ReadonlySet<ErrorCode> = new Set([
  "NETWORK_EXCEPTION",
  "REQUEST_TIMED_OUT",
  "UNKNOWN_SERVER_ERROR",
]);

/** Wraps an error that must not be retried, even if its code is retriable. */
export class FinalError extends Error {
  static {
    brandClass(FinalError, "FinalError");
  }

  override readonly name = "FinalError";

  constructor(cause: unknown) {
    super("not retriable", { cause });
  }
}

/** Whether a failed broker call may succeed if it is retried: the error is retriable, or the broker is unavailable. */
export function isTransient(error: unknown): error is ClusterError {
  return error instanceof ClusterError && (error.retriable || isBrokerUnavailable(error));
}

export function closedError(): ClusterError {
  return new ClusterError("INVALID_REQUEST", "the connection to the cluster is closed");
}
