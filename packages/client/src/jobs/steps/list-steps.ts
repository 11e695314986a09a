// Describes a job's steps for a caller or an operator.

import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { KeyCalls } from "../../log/keys/key-calls.ts";
import type { StepFormats } from "./step-formats.ts";
import type { EntryOf, StepHistory, StepState } from "./step-history.ts";
import { StepLog } from "./step-log.ts";
import type { JobStep } from "./step-types.ts";

/**
 * Lists what retention has left of a job's steps, in the order in which they began, and then its pending events.
 * @param resultBytesMax the results beyond this size in all are left out.
 */
export async function listSteps(
  keys: KeyCalls,
  job: ConsumerRecord,
  formats: StepFormats,
  signal: AbortSignal | undefined,
  resultBytesMax: number,
): Promise<JobStep[]> {
  const log = new StepLog(keys, job, (call) => call(signal));
  log.valueBytesMax = resultBytesMax;
  await log.readAll();
  const { history } = log;
  const steps = await Promise.all([...history.steps.values()].map((state) => describe(history, state, formats)));
  steps.sort((one, other) => one.startTimeMs - other.startTimeMs);
  for (const event of [...history.events.keys()].flatMap((name) => history.pendingEvents(name))) {
    const { name, atMs: startTimeMs } = event;
    steps.push({ kind: "event", name, state: "pending", startTimeMs, ...(await resultOf(event, formats)) });
  }
  return steps;
}

async function describe(history: StepHistory, state: StepState, formats: StepFormats): Promise<JobStep> {
  const { waiting, last } = state;
  const { kind, name, atMs } = (waiting ?? last)!;
  if (last === undefined || last.type === "over") {
    const wait = { kind, name, startTimeMs: atMs, ...(waiting?.event !== undefined && { event: waiting.event }) };
    if (last === undefined) return { ...wait, state: "waiting", dueTimeMs: waiting?.untilMs };
    const event = history.takenBy(state);
    const ending = kind === "wait" && last.taken === undefined ? "timedOut" : "done";
    return { ...wait, state: ending, endTimeMs: last.atMs, ...(event && (await resultOf(event, formats))) };
  }
  const step = { kind, name, startTimeMs: last.startMs, endTimeMs: last.atMs, attempts: last.attempt };
  if (last.type === "result") return { ...step, state: "done", ...(await resultOf(last, formats)) };
  const { retryAtMs: dueTimeMs, error } = last;
  return { ...step, state: dueTimeMs === undefined ? "failed" : "retrying", dueTimeMs, error: error.message };
}

async function resultOf(
  entry: EntryOf<"event" | "result">,
  formats: StepFormats,
): Promise<Pick<JobStep, "result" | "isResultOmitted">> {
  if (entry.value === undefined) return { isResultOmitted: true };
  const decoded =
    entry.type === "event" ? formats.decodeEvent(entry) : formats.decodeResult(entry.name, undefined, entry);
  return { result: await decoded.catch(() => entry.value) };
}
