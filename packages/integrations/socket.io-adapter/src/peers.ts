// The other servers on the topic, and the requests that wait for their responses.

import type { Message } from "./messages.ts";
import type { Settings } from "./options.ts";

interface Peer {
  startedAtMs: number;
  /**
   * How many of its own heartbeats this server has read since the peer's last record. An outage of the cluster
   * adds none.
   */
  missed: number;
}

export interface Caller {
  /** Called once when the request ends, with the values that the other servers have returned. */
  done(error: Error | undefined, values: unknown[]): void;
  /**
   * Receives each client's ack. If set, the request stays open after `done`, until it times out or has had as many
   * acks as the returned values add up to.
   */
  clientAck?(value: unknown): void;
}

interface Pending {
  readonly caller: Caller;
  readonly sentAtMs: number;
  readonly timer: NodeJS.Timeout;
  readonly values: unknown[];
  readonly responded: Set<string>;
  isStored: boolean;
  isDone: boolean;
  acks: number;
}

const missedHeartbeatsMax = 3;
/** Servers that start together need about this long to hear of each other. */
const discoveryMs = 500;

export class Peers {
  readonly #settings: Settings;
  readonly #peers = new Map<string, Peer>();
  /** The requests that wait for other servers' responses, by sequence number. */
  readonly #requests = new Map<number, Pending>();
  #isDiscovering = true;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  get count(): number {
    return this.#peers.size;
  }

  has(server: string): boolean {
    return this.#peers.has(server);
  }

  /**
   * Called once this server has read the topic's history. Shortly afterwards, it assumes that it knows all other
   * servers.
   */
  caughtUp(): void {
    const timer = setTimeout(
      () => {
        this.#isDiscovering = false;
        this.#checkAll();
      },
      Math.min(discoveryMs, this.#settings.heartbeatMs),
    );
    timer.unref();
  }

  /**
   * Updates a server's liveness from one of its messages.
   * @param ageMs is 0 for a message written since this server started.
   */
  heard(message: Message, ageMs: number): void {
    const missed = Math.floor(ageMs / this.#settings.heartbeatMs);
    const peer = this.#peers.get(message.server);
    if (message.type === "goodbye" || missed > missedHeartbeatsMax) {
      if (this.#peers.delete(message.server)) this.#checkAll();
    } else if (message.type === "heartbeat") {
      this.#peers.set(message.server, { startedAtMs: message.startedAtMs, missed });
    } else if (peer !== undefined) peer.missed = missed;
  }

  /**
   * Counts a missed heartbeat for every other server, and drops those with too many. Called when this server reads
   * its own heartbeat.
   */
  expire(): void {
    for (const [server, peer] of this.#peers) {
      peer.missed += 1;
      if (peer.missed > missedHeartbeatsMax) this.#peers.delete(server);
    }
    this.#checkAll();
  }

  open(request: number, timeoutMs: number, caller: Caller): void {
    const timer = setTimeout(() => {
      const cause = pending.isStored ? `${this.#missing(pending)} servers have` : "the Varve cluster has";
      this.fail(request, new Error(`timeout reached: ${cause} not responded within ${timeoutMs} ms`));
    }, timeoutMs);
    const state = { values: [], responded: new Set<string>(), isStored: false, isDone: false, acks: 0 };
    const pending: Pending = { caller, sentAtMs: Date.now(), timer, ...state };
    this.#requests.set(request, pending);
  }

  /** Notes that this server has read its own request from the topic, and so knows every server that must respond. */
  stored(request: number): void {
    const pending = this.#requests.get(request);
    if (pending === undefined) return;
    pending.isStored = true;
    this.#check(request, pending);
  }

  response(message: Extract<Message, { request: number }>): void {
    const pending = this.#requests.get(message.request);
    if (pending === undefined) return;
    if (message.type === "client-ack") {
      pending.acks += 1;
      pending.caller.clientAck?.(message.value);
    } else if (message.error !== undefined) {
      this.fail(message.request, new Error(`another server cannot respond: ${message.error}`));
      return;
    } else if (!pending.isDone && !pending.responded.has(message.server)) {
      pending.responded.add(message.server);
      for (const value of message.values) pending.values.push(value);
    }
    this.#check(message.request, pending);
  }

  fail(request: number, error: Error): void {
    const pending = this.#requests.get(request);
    if (pending === undefined) return;
    this.#forget(request, pending);
    this.#finish(pending, error);
  }

  close(): void {
    for (const request of this.#requests.keys()) this.fail(request, new Error("the Socket.IO server is closed"));
  }

  #missing({ responded, sentAtMs }: Pending): number {
    let missing = 0;
    for (const [server, { startedAtMs }] of this.#peers)
      if (startedAtMs <= sentAtMs && !responded.has(server)) missing += 1;
    return missing;
  }

  #checkAll(): void {
    for (const [request, pending] of this.#requests) this.#check(request, pending);
  }

  #check(request: number, pending: Pending): void {
    if (!pending.isDone && (this.#isDiscovering || !pending.isStored || this.#missing(pending) > 0)) return;
    if (pending.caller.clientAck === undefined || pending.acks >= sum(pending.values)) this.#forget(request, pending);
    this.#finish(pending, undefined);
  }

  #forget(request: number, { timer }: Pending): void {
    clearTimeout(timer);
    this.#requests.delete(request);
  }

  #finish(pending: Pending, error: Error | undefined): void {
    if (pending.isDone) return;
    pending.isDone = true;
    try {
      pending.caller.done(error, pending.values);
    } catch (thrown) {
      this.#settings.report("an ack callback threw", thrown);
    }
  }
}

export function sum(counts: readonly unknown[]): number {
  return counts.reduce<number>((total, count) => total + Number(count), 0);
}
