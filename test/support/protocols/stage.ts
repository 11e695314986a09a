// Simulated nodes that serve protocols, in virtual time, with raw clients on hosts of their own.

import { Buffer } from "node:buffer";
import { type AclSpec, connect, type Varve } from "@varve/client";
import { Gateway } from "@varve/gateway";
import { type ProtocolName, protocols, type ServerConfig } from "@varve/model";
import { type Hashing, type HttpPost, sleep } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { loadProtocolModules, type RunningServer, startServer } from "@varve/server";
import { createWorld, noFaults, type World } from "@varve/sim";
import { afterAll, afterEach, expect } from "vitest";
import { settings } from "../../sim/scenarios/small-world.ts";
import { simulatedHashing, superUser } from "../../sim/security/plan.ts";
import { bootstrapOf, bothRoles, planServers } from "../../sim/server-plans.ts";
import { turn } from "../../sim/turn.ts";
import { drivers } from "./drivers.ts";
import type { Driver, Login, RawClient, Time } from "./raw-client.ts";

export const password = "secret";
const subjectProtocols = [...new Set(drivers.map(({ protocol }) => protocol))];
/** Far longer than a delivery takes. */
const settleMs = 500;

export interface DialOptions {
  /** Defaults to 1. */
  readonly node?: number;
  /** Sends one byte at a time. */
  readonly isDripping?: boolean;
}

/** For all nodes, or by a node's name. */
type StageConfig = Partial<ServerConfig> | ((node: string) => Partial<ServerConfig>);

export class Stage implements Time {
  readonly world: World = createWorld({
    seed: 1,
    turn,
    compression: nodeCompression,
    faults: noFaults,
    unhandledRejections: (listener) => {
      process.on("unhandledRejection", listener);
      return () => process.off("unhandledRejection", listener);
    },
  });
  /** The SDK, as the super user. */
  varve!: Varve;
  /** The nodes derive no key from a password until this resolves. */
  derivationsBlocked: Promise<void> | undefined;
  /** Gets the nodes' HTTP requests. */
  post: HttpPost = async () => 404;
  /** How long a starting node takes to load each of its lazy parts, among them the gateway. */
  loadMs = 0;
  /** The memory budget of each node. A change takes effect within a second. */
  budgetBytes = 2 ** 31;
  /** The budgets that differ from `budgetBytes`, by node. */
  readonly nodeBudgets = new Map<number, number>();
  readonly #plans: ReturnType<typeof planServers>;
  readonly #running = new Map<number, RunningServer>();
  #modules!: Awaited<ReturnType<typeof loadProtocolModules>>;
  #clients: RawClient[] = [];
  #lastName = 0;
  #checkedMs = 0;

  private constructor(nodes: number, config: StageConfig, enabled: readonly ProtocolName[]) {
    const configOf = (name: string) => (typeof config === "function" ? config(name) : config);
    const shape = Array.from({ length: nodes }, (_, at) => configOf(`n${at + 1}`).roles ?? bothRoles);
    this.#plans = planServers(shape, "AAAAAAAAAAAAAAAAAAAAAQ", (name) => ({
      ...settings,
      "journal.file.bytes": 4_194_304,
      "share.coordinator.state.topic.num.partitions": 1,
      "super.users": [superUser.username],
      ...Object.fromEntries(enabled.map((one) => [`${one}.listener`, `${name}:${protocols[one].defaultPort}`])),
      ...configOf(name),
    }));
  }

  /** After each test, it closes the raw clients, and checks what they received and what the nodes logged. */
  static async start(nodes: number, config: StageConfig, enabled = subjectProtocols): Promise<Stage> {
    const stage = new Stage(nodes, config, enabled);
    stage.#modules = await loadProtocolModules(enabled, stage.#plans[0]!.config);
    const { world } = stage;
    afterEach(() => stage.#endTest());
    afterAll(() => world[Symbol.dispose]());
    await stage.run(Promise.all(stage.#plans.map((_, at) => stage.boot(at + 1))));
    const isSecure = stage.#plans[0]!.config["access.control"] === "enforce";
    const isReady = ({ view }: RunningServer) =>
      !isSecure || view.broker === undefined || view.broker.metadata.image.users.size > 0;
    await world.runUntil(() => [...stage.#running.values()].every(isReady), 60_000);
    const ports = { ...world.node("sdk").ports, hashing: simulatedHashing };
    const auth = isSecure ? superUser : undefined;
    stage.varve = await stage.run(connect(bootstrapOf(stage.#plans), { ports, auth, onWarning() {} }));
    return stage;
  }

  run<Value>(promise: Promise<Value>): Promise<Value> {
    return this.world.run(promise, 120_000);
  }

  async until(condition: () => boolean, withinMs = 30_000): Promise<boolean> {
    let isOver = false;
    const deadline = this.world.after(withinMs, () => {
      isOver = true;
    });
    await this.world.runUntil(() => isOver || condition());
    deadline.cancel();
    return condition();
  }

  /** Lets everything arrive that is going to. */
  settle(): Promise<void> {
    return this.world.runFor(settleMs);
  }

  async boot(node: number, overrides: Partial<ServerConfig> = {}): Promise<void> {
    const { name, config } = this.#plans[node - 1]!;
    const ports = this.world.node(name).boot();
    const pbkdf2: Hashing["pbkdf2"] = async (...input) => {
      await this.derivationsBlocked;
      return simulatedHashing.pbkdf2(...input);
    };
    const security = { hashing: { ...simulatedHashing, pbkdf2 }, superUserPassword: superUser.password };
    const all = {
      ...ports,
      security,
      gateway: { Gateway },
      post: ((request, signal) => this.post(request, signal)) satisfies HttpPost,
      protocols: this.#modules,
      objectStore: config["remote.storage.url"] === "" ? undefined : this.world.node(name).objectStore,
      loadNetwork: async () => {
        if (this.loadMs > 0) await sleep(ports.clock, this.loadMs, new AbortController().signal);
        return ports.network;
      },
    };
    const fatal = (_: unknown, error: Error) => void Promise.reject(error);
    const memoryCapacity = () => {
      const heapBytes = this.nodeBudgets.get(node) ?? this.budgetBytes;
      return { heapBytes, totalBytes: 2 * heapBytes };
    };
    this.#running.set(
      node,
      await startServer({ ...config, ...overrides }, all, { fatal, memoryCapacity }, new AbortController().signal),
    );
  }

  kill(node: number): void {
    this.world.node(`n${node}`).kill("process");
  }

  /** As on SIGTERM. */
  async stop(node: number): Promise<void> {
    await this.run(this.beginStop(node));
    this.kill(node);
  }

  /** As `stop`, without running the world. Call `kill` once it has resolved. */
  beginStop(node: number): Promise<void> {
    return this.#running.get(node)!.stop();
  }

  /** A name that no other test uses. */
  name(prefix: string): string {
    return `${prefix}${++this.#lastName}`;
  }

  /** Creates a user with the shared password. */
  async user(prefix: string): Promise<string> {
    const name = this.name(prefix);
    await this.run(this.varve.admin.security.createUser(name, password));
    return name;
  }

  async grant(...acls: readonly AclSpec[]): Promise<void> {
    await this.run(this.varve.admin.security.createAcls(acls));
  }

  /** Connects, and sends nothing. Each client has its own address, since failed logins are throttled by it. */
  async dial(driver: Driver, { node = 1, isDripping = false }: DialOptions = {}): Promise<RawClient> {
    const client = driver.create(this);
    const events = {
      data: (chunk: Uint8Array) => client.data(Buffer.from(chunk).toString("latin1")),
      closed: () => client.closed(),
    };
    const { tcp } = this.world.node(this.name("client")).ports;
    const address = `n${node}:${protocols[driver.protocol].defaultPort}`;
    const socket = await this.run(tcp.connect(address, events, new AbortController().signal));
    const write = (bytes: string) => socket.write([Buffer.from(bytes, "latin1")], () => {});
    let lastMs = 0;
    const drip = (bytes: string) => {
      for (const byte of bytes) {
        lastMs = Math.max(lastMs, this.world.nowMs) + 2;
        this.world.after(lastMs - this.world.nowMs, () => write(byte));
      }
    };
    client.wire = {
      write: isDripping ? drip : write,
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      destroy: () => socket.destroy(),
    };
    this.#clients.push(client);
    return client;
  }

  /** Connects and logs in, which must succeed. */
  async publisher(driver: Driver, login: Login & DialOptions = {}): Promise<RawClient> {
    const client = await this.dial(driver, login);
    const isAccepted = await client.logIn(login.user === undefined ? login : { password, ...login });
    expect({ isAccepted, errors: client.errors }).toEqual({ isAccepted: true, errors: [] });
    return client;
  }

  /** As `publisher`. The subscription may be rejected. */
  async subscriber(
    driver: Driver,
    filter: string,
    login: Login & DialOptions & { group?: string } = {},
  ): Promise<RawClient> {
    const client = await this.publisher(driver, { ...login, isSubscriber: true });
    await client.subscribe(filter, login.group);
    return client;
  }

  /** The values in a topic whose keys start with `prefix`. */
  async stored(topic: string, prefix: string): Promise<string[]> {
    const records = await this.run(Array.fromAsync(this.varve.consume(topic, { from: "earliest", until: "end" })));
    return records
      .filter(({ key }) =>
        Buffer.from(key ?? [])
          .toString()
          .startsWith(prefix),
      )
      .map((one) => one.text()!);
  }

  /** What the nodes have logged from `sinceMs` on, with each line's level, message and fields in one object. */
  logs(sinceMs = 0): Record<string, unknown>[] {
    const lines = this.#plans.flatMap(({ name }) => this.world.node(name).logBook.lines);
    return lines
      .filter(({ timeMs }) => timeMs >= sinceMs)
      .map(({ level, message, fields }) => ({ level, message, ...fields }));
  }

  async #endTest(): Promise<void> {
    const [clients, sinceMs] = [this.#clients, this.#checkedMs];
    this.#clients = [];
    for (const { wire } of clients) wire.destroy();
    await this.world.runFor(50);
    this.#checkedMs = this.world.nowMs;
    expect(clients.flatMap(({ violations }) => violations)).toEqual([]);
    expect(this.logs(sinceMs).filter(({ level }) => level === "error")).toEqual([]);
  }
}

/** `count` distinct payloads of at least `bytes` bytes. */
export function numbered(count: number, bytes = 0): string[] {
  return Array.from({ length: count }, (_, at) => String(at).padEnd(bytes, "."));
}
