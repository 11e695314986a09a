// Implements `TestCluster`: runs nodes and clients in one simulated world and injects faults.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectOptions, connect, type Varve } from "@varve/client";
import {
  defaults,
  type ProtocolName,
  principalOf,
  protocolNames,
  protocols as protocolTable,
  serverConfigTable,
  userNameProblem,
  uuidToText,
} from "@varve/model";
import type { MessageNetwork } from "@varve/runtime";
import {
  blockingHashing,
  nodeAsyncScope,
  nodeCompression,
  nodeTcp,
  registeredOpenTelemetry,
} from "@varve/runtime/node";
import { loadProtocolModules, type ProtocolModules, routeProblems } from "@varve/server";
import {
  createWorld,
  healthyDisk,
  healthyNetwork,
  noFaults,
  type SimNode,
  simulationStartMs,
  type World,
  type WorldFaults,
} from "@varve/sim";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { type DrainOptions, type DrainTime, waitUntilDrained } from "./drained.ts";
import { FastForward, shortTimerMsMax } from "./fast-forward.ts";
import { Gateway } from "./gateway.ts";
import { TestNode } from "./node.ts";
import { configOf, hostOf, insideAddress, type NodeSettings } from "./node-config.ts";
import { delay, type Pace, realPace, virtualPace, Wakeup } from "./pace.ts";
import { realTimers } from "./real-timers.ts";
import { StallWarning } from "./stall-warning.ts";
import { TcpGateway } from "./tcp-gateway.ts";
import type { ClusterOptions, TestCluster } from "./test-cluster.ts";

const nodesMax = 9;
/** The largest time that a `Date` can hold. */
const timeMsMax = 8_640_000_000_000_000;
const metadataPollMs = 5;
/** The name of the simulated host that all clients share. */
const clientHost = "client";

/** Near-zero disk and network latency, so that tests wait only for CPU work. */
const lowLatency: WorldFaults = {
  ...noFaults,
  disk: { ...healthyDisk, readMs: 0.01, writeMs: 0.01, syncMs: 0.01, nameMs: 0.01 },
  network: { ...healthyNetwork, delayMsMin: 0.01, delayMsMean: 0.01 },
};

/**
 * Starts an in-process cluster, and resolves when every node is serving.
 *
 * ```ts
 * await using cluster = await startCluster({ brokers: 3 });
 * const varve = await cluster.connect();
 * ```
 *
 * @throws {RangeError} if `brokers` is not 1 to 9, or a virtual clock is combined with a real disk,
 * ports, Kafka, HTTP or `enable`.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const { brokers = 3, clock = "real", disk = "memory", ports = false, kafka = false, superUser, config } = options;
  if (!Number.isInteger(brokers) || brokers < 1 || brokers > nodesMax)
    throw new RangeError(`a test cluster has 1 to ${nodesMax} brokers, not ${brokers}`);
  if (clock === "virtual" && (disk === "folder" || ports))
    throw new RangeError('disk: "folder" and ports: true need the real clock');
  if (kafka && clock === "virtual")
    throw new RangeError("kafka: true needs the real clock, on which Kafka clients run");
  if (options.http && clock === "virtual")
    throw new RangeError("http: true needs the real clock, on which HTTP clients run");
  const { enable = [] } = options;
  if (!Array.isArray(enable) || enable.some((name) => !protocolNames.includes(name)))
    throw new RangeError(`enable is an array of ${protocolNames.join(", ")}, not ${JSON.stringify(enable)}`);
  if (enable.length > 0 && clock === "virtual")
    throw new RangeError("enable needs the real clock, on which the protocols' clients run");
  const [routeProblem] = routeProblems(config?.["gateway.routes"] ?? []);
  if (routeProblem !== undefined) throw new RangeError(routeProblem);
  for (const [name, value] of Object.entries(config ?? {}))
    if (typeof value === "string" && Array.isArray(defaults(serverConfigTable)[name as keyof NodeSettings]))
      throw new RangeError(`${name} is an array, not a string`);
  if (!(Number(options.startTime ?? 0) >= 0 && Number(options.startTime ?? 0) <= timeMsMax))
    throw new RangeError(`startTime is a Date or milliseconds since the Unix epoch, not ${options.startTime}`);
  const problem = superUser && userNameProblem(superUser.username);
  if (problem !== undefined) throw new RangeError(`superUser: ${problem}`);
  const protocols = enable.length > 0 ? await loadProtocolModules(enable, config) : undefined;
  const directory = disk === "folder" ? await mkdtemp(join(tmpdir(), "varve-")) : undefined;
  const cluster = new ClusterInProcess(options, {
    directory,
    protocols,
    network:
      ports || enable.some((name: ProtocolName) => protocolTable[name].isGrpc) ? await loadGrpcNetwork() : undefined,
  });
  try {
    await cluster.start();
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]().catch(() => {});
    throw error;
  }
}

/** The real resources that the cluster uses, if any. */
interface RealResources {
  /** The parent of the nodes' data directories. */
  readonly directory: string | undefined;
  readonly network: MessageNetwork | undefined;
  readonly protocols: ProtocolModules | undefined;
}

class ClusterInProcess implements TestCluster {
  readonly clusterId: string;
  readonly #options: ClusterOptions;
  readonly #real: RealResources;
  readonly #world: World;
  readonly #wakeup: Wakeup = new Wakeup();
  readonly #gateway: Gateway | undefined;
  readonly #tcpGateway: TcpGateway;
  readonly #nodes: readonly TestNode[];
  readonly #clients = new Set<Varve>();
  readonly #startMs: number;
  /** Skips idle virtual time. Like `#stallWarning`, it is undefined with the real clock. */
  readonly #fastForward: FastForward | undefined;
  readonly #stallWarning: StallWarning | undefined;
  #pace: Pace;
  #bootstrap: readonly string[] = [];
  readonly #failures: Error[] = [];
  /** Rejects with the first error that crashes a node or client. */
  readonly #failed: PromiseWithResolvers<never> = Promise.withResolvers();
  #ending: Promise<void> | undefined;

  constructor(options: ClusterOptions, real: RealResources) {
    const {
      brokers = 3,
      clock = "real",
      seed = 1,
      kafka = false,
      http = false,
      superUser,
      fastForward = true,
    } = options;
    const config: NodeSettings = {
      ...(superUser && { "access.control": "enforce", "super.users": [principalOf(superUser.username)] }),
      ...options.config,
    };
    this.#options = options;
    this.#real = real;
    this.#startMs = Number(options.startTime ?? (clock === "virtual" ? simulationStartMs : Date.now()));
    this.#stallWarning = clock === "virtual" ? new StallWarning() : undefined;
    this.#world = createWorld({
      seed,
      compression: nodeCompression,
      faults: lowLatency,
      turn: () => new Promise((resolve) => realTimers.setImmediate(resolve)),
      failed: (host, error) => this.#fail(host, error),
      planned: () => {
        this.#wakeup.notify();
        this.#stallWarning?.noteWork();
      },
    });
    const timeUntil = (gauge: `varve_${string}`) => () =>
      Math.min(...this.#nodes.map((node) => node.timeOf(gauge))) - this.now();
    const nextQueueDeadlineInMs = timeUntil("varve_queue_next_deadline_timestamp_seconds");
    const nextTickInMs = timeUntil("varve_schedule_next_tick_timestamp_seconds");
    this.#fastForward =
      clock === "virtual" && fastForward
        ? new FastForward(this.#world, nextQueueDeadlineInMs, nextTickInMs)
        : undefined;
    const isInMemory = real.directory === undefined && real.network === undefined;
    // An in-memory cluster always boots in virtual time, which is faster.
    this.#pace = isInMemory ? virtualPace(this.#world) : realPace(this.#world, this.#wakeup);
    this.#failed.promise.catch(() => {});
    const random = this.#world.random.stream("cluster");
    this.clusterId = uuidToText(Uint8Array.from({ length: 16 }, () => random.integer(0, 255)));
    const clients = this.#machine(clientHost);
    this.#tcpGateway = new TcpGateway(nodeTcp, clients.ports.tcp);
    this.#gateway = real.network && new Gateway(real.network, clients.ports.network, this.#tcpGateway);
    const nodes = Array.from({ length: brokers }, (_, at) => at + 1);
    this.#nodes = nodes.map((node) => {
      const topology = {
        node,
        nodes,
        clusterId: this.clusterId,
        clock,
        kafka,
        http,
        tiered: options.tiered ?? false,
        enable: options.enable ?? [],
        isReachedFromOutside: options.ports === true,
      };
      const machine = this.#machine(hostOf(node));
      this.#fastForward?.watchDisk(machine.disk);
      return new TestNode({
        machine,
        config: configOf(topology, config),
        directory: real.directory,
        gateway: this.#gateway,
        // A real server would respond in real time, which no seed repeats.
        isRealAddress: (address) => clock === "real" && !nodes.some((id) => address.startsWith(`${hostOf(id)}:`)),
        security: { hashing: blockingHashing, superUserPassword: superUser?.password },
        protocols: real.protocols,
        clockOf: (nodeClock) => this.#fastForward?.serverClock(nodeClock) ?? nodeClock,
        failed: (error) => this.#fail(hostOf(node), error),
      });
    });
  }

  async start(): Promise<void> {
    for (const node of this.#nodes) await node.expose(this.#tcpGateway);
    await this.run(Promise.all(this.#nodes.map((node) => node.start())));
    // Kafka clients cache their first Metadata response, so it should list every broker.
    while (this.#nodes.some((node) => node.kafkaBrokerCount < this.kafkaBootstrap.length))
      await this.run(this.pass(metadataPollMs));
    while (this.#options.superUser && !this.#nodes.every((node) => node.knowsUsers))
      await this.run(this.pass(metadataPollMs));
    this.#bootstrap = this.#nodes.flatMap(({ address }) => address ?? []);
    if (this.#options.clock !== "virtual" && this.#bootstrap.length === 0 && this.#real.directory === undefined) {
      await this.#pace.stop();
      this.#pace = realPace(this.#world, this.#wakeup);
    }
    for (const node of this.#nodes) await node.http.open();
  }

  get bootstrap(): readonly string[] {
    return this.#bootstrap;
  }

  get kafkaBootstrap(): string[] {
    return this.#nodes.flatMap((node) => node.kafkaAddresses);
  }

  get protocolAddresses(): TestCluster["protocolAddresses"] {
    const entries = protocolNames.map((name) => [
      name,
      this.#nodes.flatMap((node) => node.protocolAddress(name) ?? []),
    ]);
    return Object.fromEntries(entries);
  }

  get httpUrls(): readonly string[] {
    return this.#nodes.flatMap(({ http }) => http.url ?? []);
  }

  async connect(options: Omit<ConnectOptions, "ports"> = {}): Promise<Varve> {
    this.#assertNotDisposed();
    const { ports } = this.#world.node(clientHost);
    const clock = this.#fastForward?.clientClock(ports.clock) ?? ports.clock;
    // Metadata ages in monotonic time, so it must expire before a jump.
    const metadataMaxAgeMs = this.#fastForward && shortTimerMsMax;
    const varve = await this.run(
      connect(
        this.#nodes.map((_, at) => insideAddress(at + 1)),
        {
          auth: this.#options.superUser,
          metadataMaxAgeMs,
          ...options,
          ports: {
            ...ports,
            clock,
            hashing: blockingHashing,
            openTelemetry: registeredOpenTelemetry,
            transactionScope: nodeAsyncScope(),
            stepScope: nodeAsyncScope(),
          },
        },
      ),
    );
    this.#clients.add(varve);
    const close = varve.close.bind(varve);
    // A plain `close` would hang while virtual time is stopped, or after the cluster is disposed.
    varve.close = async (closing) => {
      this.#clients.delete(varve);
      if (this.#ending === undefined) await this.run(close(closing));
    };
    return varve;
  }

  kill(node: number, how: "process" | "power" = "process"): void {
    this.#node(node).kill(how);
  }

  async stop(node: number): Promise<void> {
    await this.run(this.#node(node).stop());
  }

  async restart(node: number): Promise<void> {
    this.#assertNotDisposed();
    const found = this.#node(node);
    found.kill("process");
    await this.run(found.start());
    await found.http.open();
  }

  pause(node: number, durationMs: number): void {
    this.#node(node).machine.pause(durationMs);
    this.#fastForward?.holdFor(durationMs);
  }

  partition(...groups: readonly (readonly number[])[]): void {
    const hosts = groups.map((group, at) => [
      ...group.map((id) => this.#node(id).machine.name),
      ...(at === 0 ? [clientHost] : []),
    ]);
    this.#world.network.partition(...hosts);
  }

  heal(): void {
    this.#world.network.healAll();
  }

  async run<Value>(promise: Promise<Value>): Promise<Value> {
    this.#assertNotDisposed();
    return this.#advanceUntil(Promise.race([promise, this.#failed.promise]));
  }

  pass(durationMs: number): Promise<void> {
    return this.#advanceUntil(this.#fastForward?.delay(durationMs) ?? delay(this.#world, durationMs));
  }

  async drained(groups: string | readonly string[], options: DrainOptions = {}): Promise<void> {
    const varve = await this.connect({ onWarning: () => {} });
    const time: DrainTime = {
      now: () => this.now(),
      pass: (durationMs) => this.pass(durationMs),
      setTimer: (delayMs, callback) => this.#world.after(delayMs, callback),
      isVirtual: this.#options.clock === "virtual",
    };
    try {
      await this.run(waitUntilDrained(varve, groups, options, time, this.#clients));
    } finally {
      await varve.close();
    }
  }

  now(): number {
    return this.#world.node(clientHost).clock.wallMs;
  }

  log(node: number): string {
    return this.#node(node).machine.logBook.text();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#ending ??= this.#end();
    return this.#ending;
  }

  #advanceUntil<Value>(promise: Promise<Value>): Promise<Value> {
    this.#fastForward?.noteActivity();
    const advancing = this.#pace.run(promise);
    return (
      this.#stallWarning?.during(advancing, () => this.#clients.size > 0 && this.#ending === undefined) ?? advancing
    );
  }

  async #end(): Promise<void> {
    for (const node of this.#nodes) node.kill("process");
    await this.#pace.stop().catch((error: Error) => this.#failures.push(error));
    this.#tcpGateway.close();
    await this.#gateway?.close();
    const clients = this.#world.node(clientHost);
    if (clients.alive) clients.kill("process");
    await Promise.all(this.#nodes.map((node) => node.end()));
    const { directory } = this.#real;
    if (directory !== undefined) await rm(directory, { recursive: true, force: true });
    this.#world[Symbol.dispose]();
    this.#stallWarning?.cancel();
    if (this.#failures.length > 1) throw new AggregateError(this.#failures, this.#failures[0]!.message);
    if (this.#failures.length > 0) throw this.#failures[0];
  }

  /** Handles an error that would crash a real process. Both `run` and disposal rethrow it. */
  #fail(host: string, cause: unknown): void {
    const what = cause instanceof Error ? `${cause.name}: ${cause.message}` : String(cause);
    const failure = new Error(`${host} failed: ${what}`, { cause });
    this.#failures.push(failure);
    this.#failed.reject(failure);
    this.#nodes.find(({ machine }) => machine.name === host)?.kill("process");
    for (const varve of [...this.#clients]) varve.close({ signal: AbortSignal.abort(failure) }).catch(() => {});
  }

  /** Creates a simulated machine. Call it once per host name. */
  #machine(host: string): SimNode {
    const machine = this.#world.node(host);
    machine.clock.jump(this.#startMs - simulationStartMs);
    return machine;
  }

  #assertNotDisposed(): void {
    if (this.#ending !== undefined) throw new Error("the cluster has been disposed");
  }

  #node(id: number): TestNode {
    const found = this.#nodes[id - 1];
    if (found === undefined) throw new RangeError(`there is no node ${id}; node ids are 1 to ${this.#nodes.length}`);
    return found;
  }
}
