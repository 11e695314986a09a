// Runs a history through a crash plan, checking the recovered logs against the model after each
// restart.

import { setImmediate } from "node:timers";
import { DiskError, sleep } from "@varve/runtime";
import {
  batchedTurn,
  type Death,
  type DiskOnly,
  diskOnly,
  type FileSystem,
  heldTooLongCounter,
  type MachinePorts,
  type Moment,
  Random,
  type SimMetrics,
} from "@varve/sim";
import { isTransient } from "../../src/io/disk-errors.ts";
import type { JournalTuning } from "../../src/journal-tuning.ts";
import type { LogStore, LogStoreOptions } from "../../src/log-store.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { openLogStore } from "../../src/store/open-store.ts";
import { fileSystem } from "../file-system.ts";
import { drawLooks } from "./background-reads.ts";
import { scriptCompression } from "./batches.ts";
import { Driver } from "./driver.ts";
import { DriverState, idOf } from "./driver-state.ts";
import { Violation } from "./model.ts";
import { drawHistory, printHistory, type Step } from "./steps.ts";
import { checkRecoveredLength } from "./synced-files.ts";
import {
  beginRejections,
  drawRejections,
  endRejections,
  isRejecting,
  type Rejections,
  rejectionsOf,
} from "./transient-faults.ts";

/** A planned crash at a disk operation. */
export interface PlannedDeath {
  /** Counted from process start, among the operations that match `of` if it is set. */
  readonly effect: number;
  readonly of?: string;
  readonly moment: Moment;
  readonly death: Death;
  /** Makes it a power loss, and sets the fate of unsynced changes. */
  readonly thenPower?: "drop" | "keep" | "draw";
}

export interface Crashing {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly partitions: number;
  readonly segmentBytes?: number;
  readonly store?: Partial<LogStoreOptions>;
  readonly tuning?: Partial<JournalTuning>;
  /** One per incarnation, until they are used up. */
  readonly deaths: readonly (PlannedDeath | undefined)[];
  readonly rejections?: Rejections;
  /** Format 2 leaves a new log's directory to its first sync. */
  readonly raisesFormat?: boolean;
  /** Maps a log before each truncation and reset. Batches in the tail cache are not mapped. */
  readonly mapsFiles?: boolean;
  readonly fileSystem?: FileSystem;
}

export interface Crashed {
  /** Disk operations per incarnation; the last ones do not crash. */
  readonly effects: readonly number[];
  /** Disk operations before the first step. */
  readonly creationEffects: number;
  readonly incarnations: number;
  /** Of everything that happened. */
  readonly traceHash: string;
  /** Counts of disk faults and journal events. */
  readonly counts: ReadonlyMap<string, number>;
  /** What each log held at the end. */
  readonly ends: string;
  /** What each incarnation recovered; undefined if it crashed first. */
  readonly found: readonly (string | undefined)[];
}

const incarnationsMax = 60;
/** What the page cache showed after a sync that failed must be on the disk once recovery has relied on it. */
const afterFailure: PlannedDeath = { effect: 40, moment: "after", death: "process", thenPower: "drop" };
const journalCounters = [
  "varve_journal_rounds_total",
  "varve_journal_direct_rounds_total",
  "varve_journal_waits_total",
] as const;
/** An incarnation that takes longer counts as hung. */
const eventsMax = 30_000;
const signal = new AbortController().signal;
export const turn = batchedTurn(setImmediate);

const storeDefaults = {
  clusterId: "history",
  nodeId: 1,
  journalFiles: 4,
  journalFileBytes: 16_384,
  journalWaitingBytesMax: 8_192,
  tailBytesMax: 16_384,
  openFilesMax: 4,
  diskFreeBytesMin: 4_096,
  retentionCheckMs: 86_400_000,
  producerExpiryMs: 86_400_000,
  scrubBytesPerSecond: 0,
} as const;

const tuningDefaults = {
  firstFileBytesMax: 8_192,
  directBytesPerPartitionMin: 1_000,
  unsyncedMsMax: 30,
  unsyncedBytesMax: 4_000,
  usedFilesTarget: 2,
  markDelayMsMax: 10,
};

/** @throws {Violation} if a guarantee is broken, or any unexpected error from the log. */
export async function crash(plan: Crashing): Promise<Crashed> {
  // Only Linux maps files.
  const usual = plan.mapsFiles === true ? "posix" : fileSystem;
  const machine = diskOnly({ seed: plan.seed, turn, eventsMax, fileSystem: plan.fileSystem ?? usual });
  if (plan.mapsFiles === true) machine.disk.pageCache = { evictions: 0 };
  machine.disk.offersWriteAndSync = plan.seed % 2 === 1;
  const state = new DriverState(plan.partitions, plan.segmentBytes ?? 2_000);
  const effects: number[] = [];
  const counts = new Map<string, number>();
  const found: (string | undefined)[] = [];
  let isDone = false;
  let hasFailed = false;
  let deaths = 0;
  for (let incarnation = 0; !isDone; incarnation++) {
    if (incarnation === incarnationsMax) throw new Violation(`not through after ${incarnationsMax} incarnations`);
    const before = machine.disk.effects;
    const planned = plan.deaths[deaths] ?? (hasFailed ? afterFailure : undefined);
    hasFailed = false;
    let left = planned?.effect ?? Number.POSITIVE_INFINITY;
    machine.disk.onEffect = (ordinal, kind, path) => {
      if (planned !== undefined && `${kind} ${path}`.startsWith(planned.of ?? "") && --left === 0)
        machine.disk.dieAt(ordinal, planned.moment, planned.death);
    };
    let metrics: SimMetrics | undefined;
    state.found = undefined;
    const outcome = await machine.run((ports) => {
      metrics = ports.metrics;
      return live(plan, machine, state, ports, incarnation);
    });
    if (machine.trace.counts.has(heldTooLongCounter)) throw new Violation("an open file was renamed or removed");
    found.push(state.found);
    for (const name of journalCounters) counts.set(name, (counts.get(name) ?? 0) + (metrics?.value(name) ?? 0));
    effects.push(machine.disk.effects - before);
    // If a transient error ends an incarnation, its planned crash carries over to the next.
    if (outcome.kind === "died" || !state.wasRejected) deaths++;
    if (outcome.kind === "died" && planned?.thenPower !== undefined) machine.machine.kill("power", planned.thenPower);
    if (outcome.kind === "finished") {
      isDone = outcome.value === "done";
      // After a fatal disk error the process exits, sometimes with power loss.
      hasFailed = outcome.value === "failed";
      if (hasFailed) machine.machine.kill(state.marks % 4 === 0 ? "power" : "process");
    }
  }
  return {
    effects,
    creationEffects: state.creationEffects ?? 0,
    incarnations: effects.length,
    traceHash: machine.trace.hash,
    counts: new Map([...machine.trace.counts, ...counts]),
    ends: summary(state),
    found,
  };
}

async function live(
  plan: Crashing,
  machine: DiskOnly,
  state: DriverState,
  ports: MachinePorts,
  incarnation: number,
): Promise<"done" | "restart" | "failed"> {
  state.hasFailed = false;
  state.wasRejected = false;
  machine.disk.capacityBytes = 1e12;
  endRejections(machine);
  const period = plan.rejections?.openings[incarnation];
  if (period !== undefined) beginRejections(machine, period);
  let fail = () => {};
  const failed = new Promise<"failed">((resolve) => {
    fail = () => resolve("failed");
  });
  const options: LogStoreOptions = {
    ...storeDefaults,
    ...plan.store,
    tuning: { ...tuningDefaults, ...plan.tuning },
    configOf: ({ partition }) => state.configs[partition]!,
    onDiskFailure: () => {
      state.hasFailed = true;
      fail();
    },
  };
  const store = await unlessDiskFails(
    openLogStore({ ...ports, compression: scriptCompression }, options, signal),
    machine,
  );
  endRejections(machine);
  if (store === "refused") state.wasRejected = true;
  if (store === "refused") return "restart";
  if (store === "failed") return "failed";
  for (const log of store.logs()) checkRecoveredLength(machine.disk, log as JournaledLog);
  const living = verify(state, store)
    .then(() => (plan.raisesFormat === true ? store.raiseFormat() : undefined))
    .then(() => goOn(plan, options, machine, state, ports, store));
  return Promise.race([failed, living.catch((error: unknown) => unlessFailed(state, error))]);
}

/** A failed disk can surface as any error. */
function unlessFailed(state: DriverState, error: unknown): "failed" {
  if (state.hasFailed || (error instanceof DiskError && error.kind === "io")) return "failed";
  throw error;
}

/** A disk error during startup also ends the incarnation. */
async function unlessDiskFails(
  opening: Promise<LogStore>,
  machine: DiskOnly,
): Promise<LogStore | "refused" | "failed"> {
  try {
    return await opening;
  } catch (error) {
    if (error instanceof DiskError && error.kind === "io") return "failed";
    if (isRejecting(machine) && isTransient(error)) return "refused";
    throw error;
  }
}

async function verify(state: DriverState, store: LogStore): Promise<void> {
  for (const [number, model] of state.models.entries()) await model.found(store.get(idOf(number)));
  state.found = summary(state);
}

function summary(state: DriverState): string {
  return state.models
    .map(({ name, start, end, exists }) => (exists ? `${name} [${start}, ${end})` : `${name} none`))
    .join("; ");
}

async function goOn(
  plan: Crashing,
  options: LogStoreOptions,
  machine: DiskOnly,
  state: DriverState,
  ports: MachinePorts,
  store: LogStore,
): Promise<"done" | "restart" | "failed"> {
  state.creationEffects ??= machine.disk.effects;
  const driver = new Driver(state, machine, ports, store);
  const how = await driver.run(plan.steps);
  await driver.settle();
  if (state.hasFailed) return "failed";
  const rejected = rejectionsOf(machine);
  if (plan.rejections?.closing !== undefined) beginRejections(machine, plan.rejections.closing);
  await store.close();
  endRejections(machine);
  const mayBeUnclean = rejectionsOf(machine) > rejected;
  if (!mayBeUnclean && machine.disk.openFiles > 0)
    throw new Violation(`${machine.disk.openFiles} files are open behind a clean shutdown`);
  // A clean restart must find exactly the same logs.
  const again = await openLogStore({ ...ports, compression: scriptCompression }, options, signal);
  if (!again.startedClean && !mayBeUnclean) throw new Violation("a clean shutdown was not taken for one");
  for (const [number, model] of state.models.entries()) {
    const log = again.get(idOf(number));
    // A creation whose rollback also failed may turn out to have succeeded.
    if (mayBeUnclean && model.mayAppear) continue;
    if ((log !== undefined) !== model.exists)
      throw new Violation(`${model.name}: ${model.exists ? "gone" : "back"} after a clean restart`);
    if (log !== undefined) await model.same(log);
  }
  await sleep(ports.clock, 0);
  return how;
}

/** Generates a history and its crashes from a seed. */
export function drawCrashing(seed: number): Crashing {
  const random = new Random(seed, "history");
  const partitions = random.integer(1, 3);
  const steps = drawHistory(random, random.integer(8, 60), partitions);
  const deaths: (PlannedDeath | undefined)[] = [];
  for (let incarnation = random.integer(1, 5); incarnation > 0; incarnation--) deaths.push(drawDeath(random));
  // A separate random stream, so that the rest of the history does not depend on these.
  const strewn = new Random(seed, "refusals");
  const { steps: rejected, rejections } = drawRejections(strewn, steps);
  const all = drawLooks(new Random(seed, "looks"), rejected, partitions);
  // Transient errors mean fewer disk operations, so fewer planned crashes are reached.
  if (rejected.length > steps.length)
    for (let more = strewn.integer(1, 3); more > 0; more--) deaths.push(drawDeath(strewn));
  return {
    seed,
    steps: all,
    rejections,
    raisesFormat: new Random(seed, "format").chance(0.6),
    partitions,
    segmentBytes: random.pick([1_000, 2_000, 8_000]),
    store: {
      journalFiles: random.integer(2, 5),
      journalFileBytes: random.pick([8_192, 16_384, 32_768]),
      journalWaitingBytesMax: random.pick([4_096, 8_192, 32_768]),
      openFilesMax: random.pick([1, 4, 64]),
      writeFilesMax: new Random(seed, "write files").pick([1, 2, 64, 64, 64]),
      tailBytesMax: random.pick([0, 4_096, 1_000_000]),
    },
    tuning: {
      firstFileBytesMax: random.pick([4_096, 8_192, 32_768]),
      directBytesPerPartitionMin: random.pick([150, 500, 1_500, 1_000_000]),
      directSyncsAtOnceMax: new Random(seed, "direct syncs").pick([1, 4]),
      unsyncedMsMax: random.pick([3, 30, 5_000]),
      unsyncedBytesMax: random.pick([500, 4_000, 1_000_000]),
      usedFilesTarget: random.pick([1, 2, 4]),
      markDelayMsMax: random.pick([2, 10, 100]),
      busyAppendsMin: new Random(seed, "gathered appends").pick([0, 0, 3, 16]),
      ...new Random(seed, "pacing").pick([{}, {}, { unpacedLogsMax: 0, burstSyncs: 0, burstBytesMin: 2_000 }]),
      ...new Random(seed, "erasure").pick([{}, {}, {}, { eraseIntervalMs: 15, firstEraseDelayMs: 5 }]),
    },
    deaths,
  };
}

/** The riskiest operations to crash at, and their approximate count per incarnation. */
const momentous: readonly (readonly [string, number])[] = [
  ["disk.write-sync journal/", 12],
  ["disk.sync journal/", 12],
  ["disk.write-sync A", 15],
  ["disk.sync A", 10],
  ["disk.truncate", 3],
  ["disk.unlink A", 12],
  ["disk.remove-folder", 2],
  ["disk.rename recovery-point", 3],
  ["disk.rename A", 6],
  ["disk.sync-folder A", 8],
  ["disk.sync-folder ", 8],
];

function drawDeath(random: Random): PlannedDeath {
  const common = {
    moment: random.pick(["torn", "torn", "after", "before"] as const),
    death: random.pick(["process", "power"] as const),
    ...(random.chance(0.4) ? { thenPower: random.pick(["drop", "drop", "keep", "draw"] as const) } : {}),
  };
  // An incarnation's first operations are its recovery.
  if (random.chance(0.3)) return { effect: random.integer(1, 40), ...common };
  if (random.chance(0.3)) return { effect: random.integer(1, 250), ...common };
  // Only a power loss during a commit's fsync can leave a hole with whole frames after it.
  if (random.chance(0.25))
    return { of: "disk.sync journal/", effect: random.integer(1, 25), moment: "torn", death: "power" };
  const [of, count] = random.pick(momentous);
  return { of, effect: random.integer(1, count), ...common };
}

/** An error includes how to reproduce the run. */
export async function crashSeed(plan: Crashing): Promise<Crashed> {
  try {
    return await crash(plan);
  } catch (error) {
    const { steps, ...rest } = plan;
    throw new Error(
      `seed ${plan.seed}: ${error instanceof Error ? error.message : String(error)}\n${JSON.stringify(rest)}\n${printHistory(steps)}`,
      { cause: error },
    );
  }
}
