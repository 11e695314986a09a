// A deterministic simulation of a cluster: nodes, disks, clocks and a network, driven by one seed.
//
// A broker must survive any mix of these without losing or inventing an acknowledged record:
// - process crashes and power losses at any disk effect, including during recovery
// - unsynced writes, resizes and directory changes that are kept, dropped, torn or reordered
// - a full, slow or stalled disk, descriptor exhaustion, read errors and bad sectors
// - the file systems of Windows and macOS, and programs that briefly hold a file
// - delayed, lost, duplicated or reordered packets, clogs, and one-way or two-way partitions
// - firewalls that drop large packets or those to one port, and DNS that does not respond
// - connections that are refused or break mid-message; peers that never read, stall or vanish
// - an object store that is down, slow or silent, applies requests late, or garbles responses
// - clock drift, clock jumps and event loop stalls
//
// It must detect these and stop: a failed fsync, an aborted file system, a flipped bit, a lost
// store batch.

import type { Compression } from "@varve/model";
import { type Ports, slabs } from "@varve/runtime";
import { MachineClock } from "./clock.ts";
import { type DiskFaults, drawDiskFaults, healthyDisk } from "./disk/faults.ts";
import type { FileSystem } from "./disk/file-system.ts";
import type { Incarnation } from "./incarnation.ts";
import { drawNetworkFaults, healthyNetwork, type NetworkFaults } from "./network/faults.ts";
import { Links } from "./network/links.ts";
import { SimNetwork } from "./network/sim-network.ts";
import { type NodeOptions, SimNode } from "./node.ts";
import { SimObjectStore } from "./object-store.ts";
import { Random } from "./random.ts";
import { type ScheduledEvent, Scheduler, type Turn } from "./scheduler.ts";
import type { Trace } from "./trace.ts";

/** The default limit on the number of simulated events in a run, which catches livelocks. */
const runEventsMax = 20_000_000;

/** Background faults. The test itself injects crashes, partitions and full disks. */
export interface WorldFaults {
  readonly disk: DiskFaults;
  readonly network: NetworkFaults;
  /** The most by which a machine's clock runs fast or slow, as a fraction: 0.1 is 10%. */
  readonly clockDriftMax: number;
  /** The largest initial wall-clock error, in either direction. */
  readonly clockOffsetMsMax: number;
}

export const noFaults: WorldFaults = {
  disk: healthyDisk,
  network: healthyNetwork,
  clockDriftMax: 0,
  clockOffsetMsMax: 0,
};

/** Derives background faults from a seed. */
export function drawFaults(seed: number): WorldFaults {
  const random = new Random(seed, "faults");
  return {
    disk: drawDiskFaults(random.stream("disk")),
    network: drawNetworkFaults(random.stream("network")),
    clockDriftMax: random.pick([0, 0.01, 0.1]),
    clockOffsetMsMax: random.pick([0, 1_000, 3_600_000]),
  };
}

export interface WorldOptions {
  readonly seed: number;
  readonly turn: Turn;
  readonly compression: Compression;
  readonly faults?: WorldFaults;
  /** The file system of each node that does not name its own. Default: posix. */
  readonly fileSystem?: FileSystem | undefined;
  /**
   * Subscribes to the platform's `unhandledRejection` event.
   * @returns a function that unsubscribes.
   */
  readonly unhandledRejections?: (listener: (reason: unknown) => void) => () => void;
  /**
   * Called after every event; throws on a violation. `ran` names the node that ran since the last
   * call, if any, so the others need no check.
   */
  readonly invariants?: (ran: string | undefined) => void;
  /** Handles a node's uncaught exception. By default the run fails. */
  readonly failed?: (node: string, error: unknown) => void;
  /** Called whenever an event is scheduled, to wake a driver that paces the simulation in real time. */
  readonly planned?: () => void;
  readonly eventsMax?: number;
}

/** A failed run, with the seed and time needed to reproduce it. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  readonly seed: number;
  readonly timeMs: number;

  constructor(seed: number, timeMs: number, what: string, options?: { cause?: unknown }) {
    super(`seed ${seed} at ${timeMs.toFixed(3)} ms: ${what}`, options);
    this.seed = seed;
    this.timeMs = timeMs;
  }
}

export class World {
  readonly seed: number;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly objectStore: SimObjectStore;
  readonly #options: WorldOptions;
  readonly #links: Links;
  readonly #nodes = new Map<string, SimNode>();
  readonly #unsubscribe: () => void;
  #faults: WorldFaults;
  #running: Incarnation | undefined;
  #ran: string | undefined;
  #failure: SimulationError | undefined;

  constructor(options: WorldOptions) {
    slabs.poison();
    this.seed = options.seed;
    this.#options = options;
    this.#faults = options.faults ?? noFaults;
    this.random = new Random(options.seed);
    this.scheduler = new Scheduler(this.random, options.turn, options.planned);
    this.#links = new Links(this.scheduler, this.random.stream("network"), this.#faults.network);
    this.network = new SimNetwork(this.#links);
    const storeClock = new MachineClock(this.scheduler);
    this.objectStore = new SimObjectStore(this.scheduler, this.random.stream("objects"), () => storeClock.wallMs);
    this.#unsubscribe = options.unhandledRejections?.((reason) => this.#onUnhandledRejection(reason)) ?? (() => {});
  }

  /** Stops listening for the process's unhandled promise rejections. */
  [Symbol.dispose](): void {
    this.#unsubscribe();
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  get trace(): Trace {
    return this.scheduler.trace;
  }

  get faults(): WorldFaults {
    return this.#faults;
  }

  /** Replaces the faults of every disk and link. Clocks keep their drift. */
  setFaults(faults: WorldFaults): void {
    this.#faults = faults;
    this.#links.faults = faults.network;
    for (const node of this.#nodes.values()) node.disk.faults = faults.disk;
  }

  /** Gets or creates a node without booting it. `name` is also its host name. */
  node(name: string, options: NodeOptions = {}): SimNode {
    let node = this.#nodes.get(name);
    if (node === undefined) {
      node = new SimNode(
        name,
        this,
        { fileSystem: this.#options.fileSystem, ...options },
        {
          entered: (incarnation) => {
            this.#running = incarnation;
            this.#ran = incarnation.node;
          },
          failed: (incarnation, error) => {
            if (this.#options.failed !== undefined) this.#options.failed(incarnation.node, error);
            else this.#fail(`node ${incarnation.node} threw: ${describeError(error)}`, error);
          },
        },
      );
      this.#nodes.set(name, node);
    }
    return node;
  }

  get nodes(): readonly SimNode[] {
    return [...this.#nodes.values()];
  }

  /** The compression codecs and checksum that all simulated nodes share. */
  get compression(): Ports["compression"] {
    return this.#options.compression;
  }

  /** Schedules a test action, such as a fault or check. An exception fails the run. */
  after(delayMs: number, act: () => void): ScheduledEvent {
    return this.scheduler.after(delayMs, () => {
      this.#running = undefined;
      try {
        act();
      } catch (error) {
        this.#fail(describeError(error), error);
      }
    });
  }

  /**
   * Runs until `condition` holds.
   * @param withinMs simulated time.
   * @throws {SimulationError} on a node or invariant failure, a deadlock or a timeout.
   */
  async runUntil(condition: () => boolean, withinMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    const deadlineMs = this.nowMs + withinMs;
    const lastStep = this.scheduler.steps + (this.#options.eventsMax ?? runEventsMax);
    this.#running = undefined;
    await this.scheduler.settle();
    for (;;) {
      this.#check();
      if (condition()) break;
      const nextMs = this.scheduler.nextMs;
      if (nextMs === undefined) throw this.#error("the run waits, and nothing is left to happen");
      if (nextMs > deadlineMs) throw this.#error(`condition not met within ${withinMs} ms`);
      if (this.scheduler.steps >= lastStep)
        throw this.#error(`condition not met within ${this.scheduler.steps} events`);
      const ran = this.scheduler.step();
      if (ran instanceof Promise) await ran;
    }
    this.#running = undefined;
  }

  /** Runs for `durationMs` of simulated time. */
  async runFor(durationMs: number): Promise<void> {
    let isOver = false;
    this.after(durationMs, () => {
      isOver = true;
    });
    await this.runUntil(() => isOver);
  }

  /** Runs until `promise` settles, and returns its result. */
  async run<Value>(promise: Promise<Value>, withinMs?: number): Promise<Value> {
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.runUntil(() => isSettled, withinMs);
    return promise;
  }

  #check(): void {
    try {
      const ran = this.#ran;
      this.#ran = undefined;
      this.#options.invariants?.(ran);
    } catch (error) {
      this.#fail(describeError(error), error);
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  #onUnhandledRejection(reason: unknown): void {
    // Ignore rejections from code that keeps running after its process crashed.
    if (this.#running === undefined || this.#running.alive) {
      this.#fail(`node ${this.#running?.node ?? "none"} left a rejection unhandled: ${describeError(reason)}`, reason);
    } else this.trace.count("machine.rejected-after-death");
  }

  #fail(what: string, cause: unknown): void {
    this.#failure ??= this.#error(what, cause);
  }

  #error(what: string, cause?: unknown): SimulationError {
    return new SimulationError(this.seed, this.nowMs, what, { cause });
  }
}

export function createWorld(options: WorldOptions): World {
  return new World(options);
}

function describeError(error: unknown): string {
  return error instanceof Error ? `${error.name}: ${error.message}` : String(error);
}
