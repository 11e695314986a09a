// What one small event costs three brokers, in counts that do not depend on the machine's speed.

import { type Row, rowOfPairs, shown } from "../row.ts";
import { countEvents, pacedPerSecond } from "../small-writes/counts.ts";

const perEvent = { unit: "per event", goal: shown };
const paced = `per event at ${pacedPerSecond}/s`;
/** Some background work runs once a minute, so system calls are counted over whole minutes. */
const fullSize = { events: 3_000, idleSeconds: 10, pacedSeconds: 120 };
const quickSize = { events: 100, idleSeconds: 1, pacedSeconds: 1 };

export const smallWritesCounts: Row = rowOfPairs(
  {
    name: "small-writes-counts",
    about: "one keyed event of 300 B on three brokers, from its send to its delivery to a group; needs perf",
    pairs: 2,
    measures: {
      "system calls": { unit: paced, goal: { kind: "at most", value: 55 } },
      messages: { unit: `socket writes ${paced}`, goal: shown },
      "function calls": perEvent,
      allocation: { unit: "KB per event", goal: shown },
      promises: perEvent,
      timers: perEvent,
      "event loop turns": perEvent,
      "idle function calls": { unit: "per second", goal: shown },
      "idle allocation": { unit: "KB per second", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const counts = await countEvents({ directory, ...(isQuick ? quickSize : fullSize) });
    const { perEvent: event, perIdleSecond: idle, systemCalls } = counts;
    return {
      "system calls": { value: systemCalls!.all },
      messages: { value: systemCalls!.socketWrites },
      "function calls": { value: event.calls },
      allocation: { value: event.bytes / 1_000 },
      promises: { value: event.promises },
      timers: { value: event.timers },
      "event loop turns": { value: event.turns },
      "idle function calls": { value: idle.calls },
      "idle allocation": { value: idle.bytes / 1_000 },
    };
  },
);
