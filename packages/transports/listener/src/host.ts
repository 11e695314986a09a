// Accepts the clients of a node's protocol gateways, and owns what their connections share: limits,
// one deadline timer, metrics and shutdown. Design: docs/decisions/0042-connection-host.md.

import type { ProtocolName } from "@varve/model";
import {
  Allowance,
  forEachInSlices,
  type MemoryPool,
  type Ports,
  type ServerTls,
  type StateMemory,
  type TcpEvents,
  type TcpListener,
  type TcpNetwork,
  type Timer,
} from "@varve/runtime";
import { type Gatekeeper, waitingGatewayLoginsMax } from "@varve/security";
import { Capacity } from "./capacity.ts";
import { type ConnectionOptions, HostedConnection } from "./connection.ts";
import { ConnectionBudget } from "./connection-budget.ts";
import { ConnectionScheduler } from "./connection-scheduler.ts";
import type { CloseReason, ProtocolServer } from "./contract.ts";
import { FrameMemory } from "./frame-memory.ts";
import { InputMemory } from "./input-memory.ts";
import { LimitedLog } from "./limited-log.ts";
import { deadlineCheckMs, nodeInputBytesMax, nodeOutputBytesMax, pendingHandshakesMin } from "./limits.ts";
import { hostMetrics } from "./metrics.ts";
import { OutputMemory } from "./output-memory.ts";
import type { ConnectionServices, HostSocket } from "./services.ts";
import { type WebSocketClient, WebSocketStream } from "./web-socket.ts";

export interface ConnectionHostOptions extends Pick<Ports, "clock" | "logger" | "metrics"> {
  readonly tcp: TcpNetwork;
  /** Memory for requests in flight, shared with the other transports. */
  readonly pool: MemoryPool;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly tls?: ServerTls | undefined;
  /** The most connections of all protocols together. */
  readonly connectionsMax: number;
  /** Told of each socket that asks for a place, also if `connectionsMax` rejects it. */
  readonly onAccept?: (() => void) | undefined;
  /** The node's budget, which counts the connections and sizes the limits on their input and output. */
  readonly memory?: StateMemory | undefined;
  /** Why the node cannot serve clients yet, if so. Logins then fail with BROKER_NOT_AVAILABLE. */
  readonly unavailable?: (() => string | undefined) | undefined;
}

type Services = ConnectionServices<HostedConnection>;

const ignoreEvents: TcpEvents = { data() {}, closed() {} };
const shutdown: CloseReason = { kind: "shutdown", message: "the node is shutting down" };
/**
 * The fraction of a shutdown's grace period in which connections finish. The rest is for storing the state of the
 * closed ones.
 */
const connectionsGraceShare = 0.5;
/**
 * When the queued output of all connections exceeds its limit, slow readers are closed until it is down to this
 * fraction of the limit.
 */
const shedToShare = 0.95;

export class ConnectionHost {
  readonly #options: ConnectionHostOptions;
  readonly #protocols = new Map<ProtocolName, Services>();
  readonly #listeners: TcpListener[] = [];
  readonly #capacity: Capacity<HostedConnection>;
  readonly #connections: ReadonlySet<HostedConnection>;
  readonly #inputMemory: InputMemory;
  readonly #outputMemory: OutputMemory;
  readonly #budget: ConnectionBudget<HostedConnection> | undefined;
  readonly #frameMemory: FrameMemory;
  readonly #scheduler: ConnectionScheduler;
  readonly #log: LimitedLog;
  readonly #countClose: (protocol: ProtocolName, reason: string) => void;
  #nextId = 1;
  #isShedding = false;
  #timer: Timer | undefined;
  #draining: Promise<void> | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(options: ConnectionHostOptions) {
    const { clock, logger, metrics, pool, memory, connectionsMax } = options;
    this.#options = options;
    this.#inputMemory = new InputMemory(memory?.allowance(nodeInputBytesMax) ?? new Allowance(nodeInputBytesMax));
    this.#outputMemory = new OutputMemory(memory?.allowance(nodeOutputBytesMax));
    this.#budget = memory && new ConnectionBudget(memory, () => connectionsMax - this.freeConnections);
    this.#capacity = new Capacity(connectionsMax, options.onAccept, () => this.#budget?.isFull ?? false);
    this.#connections = this.#capacity.connections;
    this.#frameMemory = new FrameMemory(clock, pool);
    this.#scheduler = new ConnectionScheduler(clock, () => this.#afterTurn());
    this.#log = new LimitedLog(logger, clock, "closing connection");
    this.#countClose = hostMetrics(metrics, this.#protocols, this.#outputMemory);
  }

  /** How many more connections `connectionsMax` allows. */
  get freeConnections(): number {
    return this.#capacity.free;
  }

  /** The open connections, without those of `admitGuest`. */
  get connections(): Iterable<{ readonly user: string | undefined }> {
    return this.#connections;
  }

  /**
   * Serves a protocol. Further calls, with the same `server`, add named listeners.
   * `drain` closes `server`, also if this fails.
   * @returns the bound address.
   * @throws if the address cannot be bound.
   */
  async listen(protocol: ProtocolName, server: ProtocolServer, address: string, listenerName = ""): Promise<string> {
    const services = this.#protocols.get(protocol) ?? this.#servicesOf(protocol, server);
    this.#protocols.set(protocol, services);
    const offered = server.tls === "none" ? undefined : this.#options.tls;
    const isUpgrade = offered !== undefined && server.tls === "upgrade";
    const tlsOffer = !isUpgrade ? "none" : offered.allowPlaintext ? "optional" : "required";
    const listener = await this.#options.tcp.listen(
      address,
      (socket) => this.#accept(services, socket, { transport: "tcp", tlsOffer, listenerName }),
      offered && { ...offered, isUpgrade, pendingHandshakesMax: () => this.#handshakesMax(isUpgrade) },
    );
    this.#listeners.push(listener);
    server.listening?.(listener.address, listenerName);
    return listener.address;
  }

  /**
   * Serves a protocol on the sockets that another server has accepted. `drain` closes `server`.
   * @returns what takes such a socket.
   */
  share(protocol: ProtocolName, server: ProtocolServer): (socket: HostSocket) => TcpEvents {
    const services = this.#servicesOf(protocol, server);
    this.#protocols.set(protocol, services);
    return (socket) => this.#accept(services, socket, { transport: "tcp", tlsOffer: "none" });
  }

  /** Serves a socket whose WebSocket handshake is complete, for a protocol that is listening. */
  acceptWebSocket(protocol: ProtocolName, socket: HostSocket, client: WebSocketClient): TcpEvents {
    const services = this.#protocols.get(protocol);
    const accept = (stream: HostSocket) => this.#accept(services, stream, { transport: "websocket", tlsOffer: "none" });
    return new WebSocketStream(socket, client, accept, services?.server.hasTextFrames);
  }

  /**
   * Counts a connection of a gateway that has a server of its own against `connectionsMax`.
   * @param evict closes it, if it has not logged in and a newcomer needs its place.
   * @returns what to call once it has closed, or why it is rejected.
   */
  admitGuest(hasAuthenticated: () => boolean, evict: () => void): (() => void) | string {
    const guest = {
      get hasAuthenticated() {
        return hasAuthenticated();
      },
      isHeld: false,
      isClosed: false,
      abort: evict,
    };
    return this.#capacity.addGuest(guest) ?? this.#capacity.reason.message;
  }

  /** Closes the open connections as a shutdown does, which tells their clients to reconnect. */
  disconnectAll(message: string): void {
    const reason: CloseReason = { kind: "shutdown", message, isUnavailable: true };
    void forEachInSlices(this.#options.clock, [...this.#connections], (connection) => connection.fail(reason));
  }

  /** Stops accepting, lets the handlers finish and store their state for at most `graceMs`, and closes. Idempotent. */
  drain(graceMs: number): Promise<void> {
    this.#draining ??= this.#drain(graceMs);
    return this.#draining;
  }

  async #drain(graceMs: number): Promise<void> {
    const { clock, logger } = this.#options;
    const deadline = new AbortController();
    const expired = Promise.withResolvers<void>();
    const timer = clock.setTimer(graceMs, () => {
      deadline.abort(new Error("the shutdown's grace period is over"));
      expired.resolve();
    });
    for (const listener of this.#listeners) listener.close();
    await forEachInSlices(clock, this.#connections, (connection) => connection.drain());
    await this.#whenEmpty(graceMs * connectionsGraceShare);
    await forEachInSlices(clock, this.#connections, (connection) => connection.abort(shutdown));
    this.#timer?.cancel();
    this.#frameMemory.close();
    const closing = [...this.#protocols.values()].map(({ protocol, server }) =>
      server.close(deadline.signal).catch((error: Error) => {
        logger.warn("a gateway did not store all of its state", { protocol, error });
      }),
    );
    await Promise.race([Promise.all(closing), expired.promise]);
    timer.cancel();
  }

  async #whenEmpty(waitMsMax: number): Promise<void> {
    if (this.#connections.size === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#options.clock.setTimer(waitMsMax, resolve);
    this.#onEmpty = resolve;
    await promise;
    timer.cancel();
  }

  /**
   * Returns the most pending TLS handshakes of a listener. Many devices may connect at once, and small ones take
   * seconds for a handshake. A socket that is not yet a connection holds a file descriptor too, so the listeners
   * share the free capacity.
   */
  #handshakesMax(isUpgrade: boolean): number {
    if (isUpgrade) return waitingGatewayLoginsMax;
    const listeners = [...this.#protocols.values()].filter(({ server }) => server.tls === "first").length;
    const share = Math.floor(this.#capacity.free / listeners);
    return Math.max(pendingHandshakesMin, Math.min(waitingGatewayLoginsMax, share));
  }

  #servicesOf(protocol: ProtocolName, server: ProtocolServer): Services {
    const { clock, gatekeeper, unavailable = () => undefined } = this.#options;
    const totals = { connections: 0, receivedBytes: 0, sentBytes: 0 };
    return {
      protocol,
      server,
      totals,
      clock,
      gatekeeper,
      unavailable,
      scheduler: this.#scheduler,
      frameMemory: this.#frameMemory,
      inputMemory: this.#inputMemory,
      outputMemory: this.#outputMemory,
      log: this.#log,
      countClose: (reason) => this.#countClose(protocol, reason),
      admitUser: (connection, user) => this.#budget?.admit(connection, user),
      remove: (connection) => {
        this.#budget?.remove(connection);
        if (this.#capacity.remove(connection)) totals.connections -= 1;
        if (this.#connections.size === 0) this.#onEmpty?.();
      },
    };
  }

  #accept(services: Services | undefined, socket: HostSocket, options: Omit<ConnectionOptions, "id">): TcpEvents {
    const verdict = this.#draining === undefined ? this.#capacity.admit() : undefined;
    if (services === undefined || verdict === undefined || verdict === "reset") {
      if (verdict === "reset") services?.countClose("overloaded");
      socket.reset();
      return ignoreEvents;
    }
    const connection = new HostedConnection(services, socket, { ...options, id: this.#nextId++ });
    this.#capacity.add(connection, verdict === "reject");
    services.totals.connections += 1;
    this.#scheduleDeadlineCheck();
    connection.start();
    if (verdict === "reject") connection.fail(this.#capacity.reason);
    return connection;
  }

  #scheduleDeadlineCheck(): void {
    const { clock } = this.#options;
    // Deferred, so that input that arrived during a stall of this process is read first.
    this.#timer ??= clock.setTimer(deadlineCheckMs, () => clock.defer(() => void this.#checkDeadlines()));
  }

  async #checkDeadlines(): Promise<void> {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#frameMemory.checkDeadlines(nowMs);
    await forEachInSlices(clock, this.#connections, (connection) => connection.checkDeadlines(nowMs));
    this.#timer = undefined;
    if (this.#connections.size > 0) this.#scheduleDeadlineCheck();
  }

  #afterTurn(): void {
    this.#outputMemory.endTurn();
    if (this.#outputMemory.heldBytes <= this.#outputMemory.bytesMax || this.#isShedding) return;
    this.#isShedding = true;
    // By then the writes that the kernel took at once have finished.
    this.#options.clock.defer(() => this.#dropSlowReaders());
  }

  /** Closes the readers that have waited longest, and some more, so that the next write does not repeat this. */
  #dropSlowReaders(): void {
    this.#isShedding = false;
    if (this.#outputMemory.heldBytes <= this.#outputMemory.bytesMax) return;
    const nowMs = this.#options.clock.monotonicMs();
    const readers = [...this.#connections].filter((one) => one.sendDelayMs(nowMs) > 0);
    for (const reader of readers.sort((one, other) => other.sendDelayMs(nowMs) - one.sendDelayMs(nowMs))) {
      if (this.#outputMemory.heldBytes <= shedToShare * this.#outputMemory.bytesMax) return;
      reader.abort();
    }
  }
}
