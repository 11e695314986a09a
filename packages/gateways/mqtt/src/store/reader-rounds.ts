// What a round of upkeep for offline sessions works with: the bounds of the logs, and each session's need for a reader.

import type { HeldOffsets } from "@varve/api";
import type { BusCursor, Gateway } from "@varve/gateway";
import { type Clock, TimeSlicer } from "@varve/runtime";
import { anyTopic } from "../codec/index.ts";
import { withDeadline } from "../deadline.ts";
import { isWorthStoring } from "../session/matching.ts";
import type { Size } from "./reader-space.ts";
import type { UnreadFloor } from "./unread-offsets.ts";

/** The start and end offsets of the logs at a monotonic time. */
export interface LogBounds {
  readonly starts: BusCursor;
  readonly ends: BusCursor;
  readonly atMs: number;
  /** False if the lookup of a topic failed, so that it is left out. */
  readonly isComplete: boolean;
  /**
   * How soon an offline session's read progress must be stored, so that keeping its unread records does not delay
   * time-based retention.
   */
  readonly staleMs: number;
  /**
   * A lower bound of the unread offsets of the offline sessions for which the log was last read up to these end
   * offsets.
   */
  readonly unread: UnreadFloor;
}

/**
 * The memory and filter levels that a log reader for one offline session needs, as of a version of the stored
 * session.
 */
export interface Need extends Size {
  readonly version: number;
  /** The log end offsets up to which the session's last reader got and stored its progress, if it did. */
  readonly reached?: LogBounds | undefined;
  /**
   * A lower bound of the offline session's unread offsets. It is shared with the sessions whose next read of the
   * log is due no later than this one's.
   */
  readonly unread: HeldOffsets;
}

export async function lookUpBounds(gateway: Gateway, signal: AbortSignal): Promise<LogBounds> {
  const { bus, routes, topicOf, ports } = gateway;
  const names = [...new Set(["mqtt", ...routes.topicsOf("mqtt", anyTopic)])].filter(
    (name) => topicOf(name) !== undefined,
  );
  const atMs = ports.clock.monotonicMs();
  const retentions = names.map((name) => topicOf(name)!.config["retention.ms"]).filter((ms) => ms >= 0);
  const staleMs = Math.min(...retentions) / 2;
  const found = await withDeadline(ports.clock, "looking up offsets", signal, (within) => bus.bounds(names, within));
  return { ...found, atMs, isComplete: found.ends.length === names.length, staleMs, unread: new Map() };
}

/** Whether the logs have moved so far since they were last read for an offline session that it needs a reader again. */
export function isDue({ reached }: Need, { starts, ends, atMs, staleMs }: LogBounds): boolean {
  if (reached === undefined) return true;
  const ageMs = atMs - reached.atMs;
  return isWorthStoring(reached.ends, ends, ageMs >= staleMs ? Number.POSITIVE_INFINITY : ageMs, starts);
}

/** Visits sessions in time slices. It reads the clock after each, since one can have thousands of filters. */
export async function visitSessions<Item>(
  clock: Clock,
  items: Iterable<Item>,
  visit: (item: Item) => void,
  signal: AbortSignal,
): Promise<void> {
  const slicer = new TimeSlicer(clock);
  for (const item of items) {
    if (signal.aborted) return;
    visit(item);
    if (slicer.shouldYield) await slicer.yieldNow();
  }
}
