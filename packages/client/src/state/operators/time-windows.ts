// Aggregates with one entry per result: running totals, and tumbling and hopping windows.

import { isThenable } from "../../base/async/maybe-promise.ts";
import { dueOf, entryOf, jsonOf } from "../stores/entry.ts";
import type { Operator } from "../tasks/operator.ts";
import { keyOf } from "../tasks/origin.ts";
import type { Aggregator } from "./aggregator.ts";
import type { EntryResolver } from "./large-values.ts";
import { touchWindow } from "./touched-windows.ts";

export const resolveValue: EntryResolver = (entry, resolve) => entryOf(resolve(jsonOf(entry)), dueOf(entry));

export function runningTotals(aggregator: Aggregator): Pick<Operator, "onRecord"> {
  return {
    onRecord(arrival) {
      const { state, raw, groupKey: key = keyOf(raw) } = arrival;
      const id = `k${key}`;
      const json = aggregator.add(arrival, id, state.get(id));
      state.put(id, json);
      return aggregator.update(arrival, id, aggregator.resultOf(state, key, json, undefined));
    },
  };
}

export function timeWindows(
  aggregator: Aggregator,
  sizeMs: number,
  advanceMs: number,
): Pick<Operator, "onRecord" | "onDue"> {
  return {
    onRecord(arrival) {
      const { state, raw, timeMs, groupKey: key = keyOf(raw) } = arrival;
      // A window that begins before a rebuild's start would be sent with only a part of its records.
      const { fromMs = 0 } = state.header;
      const earliestMs = Math.max(timeMs - sizeMs + 1, timeMs < fromMs ? 0 : fromMs);
      const firstMs = Math.ceil(earliestMs / advanceMs) * advanceMs;
      let emitted: unknown;
      for (let startMs = firstMs; startMs <= timeMs; startMs += advanceMs) {
        const endMs = startMs + sizeMs;
        if (endMs <= state.header.closedMs) continue;
        const touched = touchWindow(state, startMs, endMs, key);
        const { id } = touched;
        const entry = state.get(id);
        const stored = entry === touched.entry ? touched.json : entry && jsonOf(entry);
        touched.json = aggregator.add(arrival, id, stored, advanceMs < sizeMs);
        touched.entry = touched.window.entryPrefix + touched.json;
        state.put(id, touched.entry);
        if (touched.update !== undefined) touched.update.stored = touched.json;
        else if (aggregator.emitsUpdates) {
          const update = aggregator.resultOf(state, key, touched.json, touched.window.bounds);
          emitted = aggregator.update(arrival, id, update, emitted);
          if (aggregator.isCoalescing) touched.update = update;
        }
      }
      if (firstMs + sizeMs > state.header.closedMs) return emitted;
      return isThenable(emitted) ? emitted.then(arrival.late) : arrival.late();
    },
    onDue(state, id, entry) {
      state.put(id, null);
      if (aggregator.emitsUpdates) return undefined;
      const endMs = dueOf(entry);
      return aggregator.resultOf(state, id.slice(id.indexOf(" ") + 1), jsonOf(entry), {
        startMs: endMs - sizeMs,
        endMs,
      });
    },
  };
}
