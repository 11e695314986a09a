// Connections to brokers by their addresses: one for each, and a further one where a server takes no more streams on it. Which broker is to
// be asked is brokers.ts's.

import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import {
  defaultGrpcLimits,
  type FetchCall,
  type FetchCallEvents,
  type GrpcCaller,
  type ProduceCall,
  type ProduceCallEvents,
} from "@varve/transport-grpc";
import { withDeadline } from "./deadline.ts";

/** Produce and fetch streams on one connection, which is what a server allows; the next one goes on a further connection. */
export const streamsPerConnectionMax: number = defaultGrpcLimits.dataStreamsPerConnectionMax;

/** Nothing has come from a broker for so long, and it owes something: the connection may be dead without knowing it. */
const overdueMs = 3_000;
/** How long a broker may take to say that it is there. */
const signOfLifeMsMax = 1_000;
/** A broker that stood still answers on all its connections at once; so much later all of them have been heard. */
const sameTimeMs = 200;

/** One connection to one broker, as far as the client uses it. */
export type Connection = Pick<GrpcCaller, "address" | "admin" | "groups" | "receivedBytes" | "openProduce" | "openFetch" | "close">;

type StreamEvents = ProduceCallEvents & FetchCallEvents;

interface Line {
  readonly connection: Connection;
  streams: number;
  /** Calls that wait for their answer. */
  calls: number;
  /** Monotonic: since when one of them has waited. */
  askedMs: number;
  /** Monotonic: when something last came. */
  heardMs: number;
  /** It is being looked into. */
  isSuspected: boolean;
}

export class Connections {
  readonly #clock: Clock;
  readonly #dial: (address: string) => Connection;
  readonly #lines = new Map<string, Line[]>();
  /** What carries each stream. */
  readonly #lineOf = new Map<Partial<Pick<ProduceCall, "uploadMsMax">>, Line>();
  readonly #closing: AbortSignal;

  /** @param closing aborts before `close` is called; whoever comes later gets its reason. */
  constructor(clock: Clock, dial: (address: string) => Connection, closing: AbortSignal) {
    this.#clock = clock;
    this.#dial = dial;
    this.#closing = closing;
  }

  /** Makes a call, or several at once, on a connection to `address`: on a further one where others have waited for long. */
  async call<T>(address: string, work: (connection: Connection) => Promise<T>): Promise<T> {
    const sinceMs = this.#clock.monotonicMs();
    const line = this.#line(
      address,
      ({ askedMs, calls, heardMs }) => calls === 0 || sinceMs - Math.max(askedMs, heardMs) < signOfLifeMsMax,
    );
    const patience = this.#clock.setTimer(overdueMs, () => this.#suspect(line, sinceMs));
    if (line.calls === 0) line.askedMs = sinceMs;
    line.calls += 1;
    try {
      const answer = await work(line.connection);
      line.heardMs = this.#clock.monotonicMs();
      return answer;
    } finally {
      patience.cancel();
      line.calls -= 1;
      // One idle connection is enough.
      if (this.#lines.get(address)?.some((other) => other !== line)) this.#keep(address, (other) => other !== line || isInUse(line));
    }
  }

  openProduce(address: string, events: ProduceCallEvents): ProduceCall {
    return this.#open(address, events, ({ connection }, told) => connection.openProduce(told));
  }

  openFetch(address: string, events: FetchCallEvents, windowBytes: number): FetchCall {
    return this.#open(address, events, ({ connection }, told) => connection.openFetch(told, windowBytes));
  }

  /** An answer has come on the stream. */
  heard(stream: object): void {
    const line = this.#lineOf.get(stream);
    if (line !== undefined) line.heardMs = this.#clock.monotonicMs();
  }

  /** The stream owes an answer since `sinceMs`. */
  missed(stream: object, sinceMs: number): void {
    const line = this.#lineOf.get(stream);
    if (line !== undefined) this.#suspect(line, sinceMs);
  }

  /**
   * What was tried at `address` has failed. A connection that carries nothing now is let go: the next use dials at once, without the pause
   * that the old one has set itself, and asks the name server again.
   */
  renew(address: string): void {
    this.#keep(address, isInUse);
  }

  /** Lets go of connections to other addresses than these, unless they are in use. */
  retain(addresses: ReadonlySet<string>): void {
    for (const address of [...this.#lines.keys()]) if (!addresses.has(address)) this.renew(address);
  }

  /** Ends all connections and what waits on them. */
  async close(): Promise<void> {
    const lines = [...this.#lines.values()].flat();
    this.#lines.clear();
    await Promise.all(lines.map(({ connection }) => connection.close()));
  }

  #suspect(line: Line, sinceMs: number): void {
    const quietMs = this.#clock.monotonicMs() - Math.max(sinceMs, line.heardMs);
    if (quietMs < overdueMs || line.isSuspected || this.#closing.aborted) return;
    // A broker is silent while it receives a large request.
    for (const [{ uploadMsMax = 0 }, carrier] of this.#lineOf) if (carrier === line && quietMs < uploadMsMax) return;
    line.isSuspected = true;
    void this.#examine(line).finally(() => {
      line.isSuspected = false;
    });
  }

  /**
   * Nothing has come on the connection for long. When the broker answers on a new one and not here, this one is dead without knowing it: it
   * is closed, and its streams with it. When the broker is not there at all nothing is done: one that stands still may go on.
   */
  async #examine(line: Line): Promise<void> {
    const { address } = line.connection;
    const sinceMs = this.#clock.monotonicMs();
    const receivedBytes = line.connection.receivedBytes();
    const over = new AbortController();
    const signal = AbortSignal.any([over.signal, this.#closing]);
    const answer = line.connection.admin.describeCluster(signal).then(
      () => {
        line.heardMs = this.#clock.monotonicMs();
      },
      () => {},
    );
    const isSilent = async (waitMs: number) => {
      await Promise.race([answer, sleep(this.#clock, waitMs, signal)]);
      if (line.connection.receivedBytes() > receivedBytes) line.heardMs = this.#clock.monotonicMs();
      return line.heardMs < sinceMs;
    };
    try {
      if ((await isSilent(signOfLifeMsMax)) && (await this.#isThere(address)) && (await isSilent(sameTimeMs)))
        this.#keep(address, (other) => other !== line);
    } catch (error) {
      if (!this.#closing.aborted) throw error;
    } finally {
      over.abort();
    }
  }

  /** Whether a new connection gets an answer. */
  async #isThere(address: string): Promise<boolean> {
    const connection = this.#dial(address);
    const ask = (signal: AbortSignal) => connection.admin.describeCluster(signal);
    try {
      await withDeadline(this.#clock, signOfLifeMsMax, `looking for ${address}`, this.#closing, ask);
      return true;
    } catch (error) {
      if (error instanceof ClusterError) return false;
      throw error;
    } finally {
      await connection.close();
    }
  }

  #keep(address: string, isWanted: (line: Line) => boolean): void {
    const lines = this.#lines.get(address) ?? [];
    const kept = lines.filter(isWanted);
    if (kept.length === 0) this.#lines.delete(address);
    else this.#lines.set(address, kept);
    for (const line of lines) if (!kept.includes(line)) void line.connection.close();
  }

  #line(address: string, fits: (line: Line) => boolean): Line {
    this.#closing.throwIfAborted();
    const lines = this.#lines.get(address) ?? [];
    const known = lines.find(fits);
    if (known !== undefined) return known;
    const line: Line = { connection: this.#dial(address), streams: 0, calls: 0, askedMs: 0, heardMs: 0, isSuspected: false };
    this.#lines.set(address, [...lines, line]);
    return line;
  }

  #open<Call extends object>(address: string, events: StreamEvents, open: (line: Line, told: StreamEvents) => Call): Call {
    const line = this.#line(address, ({ streams }) => streams < streamsPerConnectionMax);
    line.streams += 1;
    const call = open(line, {
      ready: () => events.ready(),
      closed: (error) => {
        line.streams -= 1;
        this.#lineOf.delete(call);
        events.closed(error);
      },
    });
    this.#lineOf.set(call, line);
    return call;
  }
}

function isInUse({ calls, streams }: Line): boolean {
  return calls + streams > 0;
}
