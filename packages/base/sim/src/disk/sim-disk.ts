// One machine's disk: runs a numbered sequence of effects (mutations), with their latencies, faults and
// crashes. A process crash keeps the page cache; a power loss discards it.

import { DiskError, type DiskErrorKind } from "@varve/runtime";
import type { Death, Incarnation } from "../incarnation.ts";
import type { Random } from "../random.ts";
import { quiet, type Scheduler } from "../scheduler.ts";
import type { PowerCut } from "./content.ts";
import { type DeviceOperation, DiskDegradation } from "./degradation.ts";
import { type DiskFaults, healthyDisk } from "./faults.ts";
import type { FileSystem } from "./file-system.ts";
import { HeldFiles } from "./held-files.ts";
import { MetadataJournal } from "./metadata-journal.ts";
import { StoredFiles } from "./stored-files.ts";

/** When a crash hits a disk mutation: before it, halfway, or after it but before the caller is notified. */
export type Moment = "before" | "torn" | "after";

export interface SimDiskOptions {
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** The node's name in the trace. */
  readonly name?: string;
  /** Crashes the machine at the disk mutation that `dieAt` has chosen. For a power loss it must call `cutPower`. */
  readonly die?: (death: Death) => void;
  readonly faults?: DiskFaults;
  /** The file system to simulate. Default: posix. */
  readonly fileSystem?: FileSystem | undefined;
  /** The size of the simulated disk. Default: 1 TiB. */
  readonly capacityBytes?: number;
  readonly openFilesMax?: number;
}

/** One mutation of the simulated disk, such as a write or a rename, at which a test can inject a crash. */
export interface Effect<Value> {
  readonly kind: string;
  readonly path: string;
  /** A number that describes the mutation in the trace: a position, a length, or a hash of the content. */
  readonly value?: number;
  apply(): Value;
  /** Applies part of the mutation, for a crash in the middle of it. */
  tear?(random: Random): void;
}

/** What an injected I/O stall of a directory blocks: only mutations, or file reads too. */
export type StallScope = "changes" | "all";

/** An asynchronous disk mutation that was requested and is not yet applied. */
interface InFlight {
  readonly effect: Effect<unknown>;
}

const syncEffects: ReadonlySet<string> = new Set(["disk.sync", "disk.sync-folder", "store.open", "store.write"]);
const tebibyte = 1_099_511_627_776;
/** The free space needed to create a file or directory. */
export const entryBytes = 64;

/** A simulated disk. It outlives the processes that use it through port.ts. */
export class SimDisk extends StoredFiles {
  readonly random: Random;
  readonly name: string;
  /** Tracks which programs hold which files open. Undefined unless the disk simulates Windows. */
  readonly heldFiles: HeldFiles | undefined;
  /**
   * Decides which directory changes survive a power loss, on a file system that cannot fsync directories.
   * Undefined on others.
   */
  readonly metadataJournal: MetadataJournal | undefined;
  faults: DiskFaults;
  readonly degradation: DiskDegradation = new DiskDegradation();
  /** The size of the disk. It may be set below `usedBytes`; files then cannot grow until space is freed. */
  capacityBytes: number;
  openFilesMax: number;
  /** If set, processes that boot afterwards can map files. A cache lookup misses with probability `evictions`. */
  pageCache: { readonly evictions: number } | undefined;
  /** Whether the files that are opened afterwards have `writeAndSync`, which is optional in the port. */
  offersWriteAndSync = false;
  /** The number of files that the process holds open. */
  openFiles = 0;
  /** The number of disk mutations so far. They are numbered from 1. */
  effects = 0;
  /** A test hook, called just before each disk mutation. */
  onEffect: ((ordinal: number, kind: string, path: string) => void) | undefined;
  readonly #die: (death: Death) => void;
  readonly #inFlight = new Set<InFlight>();
  readonly #latencies: Random;
  readonly #faultDraws: Random;
  #sequence = 0;
  #hasStopped = false;
  #stalledUntilMs = 0;
  #stalledDirectory: { readonly path: string; readonly untilMs: number; readonly scope: StallScope } | undefined;
  #crashPoint: { readonly ordinal: number; readonly moment: Moment; readonly death: Death } | undefined;
  #failSyncOf: string | undefined;
  #nextFailure: { readonly kind: string; readonly path: string; readonly error: DiskErrorKind } | undefined;
  #lockedBy: Incarnation | undefined;

  constructor(options: SimDiskOptions) {
    super(options.scheduler, options.fileSystem ?? "posix");
    this.random = options.random.stream("cut");
    this.#latencies = options.random.stream("latency");
    this.#faultDraws = options.random.stream("faults");
    this.name = options.name ?? "";
    if (this.fileSystem.startsWith("windows"))
      this.heldFiles = new HeldFiles(options.random.stream("held"), this.scheduler);
    if (this.fileSystem === "windows-no-flush") this.metadataJournal = new MetadataJournal();
    this.faults = options.faults ?? healthyDisk;
    this.capacityBytes = options.capacityBytes ?? tebibyte;
    this.openFilesMax = options.openFilesMax ?? 65_536;
    this.#die = options.die ?? (() => {});
  }

  /** The number of the latest change to any file or directory. */
  get sequence(): number {
    return this.#sequence;
  }

  nextSequence(): number {
    return ++this.#sequence;
  }

  /** Schedules a crash at the disk mutation with this number, replacing any crash scheduled earlier. */
  dieAt(ordinal: number, moment: Moment, death: Death): void {
    this.#crashPoint = { ordinal, moment, death };
  }

  /** Makes the next fsync fail, once. With `path`, only an fsync of that path counts. */
  failNextSync(path = ""): void {
    this.#failSyncOf = path;
  }

  /**
   * Models an aborted file system journal: read-only until the next power cycle. See "Can
   * applications recover from fsync failures?", USENIX ATC 2020 (ext4 becomes read-only, XFS shuts
   * down, btrfs aborts).
   */
  stop(): void {
    this.count("disk.fault.stopped");
    this.#hasStopped = true;
  }

  /** Whether mutations fail until the next power cycle. */
  get hasStopped(): boolean {
    return this.#hasStopped;
  }

  /** Makes the next mutation of this kind on `path` fail without being applied. */
  failNext(kind: string, path: string, error: DiskErrorKind): void {
    this.#nextFailure = { kind, path, error };
  }

  /** Blocks all asynchronous I/O for `durationMs`. */
  stall(durationMs: number): void {
    this.count("disk.fault.stall-all");
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.scheduler.nowMs + durationMs);
  }

  /** Blocks I/O at or under `path` for `durationMs`, replacing any earlier directory stall. */
  stallDirectory(path: string, durationMs: number, scope: StallScope = "changes"): void {
    this.count("disk.fault.stall-folder");
    this.#stalledDirectory = { path, untilMs: this.scheduler.nowMs + durationMs, scope };
  }

  /**
   * Handles a process crash: releases the disk's lock, and applies, tears or drops each mutation in flight. The
   * page cache survives.
   */
  processDied(): void {
    this.#lockedBy = undefined;
    for (const { effect } of this.#inFlight) {
      const outcome = this.random.below(3);
      if (outcome === 0) continue;
      try {
        if (outcome === 1) this.#apply(effect);
        else effect.tear?.(this.random);
        this.count("disk.fault.done-after-death");
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
      }
    }
    this.#inFlight.clear();
    this.openFiles = 0;
    this.heldFiles?.processDied();
  }

  /** Simulates a power loss: only synced data is sure to survive. The process must be dead. */
  cutPower(cut: PowerCut = "draw"): void {
    this.count("disk.fault.power-cut");
    this.#hasStopped = false;
    if (this.metadataJournal?.cutPower(cut, this.random)) this.count("disk.fault.entry-dropped");
    this.root.cutPower(cut, this.random, (fault) => this.count(fault));
    this.usedBytes = this.root.bytes();
  }

  /** Swaps in an empty disk. The process must be dead. */
  replace(): void {
    this.count("disk.fault.replaced");
    for (const name of this.root.names()) this.root.set(this.nextSequence(), name, undefined);
    this.root.sync(this.#sequence);
    this.#hasStopped = false;
    this.usedBytes = 0;
  }

  /**
   * Checks that `bytes` more fit on the disk.
   * @throws {DiskError} no-space.
   */
  requireSpace(path: string, bytes: number): void {
    if (bytes > this.capacityBytes - this.usedBytes) {
      this.count("disk.fault.full");
      throw new DiskError(
        "no-space",
        path,
        `no space for ${bytes} more bytes, ${this.usedBytes} of ${this.capacityBytes} are used`,
      );
    }
  }

  /**
   * Locks the disk for one process.
   * @throws {DiskError} locked, if a process holds the lock.
   */
  lock(incarnation: Incarnation): void {
    if (this.#lockedBy?.alive) throw new DiskError("locked", "", "another process holds this data directory");
    this.#lockedBy = incarnation;
  }

  unlock(incarnation: Incarnation): void {
    if (this.#lockedBy === incarnation) this.#lockedBy = undefined;
  }

  /** Applies a disk mutation now, unless a crash is scheduled at it. */
  perform<Value>(effect: Effect<Value>): Value | undefined {
    const ordinal = ++this.effects;
    this.onEffect?.(ordinal, effect.kind, effect.path);
    this.scheduler.trace.event(this.scheduler.nowMs, effect.kind, this.name, effect.path, effect.value);
    const crashPoint = this.#crashPoint;
    if (crashPoint?.ordinal !== ordinal) return this.#apply(effect);
    this.#crashPoint = undefined;
    try {
      if (crashPoint.moment === "after") this.#apply(effect);
      if (crashPoint.moment === "torn") effect.tear?.(this.random);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    this.count(`disk.death.${crashPoint.death}`);
    this.#die(crashPoint.death);
    return undefined;
  }

  /** Applies a disk mutation after a random latency. Settles only if the process is still alive. */
  schedule<Value>(incarnation: Incarnation, meanMs: number, effect: Effect<Value>): Promise<Value> {
    const inFlight: InFlight = { effect };
    this.#inFlight.add(inFlight);
    const act = () => {
      this.#inFlight.delete(inFlight);
      return this.perform(effect) as Value;
    };
    const operation = syncEffects.has(effect.kind) ? "sync" : undefined;
    return this.#afterLatency(incarnation, operation, meanMs, act, () => this.#stalledUntilOf(effect.path, "changes"));
  }

  /**
   * Runs a read-only operation after a random latency. It is not counted as a mutation, and a crash drops it.
   * @param path the file to read from the device; empty if the kernel has the result cached.
   */
  query<Value>(incarnation: Incarnation, meanMs: number, path: string, query: () => Value): Promise<Value> {
    const operation = path === "" ? undefined : "read";
    return this.#afterLatency(incarnation, operation, meanMs, query, () => this.#stalledUntilOf(path, "all"));
  }

  /** Decides whether this fsync fails. */
  syncFails(path: string): boolean {
    const isForced = this.#failSyncOf !== undefined && (this.#failSyncOf === "" || this.#failSyncOf === path);
    if (isForced) this.#failSyncOf = undefined;
    if (!isForced && !this.#faultDraws.chance(this.faults.syncFails)) return false;
    this.count("disk.fault.sync-failed");
    return true;
  }

  /** Decides whether this read fails. */
  readFails(): boolean {
    if (!this.#faultDraws.chance(this.faults.readFails)) return false;
    this.count("disk.fault.read-failed");
    return true;
  }

  /** Decides whether a range has left the page cache. */
  evicts(): boolean {
    return this.#drawFault(this.pageCache?.evictions ?? 0, "disk.fault.evicted");
  }

  /** Decides whether this fsync fails with ENOSPC. */
  syncRunsOutOfSpace(): boolean {
    return this.#drawFault(this.faults.syncWantsRoom, "disk.fault.sync-wants-room");
  }

  /** Decides whether to inject ENOSPC or EMFILE. */
  injectsError(kind: "no-space" | "too-many-files"): boolean {
    return this.#drawFault(
      kind === "no-space" ? this.faults.noSpace : this.faults.tooManyFiles,
      `disk.fault.refused-${kind}`,
    );
  }

  /**
   * Injects ENOSPC or EMFILE at random, with the configured probability.
   * @throws {DiskError}
   */
  maybeFail(kind: "no-space" | "too-many-files", path: string): void {
    if (this.injectsError(kind)) throw new DiskError(kind, path, "injected fault");
  }

  #apply<Value>(effect: Effect<Value>): Value {
    if (this.#hasStopped) throw new DiskError("io", effect.path, "the file system has stopped");
    const refused = this.#nextFailure;
    if (refused?.kind === effect.kind && refused.path === effect.path) {
      this.#nextFailure = undefined;
      this.count("disk.fault.refused");
      throw new DiskError(refused.error, effect.path, `${effect.kind} is refused`);
    }
    return effect.apply();
  }

  #drawFault(probability: number, fault: string): boolean {
    // A disabled fault consumes no randomness, so it does not change a seed's run.
    if (probability === 0 || !this.#faultDraws.chance(probability)) return false;
    this.count(fault);
    return true;
  }

  #afterLatency<Value>(
    incarnation: Incarnation,
    operation: DeviceOperation | undefined,
    meanMs: number,
    act: () => Value,
    stalledUntilMs: () => number,
  ): Promise<Value> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        const delayMs = operation === "sync" ? this.degradation.syncDelayMs : 0;
        this.scheduler.after(delayMs + this.#latencyMs(meanMs), attempt);
      };
      const attempt = (): unknown => {
        if (!incarnation.alive) return quiet;
        if (operation !== undefined && this.degradation.holds(operation, start)) return quiet;
        const stuckMs = stalledUntilMs() - this.scheduler.nowMs;
        if (stuckMs > 0) {
          this.scheduler.after(stuckMs + this.#latencyMs(meanMs), attempt);
          return quiet;
        }
        let outcome: { readonly value: Value } | { readonly error: unknown };
        try {
          outcome = { value: act() };
        } catch (error) {
          outcome = { error };
        }
        return incarnation.deliver(() => ("error" in outcome ? reject(outcome.error) : resolve(outcome.value)));
      };
      start();
    });
  }

  /**
   * Returns the time until which an injected stall blocks an operation on `path`.
   * @param heldBy the narrowest stall scope that blocks this operation.
   */
  #stalledUntilOf(path: string, heldBy: StallScope): number {
    const directory = this.#stalledDirectory;
    const isHeld = directory !== undefined && (heldBy === "changes" || directory.scope === "all");
    const isInside = isHeld && (path === directory.path || path.startsWith(`${directory.path}/`));
    return isInside ? Math.max(this.#stalledUntilMs, directory.untilMs) : this.#stalledUntilMs;
  }

  #latencyMs(meanMs: number): number {
    if (this.#faultDraws.chance(this.faults.stalls)) {
      this.count("disk.fault.stall");
      return this.#latencies.exponential(this.faults.stallMs);
    }
    return meanMs / 4 + this.#latencies.exponential(meanMs * 0.75);
  }
}
