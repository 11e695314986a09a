// A simulated client, several fake brokers, and a controller that detects failures and elects
// leaders. Each broker learns of a change after its own delay.

import type { Compression } from "@varve/model";
import { openGatekeeper } from "@varve/security";
import { createWorld, noFaults, type SimNode, type World, type WorldFaults } from "@varve/sim";
import { Health, serveGrpc } from "@varve/transport-grpc";
import { type ConnectOptions, connect, type Varve } from "../src/index.ts";
import { compression } from "./broker-fixture.ts";
import { FakeCluster } from "./fake-cluster.ts";
import type { FakePartition } from "./fake-partition.ts";

/** How long the controller takes to notice that a process has exited. */
const goneMs = 300;
/** How long the controller waits before fencing a silent broker. */
const sessionMs = 6_000;
/** How long it then takes to commit the new leaders. */
const electionMs = 100;

export interface ClusterFixtureOptions {
  readonly seed?: number;
  readonly brokers?: number;
  readonly faults?: WorldFaults;
  readonly connect?: ConnectOptions;
  /** Bootstrap addresses. Default: all brokers. */
  readonly bootstrap?: readonly string[];
  /** The maximum metadata propagation delay. */
  readonly metadataLagMs?: number;
}

export class ClusterFixture {
  readonly world: World;
  readonly cluster: FakeCluster;
  readonly client: SimNode;
  readonly #metadataLagMs: number;
  /** Brokers that are dead or stalled. */
  readonly #away = new Set<number>();
  readonly #hosts = new Map<number, string>();
  #varve: Varve | undefined;

  constructor({ seed = 1, faults = noFaults, metadataLagMs = 20 }: ClusterFixtureOptions, codec: Compression) {
    this.world = createWorld({
      seed,
      turn: () => new Promise((done) => setImmediate(done)),
      compression: codec,
      faults,
      unhandledRejections: (listener) => {
        process.on("unhandledRejection", listener);
        return () => process.off("unhandledRejection", listener);
      },
    });
    this.client = this.world.node("client");
    this.cluster = new FakeCluster(this.world.node("controller").ports.clock, codec, "b1:7070");
    this.#metadataLagMs = metadataLagMs;
  }

  get varve(): Varve {
    return this.#varve!;
  }

  /** Waits in simulated time. */
  readonly run = <T>(promise: Promise<T>): Promise<T> => this.world.run(promise, 600_000);

  async connect(bootstrap: string | readonly string[], options: ConnectOptions = {}): Promise<Varve> {
    this.#varve = await this.run(connect(bootstrap, { ports: this.client.ports, ...options }));
    return this.#varve;
  }

  node(id: number): SimNode {
    return this.world.node(this.#hosts.get(id)!);
  }

  /** Starts a broker and waits for it. */
  start(id: number, host?: string): Promise<void> {
    return this.run(this.begin(id, host));
  }

  /**
   * Starts or restarts a broker.
   * @param host moves it to another machine.
   */
  async begin(id: number, host: string = `b${id}`): Promise<void> {
    const address = `${host}:7070`;
    this.#hosts.set(id, host);
    const { clock, logger, metrics, network } = this.world.node(host).boot();
    const known = this.cluster.brokers.find((broker) => broker.id === id);
    const broker = known ?? this.cluster.register(id, address);
    const health = new Health();
    health.set(true);
    await serveGrpc({
      network,
      gatekeeper: openGatekeeper({ api: broker.api }),
      address,
      health,
      clock,
      logger,
      metrics,
    });
    this.#away.delete(id);
    if (known !== undefined) this.cluster.register(id, address);
  }

  /** The process exits, and its connections are closed. */
  kill(id: number): void {
    this.#leave(id, goneMs + electionMs);
    this.node(id).kill("process");
  }

  /** The machine disappears without closing its connections. */
  vanish(id: number): void {
    this.#leave(id, sessionMs + electionMs);
    this.node(id).kill("power");
  }

  /** The process stalls, then resumes. */
  hang(id: number, durationMs: number): void {
    this.#leave(id, sessionMs + electionMs);
    this.node(id).pause(durationMs);
    this.world.after(durationMs + this.#lagMs(), () => {
      this.#away.delete(id);
      this.cluster.broker(id).catchUp();
    });
  }

  /** Transfers leadership away from a healthy broker. */
  move(log: FakePartition, leader: number): void {
    this.#change(() => this.cluster.elect(log, leader));
  }

  close(): void {
    this.world[Symbol.dispose]();
  }

  #leave(id: number, noticedMs: number): void {
    this.#away.add(id);
    this.cluster.broker(id).cutOff();
    this.world.after(noticedMs, () => {
      if (this.#away.has(id)) this.#change(() => this.#replace(id));
    });
  }

  /** Elects new leaders for the partitions of `id`. They have all acked records, and some others. */
  #replace(id: number): void {
    const random = this.world.random.stream(`elections/${this.world.nowMs}`);
    const left = this.cluster.brokers.filter((broker) => !this.#away.has(broker.id));
    for (const { partitions } of this.cluster.topics.values()) {
      for (const log of partitions.filter(({ leader }) => leader === id)) {
        const keptEnd = log.promisedEnd + random.integer(0, log.end - log.promisedEnd);
        this.cluster.elect(log, left.length === 0 ? undefined : random.pick(left).id, keptEnd);
      }
    }
  }

  #change(act: () => void): void {
    for (const broker of this.cluster.brokers) broker.cutOff();
    act();
    for (const broker of this.cluster.brokers) {
      this.world.after(this.#lagMs(), () => {
        if (!this.#away.has(broker.id)) broker.catchUp();
      });
    }
  }

  #lagMs(): number {
    return this.world.random.stream("metadata").integer(0, this.#metadataLagMs);
  }
}

/** Runs `act` with a fresh fixture and a connected client. */
export async function onCluster(
  act: (fixture: ClusterFixture) => Promise<void>,
  options: ClusterFixtureOptions = {},
): Promise<void> {
  const fixture = new ClusterFixture(options, compression);
  try {
    const ids = Array.from({ length: options.brokers ?? 3 }, (_, at) => at + 1);
    for (const id of ids) await fixture.start(id);
    await fixture.connect(options.bootstrap ?? ids.map((id) => `b${id}`), options.connect);
    await act(fixture);
  } finally {
    fixture.close();
  }
}
