// Session windows. One entry holds the sessions of a key, in order, and is due with the first.

import { dueOf, type Entry, entryOf, jsonOf } from "../stores/entry.ts";
import type { Operator, OperatorHost } from "../tasks/operator.ts";
import { keyOf } from "../tasks/origin.ts";
import type { PartitionState } from "../tasks/partition-state.ts";
import type { AggregateResult, Aggregator, WindowBounds } from "./aggregator.ts";
import type { EntryResolver } from "./large-values.ts";

type Session = readonly [startMs: number, endMs: number, json: string];

export const resolveSessions: EntryResolver = (entry, resolve) =>
  entryOf(JSON.stringify(sessionsOf(entry).map(([start, end, json]) => [start, end, resolve(json)])), dueOf(entry));

export function sessionWindows(
  host: OperatorHost,
  aggregator: Aggregator,
  gapMs: number,
): Pick<Operator, "onRecord" | "onDue"> {
  /**
   * Returns the stream time at which a session window that ends at `endMs` closes. A record exactly `gapMs` after
   * the end still belongs to the session.
   */
  const dueAfter = (endMs: number) => endMs + gapMs + 1;

  /** Whether a session may continue one from before a rebuild's start, whose records it then lacks. */
  const isPartial = ({ header: { fromMs } }: PartitionState, startMs: number) =>
    fromMs !== undefined && startMs >= fromMs && startMs < fromMs + gapMs;

  function store(state: PartitionState, key: string, sessions: readonly Session[]): void {
    const [first] = sessions;
    state.put(`s${key}`, first === undefined ? null : entryOf(JSON.stringify(sessions), dueAfter(first[1])));
  }

  return {
    onRecord(arrival) {
      const { state, raw, timeMs, groupKey: key = keyOf(raw) } = arrival;
      const { closedMs } = state.header;
      const sessions = sessionsOf(state.get(`s${key}`));
      // A closed session is final, also while it waits to be emitted.
      const near = sessions.filter(
        ([start, end]) => dueAfter(end) > Math.max(closedMs, timeMs) && start <= timeMs + gapMs,
      );
      const startMs = Math.min(timeMs, near[0]?.[0] ?? timeMs);
      const endMs = Math.max(timeMs, near.at(-1)?.[1] ?? timeMs);
      if (dueAfter(endMs) <= closedMs) return arrival.late();
      if (timeMs < closedMs && startMs === timeMs)
        host.warnOnce(
          "sessions.split",
          "a record past the grace period starts a session, which may belong to a closed one; raise graceMs",
        );
      const merged =
        near.length === 0 ? undefined : near.map(([, , json]) => json).reduce((a, b) => aggregator.merge(state, a, b));
      const json = aggregator.add(arrival, `s${key}`, merged);
      const others = sessions
        .filter((session) => !near.includes(session))
        .map(([start, end, other]) => [start, end, aggregator.hold(state, `s${key}`, other)] as const);
      const kept = [...others, [startMs, endMs, json] as const];
      store(
        state,
        key,
        kept.sort((a, b) => a[1] - b[1]),
      );
      if (!aggregator.emitsUpdates || isPartial(state, startMs)) return undefined;
      const emittedBounds = near.flatMap((session) => emittedBoundsOf(state, key, session));
      const replaces = emittedBounds.filter((old) => old.startMs !== startMs || old.endMs !== endMs);
      const result = aggregator.resultOf(state, key, json, { startMs, endMs, replaces });
      result.emittedBounds = emittedBounds;
      return aggregator.update(arrival, updateId(key, startMs, endMs), result);
    },
    onDue(state, id, entry) {
      const key = id.slice(1);
      const [first, ...rest] = sessionsOf(entry);
      const [startMs, endMs, json] = first!;
      store(state, key, rest);
      if (aggregator.emitsUpdates || isPartial(state, startMs)) return undefined;
      return aggregator.resultOf(state, key, json, { startMs, endMs });
    },
  };
}

/**
 * Cancels the pending result, if any, of a session window that is about to grow or merge.
 * @returns the time ranges under which the handler last saw that session's records. The enlarged
 * session's result lists them in `replaces`.
 */
function emittedBoundsOf(state: PartitionState, key: string, [startMs, endMs]: Session): readonly WindowBounds[] {
  const id = updateId(key, startMs, endMs);
  const waiting = state.updates.get(id) as AggregateResult | undefined;
  state.updates.delete(id);
  return waiting?.emittedBounds ?? [{ startMs, endMs }];
}

function updateId(key: string, startMs: number, endMs: number): string {
  return `${startMs} ${endMs} ${key}`;
}

function sessionsOf(entry: Entry | undefined): readonly Session[] {
  return entry === undefined ? [] : (JSON.parse(jsonOf(entry)) as Session[]);
}
