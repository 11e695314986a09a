// Chooses the input of a task whose first record is the earliest.

import { leapMsMax, noTime } from "./event-clock.ts";
import type { InputQueue } from "./input-queue.ts";
import type { Processor } from "./processor.ts";

/** @returns undefined if an input that the task waits for may still have an earlier record. */
export async function earliestInput(
  inputs: readonly InputQueue[],
  processor: Processor,
): Promise<InputQueue | undefined> {
  let earliest: InputQueue | undefined;
  for (const input of inputs) {
    const record = input.peek();
    if (record !== undefined)
      input.firstTimeMs ??= await correctLeap(input, await processor.mergeTimeOf(record), processor);
    if (input.isAwaited) return undefined;
    if (record === undefined) continue;
    if (earliest === undefined || input.firstTimeMs! < earliest.firstTimeMs!) earliest = input;
  }
  return earliest;
}

/** An outlier takes the time of the record after it. Otherwise the other inputs would run ahead to the outlier. */
async function correctLeap(input: InputQueue, timeMs: number, processor: Processor): Promise<number> {
  if (timeMs <= input.previousTimeMs + leapMsMax) return timeMs;
  const second = input.peekSecond();
  const secondMs = second === undefined ? noTime : await processor.mergeTimeOf(second);
  return secondMs !== noTime && timeMs > secondMs + leapMsMax ? secondMs : timeMs;
}
