// Session windows. One entry holds the sessions of a key, in order, and is due with the first.

import type { Operator } from "../engine/operator.ts";
import { keyOf } from "../engine/origin.ts";
import type { PartitionState } from "../engine/partition-state.ts";
import { type Entry, entryOf, jsonOf } from "../stores/entry.ts";
import type { FoldedResult, Folder, WindowBounds } from "./folder.ts";

type Session = readonly [startMs: number, endMs: number, json: string];

export function sessionWindows(folder: Folder, gapMs: number): Pick<Operator, "onRecord" | "onDue"> {
  /** A record exactly one gap after the end still belongs to the session. */
  const dueAfter = (endMs: number) => endMs + gapMs + 1;

  function store(state: PartitionState, key: string, sessions: readonly Session[]): void {
    const [first] = sessions;
    state.put(`s${key}`, first === undefined ? null : entryOf(JSON.stringify(sessions), dueAfter(first[1])));
  }

  return {
    onRecord(arrival) {
      const { state, record, raw, timeMs, groupKey: key = keyOf(raw) } = arrival;
      const { closedMs } = state.header;
      const sessions = sessionsOf(state.get(`s${key}`));
      // A closed session is final, also while it waits to be emitted.
      const near = sessions.filter(
        ([start, end]) => dueAfter(end) > Math.max(closedMs, timeMs) && start <= timeMs + gapMs,
      );
      const startMs = Math.min(timeMs, near[0]?.[0] ?? timeMs);
      const endMs = Math.max(timeMs, near.at(-1)?.[1] ?? timeMs);
      if (dueAfter(endMs) <= closedMs) return arrival.late();
      const merged =
        near.length === 0 ? undefined : near.map(([, , json]) => json).reduce((a, b) => folder.merge(a, b));
      const json = folder.add(merged, record);
      const kept = [...sessions.filter((session) => !near.includes(session)), [startMs, endMs, json] as const];
      store(
        state,
        key,
        kept.sort((a, b) => a[1] - b[1]),
      );
      if (!folder.emitsUpdates) return undefined;
      const replaces = near
        .flatMap((session) => emittedFormsOf(state, key, session))
        .filter((old) => old.startMs !== startMs || old.endMs !== endMs);
      return folder.update(
        arrival,
        updateId(key, startMs, endMs),
        folder.resultOf(key, json, { startMs, endMs, replaces }),
      );
    },
    onDue(state, id, entry) {
      const key = id.slice(1);
      const [first, ...rest] = sessionsOf(entry);
      const [startMs, endMs, json] = first!;
      store(state, key, rest);
      return folder.emitsUpdates ? undefined : folder.resultOf(key, json, { startMs, endMs });
    },
  };
}

/** Withdraws the session's waiting update. @returns the sessions under which the handler knows its records. */
function emittedFormsOf(state: PartitionState, key: string, [startMs, endMs]: Session): readonly WindowBounds[] {
  const id = updateId(key, startMs, endMs);
  const waiting = state.updates.get(id) as FoldedResult | undefined;
  state.updates.delete(id);
  const isCommitted = sessionsOf(state.store.get(`s${key}`)).some(([start, end]) => start === startMs && end === endMs);
  return waiting === undefined || isCommitted ? [{ startMs, endMs }] : waiting.window!.replaces!;
}

function updateId(key: string, startMs: number, endMs: number): string {
  return `${startMs} ${endMs} ${key}`;
}

function sessionsOf(entry: Entry | undefined): readonly Session[] {
  return entry === undefined ? [] : (JSON.parse(jsonOf(entry)) as Session[]);
}
