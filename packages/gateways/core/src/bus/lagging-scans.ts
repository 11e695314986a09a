// Manages the groups of a partition's lagging subscribers (scans): merges them, and decides which runs or reads
// next.

import { countWhile } from "@varve/model";
import { Matcher, type Scan, type Track } from "./track.ts";

/**
 * The most concurrent log reads per partition for lagging subscribers. More reads would overlap, and those of an
 * offline partition would fill the node's queue of reads.
 */
const readsMax = 3;

export function scanAt(offset: number, matcher: Matcher): Scan {
  return { offset, matcher, members: new Set(), isReading: false, failedReads: 0 };
}

/**
 * Schedules and merges a partition's catch-up scans. Each {@link Scan} is a group of lagging subscribers at one
 * offset. The group with the lowest offset is favoured, so that it reaches the others and shares their reads.
 */
export class LaggingScans {
  readonly #partition: number;
  readonly #live: Scan;
  readonly #ascending: Scan[] = [];
  /** The groups of lagging subscribers that wait for a time slice in which to deliver records, oldest first. */
  readonly #due = new Set<Scan>();
  /** The groups of lagging subscribers that wait to start a log read, oldest first. */
  readonly #unread = new Set<Scan>();
  #reads = 0;
  #isLowestsTurn = false;

  constructor(partition: number, live: Scan) {
    this.#partition = partition;
    this.#live = live;
  }

  /**
   * Adds a lagging subscriber (`track`) to the group of subscribers at `offset`, and creates that group if needed.
   * @param offset must be lower than the offset of the subscribers that are caught up.
   */
  join(track: Track, offset: number): void {
    const scans = this.#ascending;
    const at = countWhile(scans, (scan) => scan.offset < offset);
    if (scans[at]?.offset !== offset) {
      scans.splice(at, 0, scanAt(offset, new Matcher()));
      this.#due.add(scans[at]!);
    }
    this.#enter(scans[at]!, track);
  }

  needsTurn(scan: Scan): void {
    this.#unread.delete(scan);
    this.#due.add(scan);
  }

  /**
   * Returns the next group of lagging subscribers to deliver records to. The caller must then call `retire`,
   * `needsTurn` or `needsRead` for it.
   */
  takeTurn(): Scan | undefined {
    this.#isLowestsTurn = !this.#isLowestsTurn;
    return take(this.#due, this.#isLowestsTurn ? this.#ascending[0] : undefined);
  }

  needsRead(scan: Scan): void {
    if (!scan.isReading) this.#unread.add(scan);
  }

  /**
   * Returns the next group of lagging subscribers that may read from the log. The caller must start the read, and
   * then call `readEnded`.
   */
  takeRead(): Scan | undefined {
    const scan = this.#reads < readsMax ? take(this.#unread, this.#ascending[0]) : undefined;
    if (scan !== undefined) this.#reads += 1;
    return scan;
  }

  readEnded(scan: Scan): void {
    this.#reads -= 1;
    if (scan.members.size > 0) this.needsTurn(scan);
  }

  /** The offset at which a group of lagging readers (`scan`) catches up with the next group. */
  limitOf(scan: Scan): number {
    return (this.#ascending[this.#indexOf(scan) + 1] ?? this.#live).offset;
  }

  /**
   * Merges a group of lagging readers (`scan`) with the group that it has reached, or drops it if it is empty.
   * @returns whether it has ended.
   */
  retire(scan: Scan): boolean {
    const at = this.#indexOf(scan);
    const next = this.#ascending[at + 1] ?? this.#live;
    if (scan.members.size > 0 && scan.offset < next.offset) return false;
    const absorbs = next !== this.#live && scan.members.size > next.members.size;
    const [ending, surviving] = absorbs ? [next, scan] : [scan, next];
    this.#ascending.splice(absorbs ? at + 1 : at, 1);
    this.#due.delete(ending);
    this.#unread.delete(ending);
    for (const track of ending.members) {
      if (surviving === this.#live) track.scans[this.#partition] = surviving;
      else this.#enter(surviving, track);
    }
    ending.members.clear();
    if (absorbs) return this.retire(scan);
    // The records that the surviving scan waits for may already have been read for the scan that merged into it.
    if (surviving !== this.#live) this.needsTurn(surviving);
    return true;
  }

  #indexOf(scan: Scan): number {
    const first = countWhile(this.#ascending, ({ offset }) => offset < scan.offset);
    return this.#ascending.indexOf(scan, first);
  }

  #enter(scan: Scan, track: Track): void {
    track.scans[this.#partition] = scan;
    scan.members.add(track);
    scan.matcher.enter(track);
  }
}

/**
 * Removes and returns one group of lagging subscribers from `waiting`: `preferred` if it is there, or else the
 * oldest.
 */
function take(waiting: Set<Scan>, preferred: Scan | undefined): Scan | undefined {
  const [scan] = preferred !== undefined && waiting.has(preferred) ? [preferred] : waiting;
  if (scan !== undefined) waiting.delete(scan);
  return scan;
}
