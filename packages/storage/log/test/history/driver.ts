// Applies each step to both the store and the model, and compares them.

import type { Offset } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { isNewer } from "../../src/journal/journal-partition.ts";
import { segmentPath } from "../../src/layout/names.ts";
import type { PartitionLog } from "../../src/log.ts";
import type { LogStore } from "../../src/log-store.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { Looks } from "./background-reads.ts";
import { clientBatch, stampedBatch } from "./batches.ts";
import { Changes } from "./changes.ts";
import { type DriverState, idOf } from "./driver-state.ts";
import { mapAll } from "./mapped-reads.ts";
import { type ModelProducer, type PartitionModel, type Pending, Violation } from "./model.ts";
import type { FaultPeriod, Step } from "./steps.ts";
import { SyncedFiles } from "./synced-files.ts";
import { beginRejections, endRejections, isRejecting } from "./transient-faults.ts";

/** Capacity checks before an append counts as hung. */
const roomAsksMax = 200;
/**
 * After this many capacity checks, the next follows in the turn in which its wait ends, as a broker's does. A later
 * one can always fail while descriptors are short, since a reopened file is kept for only that turn.
 */
const lateAsksMax = 100;
/** How long `settle` waits for everything to be durable, in virtual time. */
const settleMsMax = 60_000;
const bytesPerStepMax = 20_000;
/** Larger than any commit of a history. */
const fillAppendsMax = 400;

/** Old segments go while the log grows. */
function goesBesideAppends({ kind }: Pending): boolean {
  return kind === "raise" || kind === "retain";
}

export class Driver {
  readonly #state: DriverState;
  readonly #machine: DiskOnly;
  readonly #ports: MachinePorts;
  readonly store: LogStore;
  readonly #changes: Changes;
  readonly #looks: Looks;
  readonly #syncedFiles: SyncedFiles;
  #period: FaultPeriod | undefined;

  constructor(state: DriverState, machine: DiskOnly, ports: MachinePorts, store: LogStore) {
    this.#state = state;
    this.#machine = machine;
    this.#ports = ports;
    this.store = store;
    const isOver = () => !machine.machine.alive || state.hasFailed;
    this.#looks = new Looks(isOver);
    this.#syncedFiles = new SyncedFiles(machine.disk);
    this.#changes = new Changes({
      clock: ports.clock,
      isOver,
      mayBeRejected: () => this.#isFull,
      endIncarnation: () => {
        state.hasFailed = true;
        state.wasRejected = true;
      },
      nextRejection: () => state.rejectedChanges++,
    });
    for (const [number, model] of state.models.entries()) this.#listen(model, store.get(idOf(number)));
  }

  /** Continues the history until its end or its next restart. */
  async run(steps: readonly Step[]): Promise<"done" | "restart"> {
    while (this.#state.cursor < steps.length) {
      const step = steps[this.#state.cursor++]!;
      if (step.kind === "restart") return "restart";
      await this.#step(step);
      this.#check();
    }
    return "done";
  }

  /** Waits until nothing is under way and everything is durable that can be. */
  async settle(): Promise<void> {
    this.#makeRoom();
    this.#calm();
    while (this.#changes.areRunning && !this.#state.hasFailed) await this.#orFail(this.#changes.ended());
    for (let waitedMs = 0; !this.#isDurable(); waitedMs += 5) {
      if (waitedMs > settleMsMax) throw new Violation("appends do not become durable");
      await sleep(this.#ports.clock, 5);
    }
    if (!this.#state.hasFailed) await this.#lookAtAll();
    this.#check();
  }

  /** With the faults over, each failed change must be fully applied or not at all. */
  async #lookAtAll(): Promise<void> {
    for (const [number, model] of this.#state.models.entries()) {
      const log = this.store.get(idOf(number));
      if (model.pending !== undefined) await model.settled(log);
      else if (log !== undefined) await model.same(log);
      if (log !== undefined) model.reported(log.durableEnd);
    }
  }

  #isDurable(): boolean {
    return (
      this.#state.hasFailed ||
      (!this.#isFull &&
        this.#logs().every(
          ([, log]) => log.durableEnd === log.logEnd || (log as JournaledLog).partition.isJournaled === false,
        ))
    );
  }

  #logs(): (readonly [PartitionModel, PartitionLog])[] {
    return this.#state.models.flatMap((model, number) => {
      const log = this.store.get(idOf(number));
      return log === undefined ? [] : [[model, log] as const];
    });
  }

  #listen(model: PartitionModel, log: PartitionLog | undefined): void {
    log?.onDurable(() => {
      // While a reset is under way, both sides of it may be reported.
      if (this.#machine.machine.alive && log.offline === undefined && model.pending?.kind !== "reset")
        model.reported(log.durableEnd);
    });
  }

  /** Checks saved ≤ synced ≤ durable ≤ log end, and the log's bounds against the model. */
  #check(): void {
    this.#changes.check();
    this.#looks.check();
    for (const [model, log] of this.#logs()) {
      if (model.pending !== undefined || log.offline !== undefined) continue;
      const { partition } = log as JournaledLog;
      const { saved: marked, synced, isJournaled, isTruncating } = partition;
      if (log.logEnd !== model.end)
        throw new Violation(`${model.name}: ends at ${log.logEnd}, the model at ${model.end}`);
      if (isTruncating) continue;
      this.#syncedFiles.check(model.name, log as JournaledLog);
      if (!isJournaled) continue;
      // A partition that has turned direct is durable up to `synced` once that is saved.
      const isTurningDirect = partition.isDirect && partition.hasLiveFrames && isNewer(synced, partition.durable);
      const durable = isTurningDirect ? synced : partition.durable;
      const ends = [marked, synced, durable].map(({ position }) => position.offset);
      if (!(durable.coveredLsn >= synced.coveredLsn && synced.coveredLsn >= marked.coveredLsn))
        throw new Violation(
          `${model.name}: recovery points are out of order: covers ${marked.coveredLsn} ${synced.coveredLsn} ${durable.coveredLsn}`,
        );
      if (
        durable.coveredLsn === marked.coveredLsn &&
        !(ends[0]! <= ends[1]! && ends[1]! <= ends[2]! && ends[2]! <= log.logEnd)
      )
        throw new Violation(`${model.name}: recovery points are out of order: ${ends} ${log.logEnd} ${isJournaled}`);
    }
  }

  async #step(step: Step): Promise<void> {
    switch (step.kind) {
      case "wait":
        return sleep(this.#ports.clock, step.ms);
      case "settle":
        return this.settle();
      case "stall":
        return this.#machine.disk.stall(step.ms);
      case "full":
        this.#machine.disk.capacityBytes = this.#machine.disk.usedBytes + step.freeBytes;
        return;
      case "room":
        return this.#makeRoom();
      case "refuse":
        return this.#reject(step.period);
      case "fill":
        return this.#fill(step.valueBytes);
      case "sync-fails":
        return this.#failSync(step.partition, step.file);
      case "create":
        return this.#create(step.partition, step.durability);
      case "restart":
        return;
      default:
        return this.#onLog(step);
    }
  }

  /** Whether appends may be rejected for lack of space, which clears only after a delay. */
  get #isFull(): boolean {
    return (
      this.#machine.disk.capacityBytes < 1e12 ||
      isRejecting(this.#machine) ||
      this.store.writeRejection !== undefined ||
      this.#logs().some(([, log]) => (log as JournaledLog).isBlocked)
    );
  }

  #reject(period: FaultPeriod): void {
    this.#period = period;
    beginRejections(this.#machine, period);
    this.#ports.clock.setTimer(period.ms, () => {
      if (this.#period === period) this.#calm();
    });
  }

  #calm(): void {
    this.#period = undefined;
    endRejections(this.#machine);
  }

  #makeRoom(): void {
    this.#machine.disk.capacityBytes = this.#state.capacityBytes ?? 1e12;
  }

  #failSync(number: number, file: "segment" | "0000.journal" | "0001.journal"): void {
    const log = this.store.get(idOf(number));
    if (file !== "segment") this.#machine.disk.failNextSync(`journal/${file}`);
    else if (log !== undefined)
      this.#machine.disk.failNextSync(
        segmentPath((log as JournaledLog).segments.directory, (log as JournaledLog).segments.activeBase, "log"),
      );
  }

  #create(number: number, durability: "fsync" | "replicated"): void {
    const model = this.#state.models[number]!;
    if (model.exists || model.pending !== undefined) return;
    const config = this.#state.config(durability);
    this.#state.configs[number] = config;
    this.#changes.begin(model, { kind: "create" }, async () => {
      const log = await this.store.create(idOf(number), `topic-${number}`, config);
      return () => {
        model.created();
        this.#listen(model, log);
      };
    });
  }

  async #onLog(
    step: Exclude<
      Step,
      { kind: "wait" | "settle" | "stall" | "full" | "room" | "refuse" | "fill" | "sync-fails" | "create" | "restart" }
    >,
  ): Promise<void> {
    const model = this.#state.models[step.partition]!;
    const log = this.store.get(idOf(step.partition));
    if (log === undefined || !model.exists) return;
    if (step.kind === "look") return this.#looks.begin(model, log, step.part);
    const isAppend = step.kind === "append" || step.kind === "retry" || step.kind === "follow";
    if (model.pending !== undefined && !(isAppend && goesBesideAppends(model.pending))) return;
    if (this.#ports.disk.canMap && (step.kind === "truncate" || step.kind === "reset")) await this.#orFail(mapAll(log));
    switch (step.kind) {
      case "append":
        return this.#append(model, log, step);
      case "retry":
        return this.#retry(model, log, step.back);
      case "follow":
        return this.#follow(model, log, step);
      case "epoch":
        model.epoch++;
        return;
      case "truncate": {
        const end = Math.max(model.start, model.end - step.back);
        return this.#changes.begin(model, { kind: "truncate", end }, async () => {
          await log.truncateTo(end as Offset, model.epoch);
          return () => model.truncated(end);
        });
      }
      case "reset": {
        const start = Math.max(0, model.end + step.ahead);
        return this.#changes.begin(model, { kind: "reset", start }, async () => {
          await log.resetTo(start as Offset);
          return () => model.reset(start);
        });
      }
      case "raise": {
        const start = model.start + Math.floor((model.end - model.start) / step.part);
        return this.#changes.begin(model, { kind: "raise", start }, async () => {
          await log.raiseLogStart(start as Offset);
          return () => model.raised(start);
        });
      }
      case "retain":
        model.highWatermark = model.durable;
        log.noteHighWatermark(model.durable as Offset);
        return this.#changes.begin(model, { kind: "retain" }, async () => {
          await (log as JournaledLog).retain(this.#ports.clock.wallMs());
          return () => {
            if (log.logStart > Math.max(model.start, model.highWatermark))
              throw new Violation(`${model.name}: retention went above the high watermark: ${log.logStart}`);
            model.raised(log.logStart);
          };
        });
      case "durability": {
        const config = this.#state.config(step.to);
        this.#state.configs[step.partition] = config;
        return this.#changes.begin(model, { kind: "configure" }, async () => {
          await log.configure(config);
          return () => {};
        });
      }
      case "drop":
        return this.#changes.begin(model, { kind: "drop" }, async () => {
          await this.store.drop(log.id);
          return () => model.dropped();
        });
    }
  }

  async #append(
    model: PartitionModel,
    log: PartitionLog,
    { records, valueBytes, idempotent }: Extract<Step, { kind: "append" }>,
  ): Promise<void> {
    const producer = idempotent ? this.#producerOf(model) : undefined;
    const shape = {
      records,
      valueBytes: Math.min(valueBytes, bytesPerStepMax),
      timestampMs: this.#ports.clock.wallMs(),
      mark: ++this.#state.marks,
    };
    const client = clientBatch(
      producer === undefined
        ? shape
        : { ...shape, producer: { id: producer.id, epoch: 0, baseSequence: producer.nextSequence } },
    );
    do if (!(await this.#awaitCapacity(model, log, client.length))) return;
    while (log.checkCapacity(client.length) !== true);
    const batch = client.slice();
    const result = log.appendAsLeader(batch, model.epoch, shape.timestampMs);
    if (result.kind === "refused") return this.#rejected(log, result.failure.message);
    if (result.kind === "duplicate")
      throw new Violation(`${model.name}: a new batch is taken for a duplicate of ${result.baseOffset}`);
    if (result.baseOffset !== model.end || result.lastOffset !== model.end + records - 1)
      throw new Violation(`${model.name}: appended at ${result.baseOffset}, not ${model.end}`);
    if (producer !== undefined) model.sent(producer.id, producer.nextSequence, records, client, model.end);
    model.appended(batch);
  }

  /** Appends to all partitions in turn, until the journal is full or an append is rejected. */
  #fill(valueBytes: number): void {
    for (let number = 0; number < fillAppendsMax; number++) {
      const logs = this.#logs().filter(([model]) => model.pending === undefined || goesBesideAppends(model.pending));
      const [model, log] = logs[number % logs.length] ?? [];
      if (model === undefined || log === undefined) return;
      const timestampMs = this.#ports.clock.wallMs();
      const batch = clientBatch({ records: 1, valueBytes, timestampMs, mark: ++this.#state.marks });
      if (log.checkCapacity(batch.length) !== true) return;
      const result = log.appendAsLeader(batch, model.epoch, timestampMs);
      if (result.kind === "refused") return this.#rejected(log, result.failure.message);
      model.appended(batch);
    }
  }

  #retry(model: PartitionModel, log: PartitionLog, back: number): void {
    const { sent } = [...model.producers.values()].at(-1) ?? { sent: [] };
    const again = sent.at(-1 - back);
    if (again === undefined || log.checkCapacity(again.client.length) !== true) return;
    const result = log.appendAsLeader(again.client.slice(), model.epoch, this.#ports.clock.wallMs());
    if (result.kind === "refused" && this.#mayReject(log)) return;
    if (result.kind !== "duplicate" || result.baseOffset !== again.base || result.lastOffset !== again.next - 1) {
      throw new Violation(
        `${model.name}: a batch of [${again.base}, ${again.next}) that was retried returned ${JSON.stringify(result)}`,
      );
    }
  }

  async #follow(
    model: PartitionModel,
    log: PartitionLog,
    { batches, valueBytes }: Extract<Step, { kind: "follow" }>,
  ): Promise<void> {
    const parts: Uint8Array[] = [];
    let base = model.end;
    for (let number = 0; number < batches; number++) {
      const shape = { records: 2, valueBytes, timestampMs: this.#ports.clock.wallMs(), mark: ++this.#state.marks };
      parts.push(stampedBatch(shape, base, model.epoch));
      base += 2;
    }
    const bytes = Uint8Array.from(parts.flatMap((part) => [...part]));
    do if (!(await this.#awaitCapacity(model, log, bytes.length))) return;
    while (log.checkCapacity(bytes.length) !== true);
    const isWritten = this.store.writeRejection === undefined && !(log as JournaledLog).isBlocked;
    try {
      log.appendAsFollower(bytes.slice());
    } catch (error) {
      // An append rejected before writing does not replace an earlier partial write.
      if (isWritten) model.leftBehind(bytes);
      return this.#rejected(log, String(error));
    }
    model.appended(bytes);
  }

  /**
   * Waits for capacity.
   * @returns false if the log has gone meanwhile.
   */
  async #awaitCapacity(model: PartitionModel, log: PartitionLog, bytes: number): Promise<boolean> {
    for (let asked = 0; asked < roomAsksMax; asked++) {
      const awaitCapacity = log.checkCapacity(bytes);
      if (awaitCapacity === true) return true;
      // A full disk can block a roll, and a failed one blocks everything.
      if (this.#machine.disk.capacityBytes < 1e12) this.#makeRoom();
      if (this.#state.hasFailed) return false;
      await this.#orFail(awaitCapacity, asked >= lateAsksMax);
      if ((model.pending !== undefined && !goesBesideAppends(model.pending)) || !model.exists) return false;
    }
    throw new Violation(`${model.name}: no capacity after ${roomAsksMax} waits`);
  }

  #producerOf(model: PartitionModel): ModelProducer {
    const known = [...model.producers.values()].at(-1);
    if (known !== undefined && this.#state.marks % 4 !== 0) return known;
    return { id: ++this.#state.producers, nextSequence: 0, sent: [] };
  }

  #rejected(log: PartitionLog, message: string): void {
    if (!this.#mayReject(log)) throw new Violation(`an append was rejected without cause: ${message}`);
  }

  /** The disk is or was full, or has failed. */
  #mayReject(log: PartitionLog): boolean {
    return this.#state.hasFailed || log.offline !== undefined || this.#isFull || !this.#machine.machine.alive;
  }

  /** Waits, unless something fails meanwhile. */
  async #orFail(wait: Promise<unknown>, isPrompt = false): Promise<void> {
    let isOver = false;
    const ended = wait.then(
      () => (isOver = true),
      () => (isOver = true),
    );
    while (!isOver) {
      if (this.#state.hasFailed) return;
      this.#check();
      const tick = sleep(this.#ports.clock, 1);
      await (isPrompt ? Promise.race([ended, tick]) : tick);
    }
    await wait;
  }
}
