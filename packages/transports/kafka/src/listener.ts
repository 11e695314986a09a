// Accepts Kafka clients, and owns what their connections share: limits, timers and shutdown.

import {
  Allowance,
  connectionMemory,
  type Hashing,
  type MemoryGate,
  type MemoryPool,
  type Ports,
  type ServerTls,
  type StateMemory,
  type TcpEvents,
  type TcpListener,
  type TcpNetwork,
  type TcpSocket,
  type Timer,
} from "@varve/runtime";
import type { ClientServices, Gatekeeper } from "@varve/security";
import { CloseLog } from "./close-log.ts";
import { Connection } from "./connection.ts";
import type { ConnectionHost } from "./connection-host.ts";
import { Dispatcher } from "./dispatch.ts";
import { FetchSessions } from "./fetch-sessions.ts";
import { FirstBatchGuard } from "./handlers/data/first-batch-guard.ts";
import { SequenceGaps } from "./handlers/data/sequence-gaps.ts";
import { defaultKafkaLimits, type KafkaLimits, waitingPoolShareMax } from "./limits.ts";
import { kafkaMetrics } from "./metrics.ts";
import { MissingTopicLog } from "./missing-topic-log.ts";
import { rejectPlaintext } from "./plaintext-rejection.ts";
import { ShareSessions } from "./share-sessions.ts";

/** One address to listen on. */
export interface KafkaEndpoint {
  /** The address to listen on, as `host:port`. Port 0 picks a free one. */
  readonly address: string;
  /** Logs this endpoint's clients in. Its services report the brokers' addresses in the same network. */
  readonly gatekeeper: Gatekeeper<ClientServices>;
  readonly tls?: ServerTls | undefined;
}

export interface KafkaListenerOptions extends Pick<Ports, "clock" | "entropy" | "compression" | "logger" | "metrics"> {
  readonly tcp: TcpNetwork;
  readonly hashing: Hashing;
  readonly endpoints: readonly KafkaEndpoint[];
  /** Memory for requests in flight, shared with the other transports. */
  readonly pool: MemoryPool;
  /** The budget that counts the connections and sessions, and sizes the limit on unsent responses. */
  readonly memory?: StateMemory | undefined;
  readonly limits?: Partial<KafkaLimits>;
  readonly autoCreateTopics: () => boolean;
  readonly listsInternalTopics: () => boolean;
  /**
   * Whether the broker can serve clients. Connections are closed while it cannot, since a starting broker would
   * report every topic as unknown.
   */
  readonly isServing: () => boolean;
  /** Called for each new socket, also if the listener rejects it. */
  readonly onAccept?: () => void;
}

export interface KafkaListener {
  /** The bound address of each endpoint, with its real port. */
  readonly addresses: readonly string[];
  /** The connections that count against the limit. The gatekeeper bounds the others. */
  readonly admitted: ReadonlySet<{ readonly user: string | undefined; readonly host: string }>;
  /** Closes the open connections, which makes their clients retry and refresh their metadata. */
  disconnectAll(): void;
  /** Stops accepting, responds to the requests in flight for at most `graceMs`, and closes. Idempotent. */
  drain(graceMs: number): Promise<void>;
}

/** The estimated memory of a connection with its session, most of which is the session's permission-checking API. */
const connectionBytes = { heap: 24_000, native: 4_000 };
const deadlineCheckIntervalMs = 10_000;
const memoryRetryMs = 5;
const reclaimIntervalMs = 100;
const ignoreEvents: TcpEvents = { data() {}, closed() {} };

/**
 * Starts the Kafka listener.
 * @throws if an address cannot be bound; nothing is left open then.
 */
export async function serveKafka(options: KafkaListenerOptions): Promise<KafkaListener> {
  const server = new KafkaServer(options);
  try {
    for (const endpoint of options.endpoints) await server.listen(endpoint);
    return server;
  } catch (error) {
    await server.drain(0);
    throw error;
  }
}

class KafkaServer implements KafkaListener {
  readonly #options: KafkaListenerOptions;
  readonly #shared: Omit<ConnectionHost<Connection>, "gatekeeper">;
  readonly #listeners: TcpListener[] = [];
  readonly #connections = new Set<Connection>();
  readonly admitted: Set<Connection> = new Set();
  /** The connections that wait for pool memory, in order of arrival. */
  readonly #waitingForMemory = new Set<Connection>();
  readonly #stopReclaiming: () => void;
  readonly #memory: MemoryGate | undefined;
  #nextReclaimMs = Number.NEGATIVE_INFINITY;
  #isOverdrawn = false;
  readonly #unsentBytes: Allowance;
  #deadlineTimer: Timer | undefined;
  #retryTimer: Timer | undefined;
  #draining: Promise<void> | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(options: KafkaListenerOptions) {
    this.#options = options;
    const { clock, entropy, compression, hashing, autoCreateTopics, listsInternalTopics, memory } = options;
    this.#memory = memory?.gate("clients");
    const fetchSessions = new FetchSessions(clock, entropy, options.metrics, this.#memory);
    const shareSessions = new ShareSessions(clock, this.#memory);
    memory?.add(
      "clients",
      connectionMemory("Kafka", () => this.#connections.size, connectionBytes),
    );
    memory?.add("clients", { use: () => ({ heapBytes: fetchSessions.heapBytes + shareSessions.heapBytes }) });
    const limits = { ...defaultKafkaLimits, ...options.limits };
    this.#unsentBytes = memory?.allowance(limits.unsentBytesMax) ?? new Allowance(limits.unsentBytesMax);
    const sendPressure = () => this.#unsentBytes.held / this.#unsentBytes.max;
    this.#shared = {
      services: {
        clock,
        entropy,
        compression,
        hashing,
        autoCreateTopics,
        listsInternalTopics,
        firstBatches: new FirstBatchGuard(clock),
        sequenceGaps: new SequenceGaps(),
        missingTopicLog: new MissingTopicLog(options.logger, clock),
        sendPressure,
        fetchSessions,
        shareSessions,
      },
      dispatcher: new Dispatcher(clock),
      limits,
      pool: options.pool,
      logger: options.logger,
      closeLog: new CloseLog(options.logger, clock),
      metrics: kafkaMetrics(options.metrics, () => this.#connections.size),
      admit: (connection) => {
        if (!this.#isFull) this.admitted.add(connection);
        return this.admitted.has(connection);
      },
      addUnsentBytes: (change) => {
        this.#unsentBytes.held += change;
        if (change > 0 && this.#unsentBytes.held > 2 * this.#unsentBytes.max) this.#dropSlowReaders();
      },
      retryLater: (connection) => this.#retryLater(connection),
      beginOverdraft: () => {
        if (this.#isOverdrawn) return false;
        this.#isOverdrawn = true;
        return true;
      },
      endOverdraft: () => {
        this.#isOverdrawn = false;
      },
      remove: (connection) => {
        this.#connections.delete(connection);
        this.admitted.delete(connection);
        if (this.#connections.size === 0) this.#onEmpty?.();
      },
    };
    this.#stopReclaiming = options.pool.onShortage(() => this.#reclaimMemory());
  }

  get addresses(): readonly string[] {
    return this.#listeners.map(({ address }) => address);
  }

  async listen({ address, gatekeeper, tls }: KafkaEndpoint): Promise<void> {
    const { tcp, logger } = this.#options;
    const host = { ...this.#shared, gatekeeper };
    const listener = await tcp.listen(address, (socket) => this.#accept(socket, host), tls, rejectPlaintext);
    this.#listeners.push(listener);
    logger.info("Kafka listener started", { address: listener.address });
  }

  disconnectAll(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  drain(graceMs: number): Promise<void> {
    this.#draining ??= this.#drain(graceMs);
    return this.#draining;
  }

  async #drain(graceMs: number): Promise<void> {
    for (const listener of this.#listeners) listener.close();
    for (const connection of this.#connections) connection.drain();
    this.#stopReclaiming();
    this.#deadlineTimer?.cancel();
    this.#retryTimer?.cancel();
    if (this.#connections.size === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#options.clock.setTimer(graceMs, resolve);
    this.#onEmpty = resolve;
    await promise;
    timer.cancel();
    const { size: connections } = this.#connections;
    if (connections > 0 && graceMs > 0)
      this.#options.logger.warn("shutdown waited in vain for Kafka clients to take their responses", {
        connections,
        graceMs,
      });
    for (const connection of this.#connections) connection.destroy();
  }

  get #isFull(): boolean {
    return this.admitted.size >= this.#shared.limits.connectionsMax;
  }

  #accept(socket: TcpSocket, host: ConnectionHost<Connection>): TcpEvents {
    this.#options.onAccept?.();
    const isFull = this.#isFull || this.#memory?.rejectionOfGrowth("another connection") !== undefined;
    if (isFull) host.metrics.closedConnections.add(1, { reason: "limit" });
    if (isFull || !this.#options.isServing()) {
      // After a normal close, kafkajs retries this broker instead of trying another.
      socket.reset();
      return ignoreEvents;
    }
    const connection = new Connection(socket, host);
    this.#connections.add(connection);
    this.#scheduleDeadlineCheck();
    return connection;
  }

  #dropSlowReaders(): void {
    const delays = [...this.#connections].map((connection) => ({ connection, delayMs: connection.sendDelayMs ?? -1 }));
    for (const { connection } of delays.sort((a, b) => b.delayMs - a.delayMs)) {
      if (this.#unsentBytes.held <= this.#unsentBytes.max) return;
      connection.dropSlowReader();
    }
  }

  #reclaimMemory(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#nextReclaimMs) return;
    this.#nextReclaimMs = nowMs + reclaimIntervalMs;
    for (const connection of this.#connections) connection.dropSlowUpload();
    this.#dropLargestWaiting();
  }

  #dropLargestWaiting(): void {
    const holders = Array.from(this.#connections, (connection) => ({ connection, bytes: connection.waitingBytes }));
    let excessBytes =
      holders.reduce((sum, { bytes }) => sum + bytes, 0) - waitingPoolShareMax * this.#shared.pool.limits.poolBytesMax;
    for (const { connection, bytes } of holders.sort((one, other) => other.bytes - one.bytes)) {
      if (excessBytes <= 0) return;
      excessBytes -= bytes;
      connection.dropWaitingRequests();
    }
  }

  #scheduleDeadlineCheck(): void {
    this.#deadlineTimer ??= this.#options.clock.setTimer(deadlineCheckIntervalMs, () => {
      this.#deadlineTimer = undefined;
      for (const connection of this.#connections) connection.checkDeadlines();
      this.#shared.services.fetchSessions.removeAbandoned();
      if (this.#connections.size > 0) this.#scheduleDeadlineCheck();
    });
  }

  /**
   * Retries a connection that waits for memory. It polls, because another transport may be the one that frees
   * memory.
   */
  #retryLater(connection: Connection): void {
    this.#waitingForMemory.add(connection);
    this.#retryTimer ??= this.#options.clock.setTimer(memoryRetryMs, () => {
      this.#retryTimer = undefined;
      const waiting = [...this.#waitingForMemory];
      this.#waitingForMemory.clear();
      for (const next of waiting) next.advance();
    });
  }
}
