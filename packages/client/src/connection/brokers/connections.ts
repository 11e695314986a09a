// The connection pool: per broker, one connection for produce streams and one for fetch streams, and
// more when they are full or stalled. A call uses any of them, or dials a control connection. Queue
// workers have connections of their own. Detects and closes half-open connections.

import type { JobSubscription, SubscriptionEnded } from "@varve/api";
import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import {
  type DataCallEvents,
  defaultGrpcLimits,
  type FetchCall,
  type GrpcCaller,
  type ProduceCall,
} from "@varve/transport-grpc";
import { withDeadline } from "../../base/retries/deadline.ts";

/** Produce and fetch streams per connection. Older servers reject more. */
export const streamsPerConnectionMax: number = 16;

const pollsPerConnectionMax = defaultGrpcLimits.streamsPerConnectionMax - 10;

/** A connection that is silent this long with a request outstanding is probed. */
const overdueMs = 3_000;
const probeTimeoutMs = 1_000;
/** A broker that resumes after a stall responds on all its connections within this time. */
const resumeGraceMs = 200;
/**
 * A connection that has received nothing for this long is dormant. A NAT gateway may have forgotten it,
 * as happens while a serverless function is frozen, so its first silence is probed without the usual waits.
 */
const dormantMs = 60_000;
/** A call on a dormant connection is overdue after this time. */
const dormantOverdueMs = 500;

export type Connection = Pick<
  GrpcCaller,
  | "address"
  | "admin"
  | "groups"
  | "transactions"
  | "queues"
  | "jobs"
  | "schedules"
  | "security"
  | "connections"
  | "exchanges"
  | "schemas"
  | "receivedBytes"
  | "openProduce"
  | "openFetch"
  | "subscribe"
  | "close"
>;

/**
 * Bulk data flows only one way on a connection, so that requests and responses do not wait behind
 * the other role's bytes.
 */
type Role = "control" | "produce" | "fetch" | "poll";

interface PooledConnection {
  readonly connection: Connection;
  readonly role: Role;
  streams: number;
  /** Unary calls in flight. */
  calls: number;
  /** When `calls` last rose from zero (monotonic). */
  busySinceMs: number;
  /** When data last arrived (monotonic). */
  receivedMs: number;
  /** When the connection becomes dormant. This is wall time, since a freeze can stop the monotonic clock. */
  dormantAtMs: number;
  isProbing: boolean;
}

export class Connections {
  readonly #clock: Clock;
  readonly #dial: (address: string, isData: boolean) => Connection;
  readonly #pools = new Map<string, PooledConnection[]>();
  /** The connection of each open stream. */
  readonly #byStream = new Map<object & Partial<Pick<ProduceCall, "uploadMsMax">>, PooledConnection>();
  readonly #closing: AbortSignal;

  /** @param closing aborts before `close` is called. Later calls throw its reason. */
  constructor(clock: Clock, dial: (address: string, isData: boolean) => Connection, closing: AbortSignal) {
    this.#clock = clock;
    this.#dial = dial;
    this.#closing = closing;
  }

  /** Runs `work` on a connection to `address`, and dials a new one if the others are stalled. */
  async call<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    const sinceMs = this.#clock.monotonicMs();
    const pooled = this.#acquire(
      address,
      "control",
      ({ busySinceMs, calls, receivedMs }) =>
        calls === 0 || sinceMs - Math.max(busySinceMs, receivedMs) < probeTimeoutMs,
    );
    return this.#run(pooled, 0, work);
  }

  /** As `call`, for a request that the broker may hold for `waitMs`. Its silence is no sign of a stall. */
  async poll<T>(address: string, waitMs: number, work: (connection: Connection) => Promise<T>): Promise<T> {
    const pooled = this.#acquire(address, "poll", hasRoomToPoll);
    return this.#run(pooled, waitMs, work);
  }

  /** On the connections of `poll`. `onOverdue` takes the subscription as its stream. */
  subscribe(address: string, ended: SubscriptionEnded): JobSubscription {
    const pooled = this.#acquire(address, "poll", hasRoomToPoll);
    const forget = () => {
      if (!this.#byStream.delete(subscription)) return;
      pooled.streams -= 1;
      this.#closeIfSpare(pooled);
    };
    const open = pooled.connection.subscribe((error) => {
      forget();
      ended(error);
    });
    const subscription: JobSubscription = {
      acquire: (request) => open.acquire(request),
      interrupt: () => open.interrupt(),
      acknowledge: (request) => open.acknowledge(request),
      hold: (request) => open.hold(request),
      close() {
        open.close();
        forget();
      },
    };
    pooled.streams += 1;
    this.#byStream.set(subscription, pooled);
    return subscription;
  }

  async #run<T>(pooled: PooledConnection, waitMs: number, work: (connection: Connection) => Promise<T>): Promise<T> {
    const sinceMs = this.#clock.monotonicMs();
    // The early probe may come before the network is back, so it does not replace the usual one.
    const earlyTimer = this.#isDormant(pooled)
      ? this.#clock.setTimer(waitMs + dormantOverdueMs, () => this.#probeIfSilent(pooled, sinceMs))
      : undefined;
    const overdueTimer = this.#clock.setTimer(waitMs + overdueMs, () => this.#probeIfSilent(pooled, sinceMs));
    if (pooled.calls === 0) pooled.busySinceMs = sinceMs;
    pooled.calls += 1;
    try {
      const response = await work(pooled.connection);
      this.#onReceived(pooled);
      return response;
    } finally {
      earlyTimer?.cancel();
      overdueTimer.cancel();
      pooled.calls -= 1;
      this.#closeIfSpare(pooled);
    }
  }

  /** One idle connection is enough. */
  #closeIfSpare(pooled: PooledConnection): void {
    const { address } = pooled.connection;
    if (this.#pools.get(address)?.some((other) => other !== pooled && other.role === pooled.role))
      this.#keep(address, (other) => other !== pooled || isInUse(pooled));
  }

  openProduce(address: string, events: DataCallEvents): ProduceCall {
    return this.#open(address, "produce", events, ({ connection }, wrapped) => connection.openProduce(wrapped));
  }

  openFetch(address: string, events: DataCallEvents, windowBytes: number): FetchCall {
    return this.#open(address, "fetch", events, ({ connection }, wrapped) =>
      connection.openFetch(wrapped, windowBytes),
    );
  }

  onResponse(stream: object): void {
    const pooled = this.#byStream.get(stream);
    if (pooled !== undefined) this.#onReceived(pooled);
  }

  /** Reports that `stream` has been waiting for a response since `sinceMs`. */
  onOverdue(stream: object, sinceMs: number): void {
    const pooled = this.#byStream.get(stream);
    if (pooled !== undefined) this.#probeIfSilent(pooled, sinceMs);
  }

  /**
   * Closes idle connections after a failure. The next use then resolves the host name again and
   * dials without the old connection's reconnect backoff.
   */
  closeIdle(address: string): void {
    this.#keep(address, isInUse);
  }

  /** Closes idle connections to all other addresses. */
  retain(addresses: ReadonlySet<string>): void {
    for (const address of [...this.#pools.keys()]) if (!addresses.has(address)) this.closeIdle(address);
  }

  /** Closes all connections and fails pending calls. */
  async close(): Promise<void> {
    const pool = [...this.#pools.values()].flat();
    this.#pools.clear();
    await Promise.all(pool.map(({ connection }) => connection.close()));
  }

  #probeIfSilent(pooled: PooledConnection, sinceMs: number): void {
    const quietMs = this.#clock.monotonicMs() - Math.max(sinceMs, pooled.receivedMs);
    if (quietMs < this.#overdueMsOf(pooled) || pooled.isProbing || this.#closing.aborted) return;
    if (this.#isUploading(pooled, quietMs)) return;
    void this.#probe(pooled);
    if (!this.#isDormant(pooled)) return;
    // The other dormant connections have probably gone too, and the caller would wait for each in turn.
    for (const other of [...this.#pools.values()].flat())
      if (this.#isDormant(other) && !other.isProbing && !this.#isUploading(other, quietMs)) void this.#probe(other);
  }

  /** Whether a large request explains `quietMs` of silence. A broker is silent while it receives one. */
  #isUploading(pooled: PooledConnection, quietMs: number): boolean {
    return [...this.#byStream].some(([{ uploadMsMax = 0 }, carrier]) => carrier === pooled && quietMs < uploadMsMax);
  }

  #isDormant({ dormantAtMs }: PooledConnection): boolean {
    return this.#clock.wallMs() >= dormantAtMs;
  }

  #overdueMsOf(pooled: PooledConnection): number {
    return this.#isDormant(pooled) ? dormantOverdueMs : overdueMs;
  }

  #onReceived(pooled: PooledConnection): void {
    pooled.receivedMs = this.#clock.monotonicMs();
    pooled.dormantAtMs = this.#clock.wallMs() + dormantMs;
  }

  /**
   * Closes a silent connection as half-open if the broker responds on a new one. If the broker
   * responds on neither, the connection stays open, since a stalled broker may resume.
   */
  async #probe(pooled: PooledConnection): Promise<void> {
    const { address } = pooled.connection;
    const sinceMs = this.#clock.monotonicMs();
    const receivedBytes = pooled.connection.receivedBytes();
    const finished = new AbortController();
    const signal = AbortSignal.any([finished.signal, this.#closing]);
    const response = pooled.connection.admin.describeCluster(signal).then(
      () => this.#onReceived(pooled),
      () => {},
    );
    const isSilent = async (waitMs: number) => {
      await Promise.race([response, sleep(this.#clock, waitMs, signal)]);
      if (pooled.connection.receivedBytes() > receivedBytes) this.#onReceived(pooled);
      return pooled.receivedMs < sinceMs;
    };
    const firstWaitMs = this.#isDormant(pooled) ? 0 : probeTimeoutMs;
    pooled.isProbing = true;
    try {
      if ((await isSilent(firstWaitMs)) && (await this.#isReachable(address)) && (await isSilent(resumeGraceMs)))
        this.#keep(address, (other) => other !== pooled);
    } catch (error) {
      if (!this.#closing.aborted) throw error;
    } finally {
      pooled.isProbing = false;
      finished.abort();
    }
  }

  /** Whether the broker responds on a new connection. */
  async #isReachable(address: string): Promise<boolean> {
    const connection = this.#dial(address, false);
    const ping = (signal: AbortSignal) => connection.admin.describeCluster(signal);
    try {
      await withDeadline(this.#clock, probeTimeoutMs, `probing ${address}`, this.#closing, ping);
      return true;
    } catch (error) {
      if (error instanceof ClusterError) return false;
      throw error;
    } finally {
      await connection.close();
    }
  }

  #keep(address: string, isWanted: (pooled: PooledConnection) => boolean): void {
    const pool = this.#pools.get(address) ?? [];
    const kept = pool.filter(isWanted);
    if (kept.length === 0) this.#pools.delete(address);
    else this.#pools.set(address, kept);
    for (const pooled of pool) if (!kept.includes(pooled)) void pooled.connection.close();
  }

  #acquire(address: string, role: Role, fits: (pooled: PooledConnection) => boolean): PooledConnection {
    this.#closing.throwIfAborted();
    const pool = this.#pools.get(address) ?? [];
    const known = pool.find(
      (pooled) => (pooled.role === role || (role === "control" && pooled.role !== "poll")) && fits(pooled),
    );
    if (known !== undefined) return known;
    const pooled: PooledConnection = {
      connection: this.#dial(address, role !== "control"),
      role,
      streams: 0,
      calls: 0,
      busySinceMs: 0,
      receivedMs: 0,
      dormantAtMs: this.#clock.wallMs() + dormantMs,
      isProbing: false,
    };
    this.#pools.set(address, [...pool, pooled]);
    return pooled;
  }

  #open<Call extends object>(
    address: string,
    role: Role,
    events: DataCallEvents,
    open: (pooled: PooledConnection, wrapped: DataCallEvents) => Call,
  ): Call {
    const pooled = this.#acquire(address, role, ({ streams }) => streams < streamsPerConnectionMax);
    pooled.streams += 1;
    const call = open(pooled, {
      borrowsMessages: events.borrowsMessages,
      ready: () => events.ready(),
      closed: (error) => {
        pooled.streams -= 1;
        this.#byStream.delete(call);
        events.closed(error);
      },
    });
    this.#byStream.set(call, pooled);
    return call;
  }
}

function hasRoomToPoll({ calls, streams }: PooledConnection): boolean {
  return calls + streams < pollsPerConnectionMax;
}

function isInUse({ calls, streams }: PooledConnection): boolean {
  return calls + streams > 0;
}
