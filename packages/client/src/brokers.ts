// The brokers of the cluster as those who need one see them: look-ups that go to whichever answers, changes that are made once, streams to
// one of them. Which broker leads what is the metadata cache's to know.

import type { ClusterDescription } from "@varve/api";
import { ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import { type Clock, type Entropy, sleep } from "@varve/runtime";
import type { FetchCall, FetchCallEvents, ProduceCall, ProduceCallEvents } from "@varve/transport-grpc";
import { type Answer, askAround, saysElsewhere } from "./ask-around.ts";
import { Backoff } from "./backoff.ts";
import { ClusterView } from "./cluster-view.ts";
import { type Connection, Connections } from "./connections.ts";
import { withDeadline } from "./deadline.ts";
import { ChangeError } from "./errors.ts";
import { HeartbeatConnections } from "./group/heartbeat-connections.ts";

/** An attempt ends after this part of the whole time, so that one that hangs is not all that is waited for. */
const attemptsMin = 3;
/** A broker that did not answer is asked after the others for so long. */
const unwellMs = 30_000;

export interface BrokersOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  /** @param address `host:port` */
  readonly dial: (address: string) => Connection;
  /** At least one. */
  readonly bootstrap: readonly string[];
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
  readonly onUnreachable?: ((address: string, error: ClusterError) => void) | undefined;
}

/** What is asked of one broker. It settles soon after the signal has aborted. */
export type BrokerCall<T> = (connection: Connection, signal: AbortSignal) => Promise<T>;

const nobody: ReadonlySet<string> = new Set();

export class Brokers {
  readonly heartbeatConnections: HeartbeatConnections;
  readonly #options: BrokersOptions;
  readonly #backoff: Backoff;
  readonly #closing = new AbortController();
  readonly #connections: Connections;
  readonly #view = new ClusterView();
  /** When each of those that did not answer was last tried. */
  readonly #unwell = new Map<string, number>();
  /** Reported to `onUnreachable`, and not heard from since. */
  readonly #unreachable = new Set<string>();
  /** The one that is asked first: whoever made a change asks it what came of that. */
  #current: string;
  /** An address that the user has named belongs to another cluster now. */
  #hasStranger = false;

  constructor(options: BrokersOptions) {
    const { bootstrap, clock, dial, entropy, retryBackoffMs, retryBackoffMsMax } = options;
    this.#options = options;
    this.#backoff = new Backoff(entropy, retryBackoffMs, retryBackoffMsMax);
    this.#connections = new Connections(clock, dial, this.#closing.signal);
    this.heartbeatConnections = new HeartbeatConnections(dial);
    this.#current = bootstrap[entropy.u32() % bootstrap.length]!;
  }

  /** Aborts when the client is closed. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Undefined while no broker has answered, and when the cluster that did is gone for good. */
  get clusterId(): string | undefined {
    return this.#view.clusterId;
  }

  /** Where the broker listens; undefined when nobody has said. */
  addressOf(id: NodeId): string | undefined {
    return this.#view.addressOf(id);
  }

  /** @throws {ClusterError} INVALID_REQUEST when closed. */
  openProduce(address: string, events: ProduceCallEvents): ProduceCall {
    return this.#connections.openProduce(address, events);
  }

  /** @throws as `openProduce`. */
  openFetch(address: string, events: FetchCallEvents, windowBytes: number): FetchCall {
    return this.#connections.openFetch(address, events, windowBytes);
  }

  /** A stream to `address` was lost, or could not be opened. */
  lost(address: string): void {
    this.#connections.renew(address);
  }

  /** A call or stream to `address` has failed. Reports the first network error of an outage. */
  failed(address: string, error: unknown): void {
    const { clock, onUnreachable } = this.#options;
    if (onUnreachable === undefined || this.#closing.signal.aborted || this.#unreachable.has(address)) return;
    if (!(error instanceof ClusterError) || error.code !== "NETWORK_EXCEPTION") return;
    this.#unreachable.add(address);
    clock.defer(() => onUnreachable(address, error));
  }

  /** An answer has come on `stream`, which was opened here. */
  heard(stream: object, address: string): void {
    this.#unreachable.delete(address);
    this.#connections.heard(stream);
  }

  /** An answer is overdue on `stream`, which was asked for, or due, at `sinceMs`. */
  missed(stream: object, sinceMs: number): void {
    this.#connections.missed(stream, sinceMs);
  }

  /** Makes a call to this broker and no other. @throws what it fails with; INVALID_REQUEST when closed. */
  async call<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    try {
      const result = await this.#connections.call(address, work);
      this.#unreachable.delete(address);
      return result;
    } catch (error) {
      this.failed(address, error);
      if (saysElsewhere(error)) this.#connections.renew(address);
      throw error;
    }
  }

  /**
   * What `address` says of the cluster, which may be old.
   * @throws {ClusterError} INCONSISTENT_CLUSTER_ID when it belongs to another cluster: addresses are given to others.
   */
  learn(cluster: ClusterDescription, address: string): void {
    if (!this.#view.isOurs(cluster)) {
      if (this.#options.bootstrap.includes(address)) this.#hasStranger = true;
      throw new ClusterError("INCONSISTENT_CLUSTER_ID", `${address} belongs to the cluster ${cluster.clusterId} now`);
    }
    this.#view.learn(cluster);
    const addresses = new Set(this.#addresses);
    this.#connections.retain(addresses);
    for (const gone of [...this.#unwell.keys()]) if (!addresses.has(gone)) this.#unwell.delete(gone);
  }

  /**
   * Asks one broker after the other until one answers, or all have failed.
   * @param lookUp may be asked again and again: it has no lasting effect.
   * @param lately have been asked before: the others come first, and then these in their order.
   * @throws what the last of them fails with; the signal's reason.
   */
  async ask<T>(lookUp: BrokerCall<T>, signal: AbortSignal, lately: ReadonlySet<string> = nobody): Promise<Answer<T>> {
    const { clock } = this.#options;
    const addresses = this.#inOrder(clock.monotonicMs(), lately);
    this.#hasStranger = false;
    const ask = (address: string, within: AbortSignal) => this.call(address, (connection) => lookUp(connection, within));
    const passedOver = (address: string) => this.#unwell.set(address, clock.monotonicMs());
    try {
      const answer = await askAround({ clock, addresses, ask, passedOver }, signal);
      this.#unwell.delete(answer.address);
      if (this.#unwell.has(this.#current)) this.#current = answer.address;
      return answer;
    } catch (error) {
      // Nobody of ours is left, and where the user said that the cluster is there is one: it was set up anew.
      if (this.#hasStranger && saysElsewhere(error) && !signal.aborted) this.#view.forget();
      throw error;
    }
  }

  /**
   * Asks until some broker answers; a failure that may pass is tried again after a pause.
   * @throws {ClusterError} what the last broker said, or REQUEST_TIMED_OUT; the signal's reason.
   */
  lookUp<T>(what: string, lookUp: BrokerCall<T>, signal?: AbortSignal): Promise<T> {
    return this.retry(what, async (within) => (await this.ask(lookUp, within)).value, signal);
  }

  /** What a broker of this cluster says of it. @throws as `lookUp`. */
  async describeCluster(what: string, signal?: AbortSignal): Promise<ClusterDescription> {
    return (await this.#find(what, signal)).value;
  }

  /**
   * Repeats `attempt` while it fails in a way that may pass and there is time. An attempt that knows better throws a `FinalError`.
   * @param uploadMs extra time for a large request on a slow link.
   * @throws as `lookUp`.
   */
  async retry<T>(what: string, attempt: (signal: AbortSignal) => Promise<T>, signal: AbortSignal | undefined, uploadMs = 0): Promise<T> {
    const { clock } = this.#options;
    const requestTimeoutMs = this.#options.requestTimeoutMs + uploadMs;
    let last: ClusterError | undefined;
    const attempts = async (within: AbortSignal): Promise<T> => {
      for (let failures = 1; ; failures += 1) {
        try {
          return await withDeadline(clock, this.attemptMsMax + uploadMs, what, within, attempt);
        } catch (error) {
          if (error instanceof FinalError) throw error.cause;
          if (within.aborted || !mayPass(error)) throw error;
          last = error;
        }
        await sleep(clock, this.#backoff.delayMs(failures), within);
      }
    };
    try {
      return await withDeadline(clock, requestTimeoutMs, what, this.#orClosed(signal), attempts);
    } catch (error) {
      const isOwnDeadline = error instanceof ClusterError && error.code === "REQUEST_TIMED_OUT" && error !== last;
      // What was last answered says more than that the time was up.
      if (!isOwnDeadline || last === undefined) throw error;
      throw new ClusterError(last.code, `${what}: given up after ${requestTimeoutMs} ms: ${last.message}`, { cause: last });
    }
  }

  /** How long one attempt may take. */
  get attemptMsMax(): number {
    return this.#options.requestTimeoutMs / attemptsMin;
  }

  /**
   * Makes a change at a broker that is there, once: nobody knows of an unanswered one whether it took effect.
   * @throws {ChangeError} with what is known of that; the signal's reason.
   */
  async change<T>(what: string, change: BrokerCall<T>, signal?: AbortSignal): Promise<T> {
    const { clock, requestTimeoutMs } = this.#options;
    const untilMs = clock.monotonicMs() + requestTimeoutMs;
    let isSent = false;
    try {
      const { address } = await this.#find(what, signal);
      // Later look-ups begin there: it knows of the change.
      this.#current = address;
      const make = (within: AbortSignal) =>
        this.call(address, (connection) => {
          isSent = true;
          return change(connection, within);
        });
      return await withDeadline(clock, untilMs - clock.monotonicMs(), what, this.#orClosed(signal), make);
    } catch (error) {
      if (signal?.aborted || !(error instanceof ClusterError)) throw error;
      const isOpen = isSent && (openCodes.has(error.code) || this.#closing.signal.aborted);
      throw new ChangeError(error.code, error.message, isOpen ? "unknown" : "refused", { cause: error });
    }
  }

  /** Ends all connections and what waits on them. */
  async close(): Promise<void> {
    this.#closing.abort(closedError());
    await this.#connections.close();
  }

  #find(what: string, signal: AbortSignal | undefined): Promise<Answer<ClusterDescription>> {
    const describe: BrokerCall<ClusterDescription> = async ({ address, admin }, within) => {
      const cluster = await admin.describeCluster(within);
      this.learn(cluster, address);
      return cluster;
    };
    return this.retry(what, (within) => this.ask(describe, within), signal);
  }

  /** Where a broker may be: where the cluster says, and where the user has said. When all that was known are gone, those are left. */
  get #addresses(): readonly string[] {
    return [...new Set([...this.#view.addresses, ...this.#options.bootstrap])];
  }

  #inOrder(nowMs: number, lately: ReadonlySet<string>): readonly string[] {
    const known = this.#addresses;
    const isWell = (address: string) => nowMs - (this.#unwell.get(address) ?? Number.NEGATIVE_INFINITY) >= unwellMs;
    const news = [this.#current, ...known].filter((address) => !lately.has(address));
    const inOrder = [...new Set([...news, ...lately])].filter((address) => known.includes(address));
    return [...inOrder.filter(isWell), ...inOrder.filter((address) => !isWell(address))];
  }

  #orClosed(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.#closing.signal : AbortSignal.any([signal, this.#closing.signal]);
  }
}

/** After these a change may have taken effect. */
const openCodes: ReadonlySet<ErrorCode> = new Set(["NETWORK_EXCEPTION", "REQUEST_TIMED_OUT", "UNKNOWN_SERVER_ERROR"]);

/** Around a failure that is not worth another attempt, whatever its code says in general. */
export class FinalError extends Error {
  override readonly name = "FinalError";

  constructor(cause: unknown) {
    super("not worth another attempt", { cause });
  }
}

/** Whether the same, asked later, may go well. */
export function mayPass(error: unknown): error is ClusterError {
  return error instanceof ClusterError && (error.retriable || saysElsewhere(error));
}

export function closedError(): ClusterError {
  return new ClusterError("INVALID_REQUEST", "the connection to the cluster is closed");
}
