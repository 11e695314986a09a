// The stream time of a partition: its highest event time, but no single outlier moves it.

/**
 * The largest jump in event time that a single record may cause. One record with a wrong clock
 * would otherwise close every window. So a larger jump counts only once a second record confirms
 * it, and a time more than this far ahead of the wall clock never counts.
 */
export const leapMsMax = 60_000;
/** The stream time before the first record. Event times are never negative. */
export const noTime = -1;

/**
 * Tracks stream time: the highest event time that a pipeline has seen in a partition, protected against single
 * records with a wrong clock.
 */
export interface EventClock {
  /** The stream time: the highest confirmed event time so far, or `noTime`. */
  timeMs: number;
  /**
   * The event time of the previous record if it jumped more than `leapMsMax` ahead, and otherwise
   * `noTime`. The jump counts once the next record confirms it, or the input goes idle.
   */
  leapMs: number;
  /**
   * The wall time at which the last record with a usable event time arrived. Idleness is measured
   * from here. For a record of a backlog, it is the earliest time at which that is possible.
   */
  seenMs: number;
}

export const unsetClock: Readonly<EventClock> = { timeMs: noTime, leapMs: noTime, seenMs: noTime };

export function copyClock({ timeMs, leapMs, seenMs }: EventClock): EventClock {
  return { timeMs, leapMs, seenMs };
}

/**
 * Advances stream time for one record's event time.
 * @param arrivedAfterMs a wall time before which the record was not in its partition.
 * @returns false if that time is too far ahead of the wall clock to count.
 */
export function observe(clock: EventClock, eventMs: number, wallMs: number, arrivedAfterMs: number): boolean {
  if (eventMs > wallMs + leapMsMax) {
    // An idle input needs a time to advance from.
    if (latestOf(clock) === noTime) Object.assign(clock, { leapMs: wallMs, seenMs: wallMs });
    return false;
  }
  const timeMs = Math.min(eventMs, wallMs);
  const isStraggler = timeMs < latestOf(clock) && arrivedAfterMs - timeMs > leapMsMax;
  const lagMs = clock.seenMs - latestOf(clock);
  if (clock.leapMs !== noTime && timeMs > clock.timeMs + leapMsMax) clock.timeMs = Math.min(clock.leapMs, timeMs);
  const isLeap = timeMs > clock.timeMs + leapMsMax;
  if (!isLeap) clock.timeMs = Math.max(clock.timeMs, timeMs);
  clock.leapMs = isLeap ? timeMs : noTime;
  // One old record behind live ones must not make them look like an import, whose windows stay open.
  clock.seenMs = isStraggler ? latestOf(clock) + lagMs : Math.min(wallMs, Math.max(arrivedAfterMs, timeMs));
  return true;
}

export function latestOf({ timeMs, leapMs }: EventClock): number {
  return Math.max(timeMs, leapMs);
}
