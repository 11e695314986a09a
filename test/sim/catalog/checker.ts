// Checks the calls on one catalog table against a model of registers. Versions claim an order of the
// writes, so the checker need not search for one: it checks that order against real time and results.

import type { CatalogChange, CatalogEntry, CatalogWatchEvent, CatalogWriteResult } from "@varve/api";
import { describeViolation } from "../invariants/table.ts";

interface Write {
  readonly changes: readonly CatalogChange[];
  /** The highest version that was known for its keys when it began. */
  readonly floor: number;
  isRejected: boolean;
  version: number | undefined;
}

/** What was known of each key when a read began. */
export type Floors = ReadonlyMap<string, { readonly version: number; readonly isDeleted: boolean }>;

/** Evidence that `key` had no change between two versions. `from` is 0 if the key was absent. */
interface Link {
  readonly id: "X1" | "X2";
  readonly key: string;
  readonly from: number;
  readonly to: number;
}

export interface Mirror {
  apply(event: CatalogWatchEvent): void;
  /** The versions of the present keys; undefined during a snapshot. */
  readonly versions: ReadonlyMap<string, number> | undefined;
}

/** Each put's value is the number of its write. */
export class CatalogChecker {
  readonly #report: (violation: string) => void;
  readonly #writes: Write[] = [];
  readonly #floors = new Map<string, { readonly version: number; readonly isDeleted: boolean }>();
  readonly #links: Link[] = [];
  /** Keys that were read as absent although they were known at this version. */
  readonly #absences: { readonly key: string; readonly above: number; readonly writeCount: number }[] = [];

  constructor(report: (violation: string) => void) {
    this.#report = report;
  }

  get writtenCount(): number {
    return this.#writes.filter(({ version }) => version !== undefined).length;
  }

  /** @returns the callback for the result. Undefined is a rejection; an unknown outcome calls nothing. */
  beginWrite(build: (value: Uint8Array) => readonly CatalogChange[]): {
    readonly changes: readonly CatalogChange[];
    end(result: CatalogWriteResult | undefined): void;
  } {
    const number = this.#writes.length;
    const changes = build(Buffer.from(`${number}`));
    const floors = this.beginRead();
    const floor = Math.max(...changes.map(({ key }) => floors.get(key)?.version ?? 0));
    const write: Write = { changes, floor, isRejected: false, version: undefined };
    this.#writes.push(write);
    const end = (result: CatalogWriteResult | undefined) => {
      if (result?.kind === "written") return this.#learn(number, result.version);
      write.isRejected = true;
      if (write.version !== undefined) this.#fail("X1", `write ${number} was rejected, but has been read`);
      if (result === undefined) return;
      const expected = changes.find(({ key }) => key === result.key)?.ifVersion;
      if (expected === undefined || expected === (result.current?.version ?? 0))
        this.#fail("X1", `write ${number} had a conflict without a cause`);
      this.endRead(floors, result.key, result.current);
    };
    return { changes, end };
  }

  beginRead(): Floors {
    return new Map(this.#floors);
  }

  endRead(floors: Floors, key: string, entry: CatalogEntry | undefined): void {
    const floor = floors.get(key);
    if (entry !== undefined) this.#learn(numberOf(entry), entry.version);
    if (floor === undefined) return;
    if (entry !== undefined && entry.version < floor.version)
      this.#fail("X1", `${JSON.stringify(key)} was read at ${entry.version} after ${floor.version} was known`);
    if (entry === undefined && !floor.isDeleted)
      this.#absences.push({ key, above: floor.version, writeCount: this.#writes.length });
  }

  /** Follows the events of one watch of the whole table. */
  mirror(): Mirror {
    let entries = new Map<string, CatalogEntry>();
    let last = new Map<string, number>();
    let floors: Floors = new Map();
    let isSynced = false;
    const apply = (event: CatalogWatchEvent) => {
      if (event.kind === "reset") [entries, last, floors, isSynced] = [new Map(), new Map(), this.beginRead(), false];
      if (event.kind === "synced") {
        isSynced = true;
        for (const key of floors.keys()) this.endRead(floors, key, entries.get(key));
      }
      if (event.kind !== "updates") return;
      for (const { key, version, entry } of event.updates) {
        const from = last.get(key);
        if (from !== undefined && from >= version) this.#fail("X2", `${version} follows ${from}`);
        if (from !== undefined || isSynced) this.#links.push({ id: "X2", key, from: from ?? 0, to: version });
        last.set(key, version);
        if (entry === undefined) {
          entries.delete(key);
          this.#raiseFloor(key, version, true);
          continue;
        }
        entries.set(key, entry);
        this.#learn(numberOf(entry), version);
        const isMissing = (change: CatalogChange) =>
          change.kind === "put" &&
          !event.updates.some((other) => other.key === change.key && other.version === version);
        if (isSynced && this.#writes[numberOf(entry)]!.changes.some(isMissing))
          this.#fail("X2", `write ${numberOf(entry)} arrived in part`);
      }
    };
    return {
      apply,
      get versions() {
        return isSynced ? new Map([...entries].map(([key, { version }]) => [key, version])) : undefined;
      },
    };
  }

  /** The checks that need the outcomes of all writes. */
  audit(): void {
    for (const { key, above, writeCount } of this.#absences) {
      if (!this.#mayBeDeleted(key, above, Number.POSITIVE_INFINITY, writeCount))
        this.#fail("X1", `${JSON.stringify(key)} was read as absent after ${above} was known`);
    }
    for (const { id, key, from, to } of this.#links) {
      const between = this.#writes.filter(({ version = 0 }) => from < version && version < to);
      // A watch has no update for the deletion of an absent key.
      const kinds = id === "X1" && from > 0 ? ["put", "delete"] : ["put"];
      const versions = between.filter((write) => changes(write, key, kinds)).map(({ version }) => version!);
      const missed = Math.max(0, ...versions);
      if (missed > 0 && (from > 0 || !this.#mayBeDeleted(key, missed, to, this.#writes.length)))
        this.#fail(id, `${JSON.stringify(key)} went from ${from} to ${to}, but was changed at ${missed}`);
    }
  }

  #mayBeDeleted(key: string, above: number, below: number, writeCount: number): boolean {
    return this.#writes.slice(0, writeCount).some((write) => {
      const { isRejected, version } = write;
      if (isRejected || !changes(write, key, ["delete"])) return false;
      return version === undefined || (above < version && version < below);
    });
  }

  #learn(number: number, version: number): void {
    const write = this.#writes[number]!;
    if (write.version === version) return;
    if (write.isRejected) this.#fail("X1", `write ${number} was rejected, but has been read`);
    if (write.version !== undefined) this.#fail("X1", `write ${number} was applied twice`);
    if (version <= write.floor) this.#fail("X1", `write ${number} got ${version} after ${write.floor} was known`);
    write.version = version;
    for (const { kind, key, ifVersion } of write.changes) {
      if (ifVersion !== undefined) this.#links.push({ id: "X1", key, from: ifVersion, to: version });
      if (kind !== "check") this.#raiseFloor(key, version, kind === "delete");
      const isRival = (other: Write) => other !== write && other.version === version && changes(other, key);
      if (this.#writes.some(isRival)) this.#fail("X1", `two writes have the version ${version}`);
    }
  }

  #raiseFloor(key: string, version: number, isDeleted: boolean): void {
    if (version > (this.#floors.get(key)?.version ?? 0)) this.#floors.set(key, { version, isDeleted });
  }

  #fail(id: Link["id"], what: string): void {
    this.#report(describeViolation(id, what));
  }
}

function changes(write: Write, key: string, kinds: readonly string[] = ["put", "delete"]): boolean {
  return write.changes.some((change) => change.key === key && kinds.includes(change.kind));
}

function numberOf({ value }: CatalogEntry): number {
  return Number(Buffer.from(value).toString());
}
