// Decides when a job's sleeps and waits begin and end. A worker may come long after both an event and its deadline.

import { InvalidValueError } from "../../log/typed/errors.ts";
import type { WaitRequest } from "./step-calls.ts";
import type { StepDelivery } from "./step-delivery.ts";
import { type EntryOf, keyOf, type NewEntry } from "./step-history.ts";

/**
 * Returns the entries that begin new waits, and the one that ends the wait which was due first. The handler then
 * reacts to that before the next is chosen, as it would have in time.
 * @throws {InvalidValueError} if that wait has only events that fail their schema.
 */
export async function nextWaitEntries(delivery: StepDelivery, waits: readonly WaitRequest[]): Promise<NewEntry[]> {
  const { history } = delivery.log;
  const nowMs = delivery.nowMs();
  const entries: NewEntry[] = [];
  let first:
    | { readonly wait: WaitRequest; readonly dueMs: number; readonly events: readonly EntryOf<"event">[] }
    | undefined;
  for (const wait of waits) {
    const { kind, name, event, durationMs } = wait;
    const stored = history.steps.get(keyOf(wait))?.waiting;
    const untilMs = stored === undefined ? (durationMs === undefined ? undefined : nowMs + durationMs) : stored.untilMs;
    if (stored === undefined) entries.push({ type: "waiting", kind, name, event, untilMs, atMs: nowMs });
    const pending = event === undefined ? [] : history.pendingEvents(stored?.event ?? event);
    // The sender's clock counts only if nothing else shows when the event was there.
    const sentMs =
      pending[0] && Math.min(pending[0].atMs, nowMs, pending[0].order < (stored?.order ?? -1) ? stored!.atMs : nowMs);
    const deadlineMs = untilMs ?? Number.POSITIVE_INFINITY;
    const isInTime = sentMs !== undefined && sentMs <= deadlineMs;
    const dueMs = isInTime ? sentMs : deadlineMs;
    // The log orders two events. Their senders' clocks may differ, or show the same millisecond.
    const rival = isInTime ? first?.events[0] : undefined;
    const isEarlier = rival === undefined ? dueMs < (first?.dueMs ?? Infinity) : pending[0]!.order < rival.order;
    if (dueMs <= nowMs && isEarlier) first = { wait, dueMs, events: isInTime ? pending : [] };
  }
  if (first === undefined) return entries;
  const { kind, name } = first.wait;
  const taken = await firstValid(delivery, first.events);
  return [...entries, { type: "over", kind, name, taken, atMs: nowMs }];
}

/** A valid event takes the place of the invalid ones before it, so that a sender can correct its mistake. */
async function firstValid({ formats }: StepDelivery, events: readonly EntryOf<"event">[]): Promise<number | undefined> {
  for (const event of events) {
    try {
      await formats.decodeEvent(event);
      return event.order;
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      if (event !== events.at(-1)) continue;
      error.message += "; send a valid event or change the schema, and redrive the job if it is dead-lettered";
      throw error;
    }
  }
  return undefined;
}
