// A time zone's offsets from UTC and their changes, from the rules that Node carries.

import { ClusterError } from "@varve/model";

export const dayMs = 86_400_000;
const cachedDaysMax = 64;

export interface OffsetChange {
  /** The first moment at which the time zone has its new UTC offset. */
  readonly atMs: number;
  readonly offsetBeforeMs: number;
}

export interface ZoneOffset {
  /** Local time minus UTC. */
  readonly offsetMs: number;
  /** The zone's change of UTC offset, if there is one within a day before or after. */
  readonly change: OffsetChange | undefined;
}

/** Looks up a time zone's UTC offsets. It assumes that their changes are at least three days apart. */
export class TimeZone {
  readonly #format: Intl.DateTimeFormat | undefined;
  /**
   * Caches, by day since the epoch, the UTC offset at the end of the next day and any change of offset since the
   * start of the previous day.
   */
  readonly #days = new Map<number, ZoneOffset>();

  /**
   * Loads a time zone by its IANA name.
   * @throws {ClusterError} INVALID_CONFIG if it is unknown.
   */
  constructor(name: string) {
    // Intl loads several megabytes of data on first use.
    if (name === "UTC") return;
    try {
      this.#format = new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
    } catch {
      const advice = 'use an IANA name such as "Europe/Berlin" or "UTC"';
      throw new ClusterError("INVALID_CONFIG", `the time zone ${JSON.stringify(name)} is unknown; ${advice}`);
    }
  }

  at(timeMs: number): ZoneOffset {
    const day = Math.floor(timeMs / dayMs);
    let found = this.#days.get(day);
    if (found === undefined) {
      if (this.#days.size === cachedDaysMax) this.#days.clear();
      found = this.#search((day - 1) * dayMs, (day + 2) * dayMs);
      this.#days.set(day, found);
    }
    const { change } = found;
    return change !== undefined && timeMs < change.atMs ? { offsetMs: change.offsetBeforeMs, change } : found;
  }

  #search(fromMs: number, toMs: number): ZoneOffset {
    const offsetBeforeMs = this.#offsetMs(fromMs);
    const offsetMs = this.#offsetMs(toMs);
    if (offsetMs === offsetBeforeMs) return { offsetMs, change: undefined };
    let [beforeMs, atMs] = [fromMs, toMs];
    while (atMs - beforeMs > 1_000) {
      const middleMs = beforeMs + Math.floor((atMs - beforeMs) / 2_000) * 1_000;
      if (this.#offsetMs(middleMs) === offsetBeforeMs) beforeMs = middleMs;
      else atMs = middleMs;
    }
    return { offsetMs, change: { atMs, offsetBeforeMs } };
  }

  #offsetMs(timeMs: number): number {
    // As in "1/31/2027, GMT+05:30". Some versions write a zero offset as "GMT".
    const match = /GMT([+−-])(\d\d):(\d\d)(?::(\d\d))?/.exec(this.#format?.format(timeMs) ?? "");
    if (match === null) return 0;
    const [, sign, hours, minutes, seconds = 0] = match;
    return (sign === "+" ? 1_000 : -1_000) * (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds));
  }
}
