// Describes a job's steps for a caller or an operator.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { KeyCalls } from "../../log/keys/key-calls.ts";
import type { StepFormats } from "./step-formats.ts";
import type { EntryOf, StepHistory, StepState } from "./step-history.ts";
import { StepLog } from "./step-log.ts";
import type { JobStep } from "./step-types.ts";

/** Lists what retention has left of a job's steps, in the order in which they began, and then its pending events. */
export async function listSteps(
  keys: KeyCalls,
  job: ConsumerRecord,
  formats: StepFormats,
  signal: AbortSignal | undefined,
): Promise<JobStep[]> {
  const log = new StepLog(keys, job, (call) => call(signal));
  await log.readAll();
  const { history } = log;
  const dataOf = (event: EntryOf<"event">) => formats.decodeEvent(event).catch(() => event.value);
  const steps = await Promise.all(
    [...history.steps.values()].map((state) => describe(history, state, formats, dataOf)),
  );
  steps.sort((one, other) => one.startTimeMs - other.startTimeMs);
  for (const event of [...history.events.keys()].flatMap((name) => history.pendingEvents(name)))
    steps.push({
      kind: "event",
      name: event.name,
      state: "pending",
      startTimeMs: event.atMs,
      result: await dataOf(event),
    });
  return steps;
}

async function describe(
  history: StepHistory,
  state: StepState,
  formats: StepFormats,
  dataOf: (event: EntryOf<"event">) => Promise<unknown>,
): Promise<JobStep> {
  const { waiting, last } = state;
  const { kind, name, atMs } = (waiting ?? last)!;
  if (last === undefined || last.type === "over") {
    const wait = { kind, name, startTimeMs: atMs, ...(waiting?.event !== undefined && { event: waiting.event }) };
    if (last === undefined) return { ...wait, state: "waiting", dueTimeMs: waiting?.untilMs };
    const event = history.takenBy(state);
    const isTimedOut = kind === "wait" && last.taken === undefined;
    return {
      ...wait,
      state: isTimedOut ? "timedOut" : "done",
      endTimeMs: last.atMs,
      result: event && (await dataOf(event)),
    };
  }
  const step = { kind, name, startTimeMs: last.startMs, endTimeMs: last.atMs, attempts: last.attempt };
  if (last.type === "result")
    return {
      ...step,
      state: "done",
      result: await formats.decodeResult(name, undefined, last).catch(() => last.value),
    };
  const { retryAtMs: dueTimeMs, error } = last;
  return { ...step, state: dueTimeMs === undefined ? "failed" : "retrying", dueTimeMs, error: error.message };
}
