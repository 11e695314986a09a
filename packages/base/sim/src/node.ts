// A simulated node: a machine attached to the network.

import { type Compression, invariant } from "@varve/model";
import type { ObjectStore, Ports, TcpNetwork } from "@varve/runtime";
import type { MachineClock } from "./clock.ts";
import type { PowerCut } from "./disk/content.ts";
import type { DiskFaults } from "./disk/faults.ts";
import type { FileSystem } from "./disk/file-system.ts";
import type { SimDisk } from "./disk/sim-disk.ts";
import type { Death, IncarnationEvents } from "./incarnation.ts";
import type { LogBook } from "./logger.ts";
import { Machine } from "./machine.ts";
import type { SimMetrics } from "./metrics.ts";
import type { SimNetwork } from "./network/sim-network.ts";
import type { SimObjectStore } from "./object-store.ts";
import type { Random } from "./random.ts";
import type { Scheduler } from "./scheduler.ts";
import type { SimStores } from "./store.ts";

export interface NodeOptions {
  readonly fileSystem?: FileSystem | undefined;
  readonly capacityBytes?: number;
  readonly openFilesMax?: number;
}

/** The parts of the simulation that a node uses. */
export interface NodeWorld {
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly objectStore: SimObjectStore;
  readonly compression: Compression;
  readonly faults: { readonly disk: DiskFaults; readonly clockDriftMax: number; readonly clockOffsetMsMax: number };
}

/** The I/O interfaces of one simulated process, with TCP and metrics that tests can read. */
export type SimPorts = Ports & { readonly metrics: SimMetrics; readonly tcp: TcpNetwork };

export class SimNode {
  readonly name: string;
  readonly #world: NodeWorld;
  readonly #machine: Machine;
  #ports: SimPorts | undefined;

  constructor(name: string, world: NodeWorld, options: NodeOptions, events: IncarnationEvents) {
    this.name = name;
    this.#world = world;
    const random = world.random.stream(`node/${name}`);
    this.#machine = new Machine({
      ...options,
      name,
      random,
      scheduler: world.scheduler,
      events,
      diskFaults: world.faults.disk,
      died: (death) => world.network.died(name, death),
    });
    const drift = random.stream("clock");
    const { clockDriftMax, clockOffsetMsMax } = world.faults;
    if (clockDriftMax > 0) this.clock.setRate(1 + (2 * drift.fraction() - 1) * clockDriftMax);
    if (clockOffsetMsMax > 0) this.clock.jump(drift.integer(-clockOffsetMsMax, clockOffsetMsMax));
  }

  /**
   * The I/O interfaces of the node's current process. The first access boots the node.
   * @throws {InvariantError} if the process is dead.
   */
  get ports(): SimPorts {
    const ports = this.#ports ?? this.boot();
    invariant(this.alive, `node ${this.name} is dead: restart it`);
    return ports;
  }

  /** The current process's client of the simulated object store. It is not in `ports`, since most servers have none. */
  get objectStore(): ObjectStore {
    const incarnation = this.#machine.incarnation;
    invariant(incarnation !== undefined, `node ${this.name} has not booted`);
    return this.#world.objectStore.port(incarnation);
  }

  get alive(): boolean {
    return this.#machine.alive;
  }

  /** The number of the current process's timers that have neither fired nor been cancelled. */
  get pendingTimers(): number {
    return this.#machine.incarnation?.pendingTimers ?? 0;
  }

  get disk(): SimDisk {
    return this.#machine.disk;
  }

  get stores(): SimStores {
    return this.#machine.stores;
  }

  get clock(): MachineClock {
    return this.#machine.clock;
  }

  get logBook(): LogBook {
    return this.#machine.logBook;
  }

  /** Starts a new process on the existing disk, first killing any running one. */
  boot(): SimPorts {
    const ports = this.#machine.boot();
    const incarnation = this.#machine.incarnation;
    invariant(incarnation !== undefined, `node ${this.name} has no process after its boot`);
    this.#ports = {
      ...ports,
      network: this.#world.network.port(incarnation),
      tcp: this.#world.network.tcpPort(incarnation),
      compression: this.#world.compression,
    };
    return this.#ports;
  }

  /** Kills the process. A power loss can drop unsynced data even if the process is already dead. */
  kill(death: Death, cut: PowerCut = "draw"): void {
    this.#machine.kill(death, cut);
    if (death === "power") this.#world.network.lostPower(this.name);
  }

  /** Kills the process if it is running, and starts a new one. */
  restart(death: Death = "process", cut: PowerCut = "draw"): SimPorts {
    if (this.alive || death === "power") this.kill(death, cut);
    return this.boot();
  }

  /** Stalls the event loop, then delivers all queued events at once. */
  pause(durationMs: number): void {
    this.#machine.pause(durationMs);
  }

  get isPaused(): boolean {
    return this.#machine.incarnation?.stalled ?? false;
  }
}
