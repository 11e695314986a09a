// A crash-test harness: one machine with a disk and no network. A script runs until it finishes or
// hits an injected crash, and the next script sees what survived.

import type { PowerCut } from "./disk/content.ts";
import type { DiskFaults } from "./disk/faults.ts";
import type { FileSystem } from "./disk/file-system.ts";
import type { SimDisk } from "./disk/sim-disk.ts";
import type { Death, Incarnation } from "./incarnation.ts";
import { Machine, type MachinePorts } from "./machine.ts";
import { Random } from "./random.ts";
import { Scheduler, type Turn } from "./scheduler.ts";
import type { Trace } from "./trace.ts";

/** The default limit on the number of simulated events that one test script may run. */
const scriptEventsMax = 1_000_000;

export interface DiskOnlyOptions {
  readonly seed: number;
  readonly turn: Turn;
  readonly faults?: DiskFaults;
  readonly fileSystem?: FileSystem | undefined;
  readonly capacityBytes?: number;
  readonly openFilesMax?: number;
  readonly eventsMax?: number;
}

export type Outcome<Value> = { readonly kind: "finished"; readonly value: Value } | { readonly kind: "died" };

/** A single simulated machine without a network, on which storage tests run scripts and inject crashes. */
export interface DiskOnly {
  readonly disk: SimDisk;
  /** The simulated machine, through which a test pauses the process and reaches its clock and key-value stores. */
  readonly machine: Machine;
  readonly trace: Trace;
  /**
   * Runs `script` in a new process, first killing any previous one.
   * @throws errors from the live script or its callbacks, or if it deadlocks.
   */
  run<Value>(script: (ports: MachinePorts) => Promise<Value>): Promise<Outcome<Value>>;
  /** Kills the last script's process. A power loss applies even if the process is already dead. */
  kill(death: Death, cut?: PowerCut): void;
}

/** Creates a simulated machine without a network. It takes microseconds, so a test can create one per crash point. */
export function diskOnly(options: DiskOnlyOptions): DiskOnly {
  const random = new Random(options.seed);
  const scheduler = new Scheduler(random, options.turn);
  let failure: { readonly error: unknown } | undefined;
  const machine = new Machine({
    name: "n1",
    random: random.stream("n1"),
    scheduler,
    fileSystem: options.fileSystem,
    events: {
      entered: () => {},
      failed: (_: Incarnation, error: unknown) => {
        failure ??= { error };
      },
    },
    ...(options.faults === undefined ? {} : { diskFaults: options.faults }),
    ...(options.capacityBytes === undefined ? {} : { capacityBytes: options.capacityBytes }),
    ...(options.openFilesMax === undefined ? {} : { openFilesMax: options.openFilesMax }),
  });
  const eventsMax = options.eventsMax ?? scriptEventsMax;
  return {
    disk: machine.disk,
    machine,
    trace: scheduler.trace,
    kill: (death, cut) => machine.kill(death, cut),
    async run<Value>(script: (ports: MachinePorts) => Promise<Value>): Promise<Outcome<Value>> {
      failure = undefined;
      const ports = machine.boot();
      let settled: { readonly value: Value } | { readonly error: unknown } | undefined;
      const settle = (outcome: NonNullable<typeof settled>) => {
        settled = outcome;
      };
      script(ports).then(
        (value) => settle({ value }),
        (error: unknown) => settle({ error }),
      );
      await scheduler.settle();
      const lastStep = scheduler.steps + eventsMax;
      while (machine.alive && settled === undefined && failure === undefined) {
        if (scheduler.steps >= lastStep)
          throw new Error(`seed ${options.seed}: not finished after ${eventsMax} events`);
        if (!(await scheduler.step()))
          throw new Error(`seed ${options.seed}: the script waits, and nothing is left to happen`);
      }
      // Ignore any result or error that the script produced after the crash.
      if (!machine.alive) return { kind: "died" };
      const outcome = failure ?? settled;
      if (outcome !== undefined && "error" in outcome) throw outcome.error;
      return { kind: "finished", value: (outcome as { readonly value: Value }).value };
    },
  };
}
