// The connection pool: per broker, one connection for produce streams and one for fetch streams, and
// more when they are full or stalled. A call uses any of them, or dials a control connection. Queue
// workers have connections of their own.

import type { JobSubscription, SubscriptionEnded } from "@varve/api";
import type { Clock } from "@varve/runtime";
import {
  type DataCallEvents,
  defaultGrpcLimits,
  type FetchCall,
  type GrpcCaller,
  type ProduceCall,
} from "@varve/transport-grpc";

/** The most produce and fetch streams per connection. */
export const streamsPerConnectionMax: number = 16;

const pollsPerConnectionMax = defaultGrpcLimits.streamsPerConnectionMax - 10;

/** New calls avoid a connection whose calls have had no response for this long. */
const stalledMs = 1_000;

export type Connection = Pick<
  GrpcCaller,
  | "address"
  | "admin"
  | "groups"
  | "transactions"
  | "queues"
  | "jobs"
  | "keys"
  | "schedules"
  | "security"
  | "connections"
  | "exchanges"
  | "schemas"
  | "openProduce"
  | "openFetch"
  | "subscribe"
  | "close"
>;

/**
 * What a pooled connection is used for. Bulk data flows only one way on a connection, so that requests and
 * responses do not wait behind another role's bytes.
 */
type Role = "control" | "produce" | "fetch" | "poll";

interface PooledConnection {
  readonly connection: Connection;
  readonly role: Role;
  streams: number;
  /** The number of unary calls in flight on this connection. */
  calls: number;
  /** The monotonic time at which this connection last went from having no unary call in flight to having one. */
  busySinceMs: number;
  /** The monotonic time at which the last response arrived on this connection. */
  receivedMs: number;
}

export class Connections {
  readonly #clock: Clock;
  readonly #dial: (address: string, isData: boolean) => Connection;
  readonly #pools = new Map<string, PooledConnection[]>();
  /** The connection of each open stream. */
  readonly #byStream = new Map<object, PooledConnection>();
  readonly #closing: AbortSignal;

  /**
   * Creates an empty connection pool.
   * @param closing aborts before `close` is called. Later calls throw its reason.
   */
  constructor(clock: Clock, dial: (address: string, isData: boolean) => Connection, closing: AbortSignal) {
    this.#clock = clock;
    this.#dial = dial;
    this.#closing = closing;
  }

  /**
   * Runs `work` on a pooled connection to `address`. Dials a new connection if the existing ones have stopped
   * delivering responses.
   */
  async call<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    const sinceMs = this.#clock.monotonicMs();
    const pooled = this.#acquire(
      address,
      "control",
      ({ busySinceMs, calls, receivedMs }) => calls === 0 || sinceMs - Math.max(busySinceMs, receivedMs) < stalledMs,
    );
    return this.#run(pooled, work);
  }

  /**
   * Runs a long-poll request on the connection to `address` that is reserved for queue workers. A late response
   * there does not mark the connection as stalled.
   */
  async poll<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    const pooled = this.#acquire(address, "poll", hasRoomToPoll);
    return this.#run(pooled, work);
  }

  /**
   * Opens a stream for acquiring and acknowledging jobs, on the connection to `address` that is reserved for queue
   * workers. Pass the returned subscription to `onResponse` when a response arrives on it.
   */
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

  async #run<T>(pooled: PooledConnection, work: (connection: Connection) => Promise<T>): Promise<T> {
    if (pooled.calls === 0) pooled.busySinceMs = this.#clock.monotonicMs();
    pooled.calls += 1;
    try {
      const response = await work(pooled.connection);
      this.#onReceived(pooled);
      return response;
    } finally {
      pooled.calls -= 1;
      this.#closeIfSpare(pooled);
    }
  }

  /**
   * Closes an idle connection if the pool has another to the same broker for the same kind of traffic, since one
   * is enough.
   */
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

  /**
   * Closes idle connections after a failure. The next use then resolves the host name again and
   * dials without the old connection's reconnect backoff.
   */
  closeIdle(address: string): void {
    this.#keep(address, isInUse);
  }

  /** Closes the idle connections to all addresses but these. */
  retain(addresses: ReadonlySet<string>): void {
    for (const address of [...this.#pools.keys()]) if (!addresses.has(address)) this.closeIdle(address);
  }

  /** Closes all connections and fails pending calls. */
  async close(): Promise<void> {
    const pool = [...this.#pools.values()].flat();
    this.#pools.clear();
    await Promise.all(pool.map(({ connection }) => connection.close()));
  }

  #onReceived(pooled: PooledConnection): void {
    pooled.receivedMs = this.#clock.monotonicMs();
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
