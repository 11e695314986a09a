// One machine: a disk, a clock and a restartable process. node.ts adds the network.

import type { Clock, Disk, Entropy, Logger, OpenKeyValueStore } from "@varve/runtime";
import { MachineClock, SimClock } from "./clock.ts";
import type { PowerCut } from "./disk/content.ts";
import type { DiskFaults } from "./disk/faults.ts";
import type { FileSystem } from "./disk/file-system.ts";
import { DiskPort } from "./disk/port.ts";
import { SimDisk } from "./disk/sim-disk.ts";
import { SimEntropy } from "./entropy.ts";
import { type Death, Incarnation, type IncarnationEvents } from "./incarnation.ts";
import { LogBook, SimLogger } from "./logger.ts";
import { SimMetrics } from "./metrics.ts";
import type { Random } from "./random.ts";
import type { Scheduler } from "./scheduler.ts";
import { SimStores } from "./store.ts";

/**
 * The simulated time that one read of the clock takes. After 100 reads, a time-sliced loop must yield
 * (`stepBudgetMs`).
 */
const clockReadCostMs = 0.02;

export interface MachineOptions {
  readonly name: string;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly events: IncarnationEvents;
  readonly diskFaults?: DiskFaults;
  readonly fileSystem?: FileSystem | undefined;
  readonly capacityBytes?: number;
  readonly openFilesMax?: number;
  /** Called after a crash, before the next process can start. */
  readonly died?: (death: Death) => void;
}

/** The I/O interfaces of one simulated process, apart from the network. */
export interface MachinePorts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly disk: Disk;
  readonly openStore: OpenKeyValueStore;
  readonly logger: Logger;
  readonly metrics: SimMetrics;
}

export class Machine {
  readonly name: string;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly disk: SimDisk;
  readonly stores: SimStores;
  readonly clock: MachineClock;
  readonly logBook: LogBook = new LogBook();
  readonly #events: IncarnationEvents;
  readonly #died: (death: Death) => void;
  #incarnation: Incarnation | undefined;
  #bootCount = 0;

  constructor(options: MachineOptions) {
    this.name = options.name;
    this.random = options.random;
    this.scheduler = options.scheduler;
    this.clock = new MachineClock(options.scheduler);
    this.#events = options.events;
    this.#died = options.died ?? (() => {});
    this.disk = new SimDisk({
      random: options.random.stream("disk"),
      scheduler: options.scheduler,
      name: options.name,
      fileSystem: options.fileSystem,
      die: (death) => this.kill(death),
      ...(options.diskFaults === undefined ? {} : { faults: options.diskFaults }),
      ...(options.capacityBytes === undefined ? {} : { capacityBytes: options.capacityBytes }),
      ...(options.openFilesMax === undefined ? {} : { openFilesMax: options.openFilesMax }),
    });
    this.stores = new SimStores(this.disk);
  }

  /** The current or most recent process. */
  get incarnation(): Incarnation | undefined {
    return this.#incarnation;
  }

  get alive(): boolean {
    return this.#incarnation?.alive ?? false;
  }

  /** Starts a new process on the existing disk, first killing any running one. */
  boot(): MachinePorts {
    if (this.alive) this.kill("process");
    const incarnation = new Incarnation(this.name, ++this.#bootCount, this.scheduler, this.#events);
    this.#incarnation = incarnation;
    this.scheduler.trace.event(this.scheduler.nowMs, "machine.boot", this.name, "", incarnation.number);
    const clock = new SimClock(incarnation, this.clock, clockReadCostMs);
    return {
      clock,
      entropy: new SimEntropy(this.random.stream(`entropy/${incarnation.number}`)),
      disk: new DiskPort(this.disk, incarnation, () => clock.wallMs()),
      openStore: (directory) => this.stores.open(incarnation, directory),
      logger: new SimLogger(incarnation, this.logBook),
      metrics: new SimMetrics(incarnation),
    };
  }

  /**
   * Kills the process. A power loss applies even if it is already dead, and also affects the
   * unsynced changes of earlier processes.
   * @param cut what a power loss does to unsynced changes.
   */
  kill(death: Death, cut: PowerCut = "draw"): void {
    this.scheduler.trace.event(this.scheduler.nowMs, `machine.${death}-death`, this.name);
    if (this.alive) {
      this.#incarnation?.end();
      this.disk.processDied();
      this.#died(death);
    }
    if (death === "power") this.disk.cutPower(cut);
  }

  /** Stalls the process's event loop. */
  pause(durationMs: number): void {
    this.scheduler.trace.event(this.scheduler.nowMs, "machine.pause", this.name, "", durationMs);
    this.#incarnation?.stall(durationMs);
  }
}
