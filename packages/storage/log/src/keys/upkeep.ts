// Keeps the runs below the newest entries complete and few: rebuilds what is missing or mostly compacted away, deletes
// what is no longer needed, and merges.

import { retryMs } from "./background-loop.ts";
import { type IndexContext, rangeOf, readKeys } from "./index-context.ts";
import { KeyScanner } from "./key-scanner.ts";
import { mergedEntries, runsToMerge } from "./merge-runs.ts";
import type { Run } from "./run-file.ts";

interface Span {
  readonly from: number;
  readonly until: number;
}

/** Offsets whose records could not be read. */
export interface Hole extends Span {
  readonly message: string;
  readonly retryAtMs: number;
}

/** Lists the parts of [from, until) that none of the spans covers. */
export function gapsIn(spans: readonly Span[], from: number, until: number): Span[] {
  const gaps: Span[] = [];
  let end = from;
  for (const span of [...spans.toSorted((one, other) => one.from - other.from), { from: until, until }]) {
    if (end < Math.min(span.from, until)) gaps.push({ from: end, until: Math.min(span.from, until) });
    end = Math.max(end, span.until);
  }
  return gaps;
}

export class Upkeep {
  holes: readonly Hole[] = [];
  readonly #context: IndexContext;

  constructor(context: IndexContext) {
    this.#context = context;
  }

  /** Notes that records cannot be read. They are tried again later, since a repair may replace them. */
  noteHole({ from, until }: Span, message: string): void {
    const retryAtMs = this.#context.shared.clock.monotonicMs() + retryMs;
    this.#forgetHoles({ from, until });
    this.holes = [...this.holes, { from, until, message, retryAtMs }];
  }

  /**
   * Does the most urgent piece of work.
   * @param end the offset from which the entries are in memory.
   * @param isCurrent whether the log has not been truncated, nor the index closed, since the call.
   * @returns whether there was any.
   * @throws {DiskError}
   */
  async step(end: number, isCurrent: () => boolean): Promise<boolean> {
    const { log, runs, shared, settledEnd } = this.#context;
    runs.dropInvalid();
    this.#forgetHoles({ from: 0, until: log.logStart });
    const fresh = runs.all.filter((run) => !this.#isStale(run));
    const isReplaced = (run: Run) => gapsIn(fresh, Math.max(run.from, log.logStart), run.until).length === 0;
    runs.drop((run) => !fresh.includes(run) && isReplaced(run));
    const waiting = this.holes.filter(({ retryAtMs }) => retryAtMs > shared.clock.monotonicMs());
    // What no run covers comes first, since lookups wait for it.
    const [gap] = [runs.all, fresh].flatMap((covering) => gapsIn([...covering, ...waiting], log.logStart, end));
    // A truncation would invalidate all of a merged run, so it holds only what is committed and durable.
    const merged = shared.hasSpace() ? runsToMerge(fresh.filter(({ until }) => until <= settledEnd())) : [];
    if (runs.hasObsolete) await runs.deleteObsolete();
    else if (gap !== undefined) await this.#rebuild(gap, isCurrent);
    else if (merged.length > 0) await this.#merge(merged, isCurrent);
    else return false;
    return true;
  }

  /** Whether compaction may have removed half of a run's records. It removes at most one for each that it passes. */
  #isStale({ from, until, count, cleanedOffset }: Run): boolean {
    const cleaned = this.#context.log.cleaning.cleanedOffset;
    return cleaned >= until && cleaned - Math.max(cleanedOffset, from) >= Math.max(1, count);
  }

  /** Writes a run for the start of a gap. */
  async #rebuild({ from, until }: Span, isCurrent: () => boolean): Promise<void> {
    const { log, runs, shared } = this.#context;
    const scanner = new KeyScanner(from, until, shared.compression);
    const { cleanedOffset } = log.cleaning;
    while (scanner.end < until && scanner.closed.length === 0) {
      const hole = await readKeys(this.#context, scanner, isCurrent);
      // A truncation lowers the log end before it ends `isCurrent`.
      if (!isCurrent() || until > log.logEnd) return;
      if (hole === undefined) continue;
      this.noteHole(hole, hole.message);
      break;
    }
    scanner.restartAt();
    for (const buffer of scanner.closed) {
      await runs.write({ ...rangeOf(log, buffer), cleanedOffset }, [buffer.sorted()], false, isCurrent);
      this.#forgetHoles(buffer);
    }
  }

  async #merge(inputs: readonly Run[], isCurrent: () => boolean): Promise<void> {
    const { runs } = this.#context;
    const { until, epoch } = inputs.at(-1)!;
    const cleanedOffset = Math.min(...inputs.map((run) => run.cleanedOffset));
    try {
      await runs.write({ from: inputs[0]!.from, until, epoch, cleanedOffset }, mergedEntries(inputs), true, isCurrent);
    } catch (error) {
      // The next step rebuilds a broken input.
      if (!inputs.some(({ isBroken }) => isBroken)) throw error;
    }
  }

  #forgetHoles({ from, until }: Span): void {
    this.holes = this.holes.flatMap((hole) => {
      if (hole.until <= from || hole.from >= until) return hole;
      return hole.until > until ? { ...hole, from: until } : [];
    });
  }
}
