// The runs in one log's directory. They may overlap and leave gaps, and any of them may be dropped at any time.

import type { Offset } from "@varve/model";
import { ignoreMissingFile } from "@varve/runtime";
import { unlinkIfExists } from "../io/files.ts";
import type { PartitionLog } from "../log.ts";
import { isFaultOfFile, Run, type RunPorts, type RunRange } from "./run-file.ts";

const namePattern = /^([1-9][0-9]{0,14})\.keyindex$/;

/** What the key index reads of its log. */
export type IndexedLog = Pick<PartitionLog, "id" | "logStart" | "logEnd" | "epochAt" | "cleaning" | "read">;

/** The leader epoch of the offset before this one, or -1 at the log start. With the offset, it identifies all before. */
export function epochBefore(log: Pick<PartitionLog, "epochAt">, offset: number): number {
  return log.epochAt((offset - 1) as Offset) ?? -1;
}

export class RunSet {
  /** By first offset. After a load or a truncation, call `dropInvalid`. */
  all: readonly Run[] = [];
  readonly #ports: RunPorts;
  readonly #directory: string;
  readonly #log: IndexedLog;
  /** The files that are yet to be deleted. */
  readonly #obsolete: string[] = [];
  #lastNumber = 0;

  constructor(ports: RunPorts, directory: string, log: IndexedLog) {
    this.#ports = ports;
    this.#directory = directory;
    this.#log = log;
  }

  get end(): number {
    return this.all.reduce((end, { until }) => Math.max(end, until), 0);
  }

  get hasObsolete(): boolean {
    return this.#obsolete.length > 0;
  }

  /** Finds the runs on disk. @throws {DiskError} */
  async load(): Promise<void> {
    // A new log may have no directory yet.
    const names = (await this.#ports.disk.list(this.#directory).catch(ignoreMissingFile)) ?? [];
    const numbers = names.flatMap((name) => namePattern.exec(name)?.[1] ?? []).map(Number);
    for (const number of numbers.filter((one) => one > this.#lastNumber).sort((one, other) => one - other)) {
      try {
        this.#add(await Run.open(this.#ports, this.#pathOf(number)));
      } catch (error) {
        if (!isFaultOfFile(error)) throw error;
        this.#obsolete.push(this.#pathOf(number));
      }
      this.#lastNumber = number;
    }
  }

  /**
   * Writes a run, which replaces those within its range.
   * @param isCurrent whether the log has not been truncated since the entries were read.
   * @throws {DiskError}
   */
  async write(
    range: RunRange,
    pieces: Parameters<typeof Run.write>[3],
    isMerge: boolean,
    isCurrent: () => boolean,
  ): Promise<void> {
    const path = this.#pathOf(++this.#lastNumber);
    let run: Run | undefined;
    try {
      run = await Run.write(this.#ports, path, range, pieces, isMerge, isCurrent);
    } finally {
      if (run !== undefined && isCurrent()) this.#add(run);
      else this.#obsolete.push(path);
    }
  }

  /** Forgets the runs for which `isDropped` holds. `deleteObsolete` then deletes their files. */
  drop(isDropped: (run: Run) => boolean): void {
    const { dropped = [], kept = [] } = Object.groupBy(this.all, (run) => (isDropped(run) ? "dropped" : "kept"));
    this.all = kept;
    this.#obsolete.push(...dropped.map(({ path }) => path));
  }

  /** Drops the broken runs, and those whose records retention has deleted, or a truncation has replaced. */
  dropInvalid(): void {
    const log = this.#log;
    this.drop(
      ({ isBroken, until, epoch }) =>
        isBroken || until <= log.logStart || until > log.logEnd || epochBefore(log, until) !== epoch,
    );
  }

  /** @throws {DiskError} */
  async deleteObsolete(): Promise<void> {
    const { disk, files } = this.#ports;
    for (const path of [...this.#obsolete]) {
      await files.forget(path);
      await unlinkIfExists(disk, path);
      this.#obsolete.splice(this.#obsolete.indexOf(path), 1);
    }
  }

  /** Closes the files' read handles. */
  async close(): Promise<void> {
    const paths = [...this.all.map(({ path }) => path), ...this.#obsolete];
    this.all = [];
    for (const path of paths) await this.#ports.files.forget(path);
  }

  #add(run: Run): void {
    this.drop(({ from, until }) => from >= run.from && until <= run.until);
    this.all = [...this.all, run].sort((one, other) => one.from - other.from);
  }

  #pathOf(number: number): string {
    return `${this.#directory}/${number}.keyindex`;
  }
}
