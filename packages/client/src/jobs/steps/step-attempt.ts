// Runs one attempt at a step, within its timeout, and makes the entry that records how it ended.

import { anySignal } from "@varve/runtime";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import { OutageError, ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { causeText } from "../../log/job-records/job.ts";
import type { StepRequest } from "./step-calls.ts";
import type { StepDelivery } from "./step-delivery.ts";
import type { NewEntry } from "./step-history.ts";
import type { StepContext, StoredError } from "./step-types.ts";

/** How long a step may go on after its timeout, before its next attempt may run beside it. */
const timeoutGraceMs = 1_000;
const stackLengthMax = 2_000;

/**
 * @throws what is no fault of the step: the reason of the job's signal, an `OutageError`, or an error of the encoding.
 */
export async function attemptStep(delivery: StepDelivery, request: StepRequest, attempt: number): Promise<NewEntry> {
  const { kind, name, retry, result: schema } = request;
  const entry = { kind, name, attempt, startMs: delivery.nowMs() };
  const ended = await runWithin(delivery, request, attempt);
  // The step may have stopped half-way, whether it has returned or thrown.
  delivery.job.signal.throwIfAborted();
  const atMs = delivery.nowMs();
  if ("result" in ended)
    return { ...entry, ...(await delivery.formats.encodeResult(name, schema, ended.result)), type: "result", atMs };
  if (ended.error instanceof OutageError) throw ended.error;
  delivery.reportFailure(name, attempt, ended.error);
  const { attempts, backoffMs, backoffMsMax } = await delivery.retryRules(retry);
  const failure = { ...entry, type: "failure", error: storedErrorOf(ended.error), atMs } as const;
  if (attempt >= attempts) return failure;
  return { ...failure, retryAtMs: atMs + Math.min(backoffMs * 2 ** Math.min(attempt - 1, 32), backoffMsMax) };
}

function runWithin(
  { job, context: { ports, tracing }, timeoutMs: jobTimeoutMs, idempotencyKey }: StepDelivery,
  { name, run, timeoutMs = jobTimeoutMs }: StepRequest,
  attempt: number,
): Promise<{ readonly result: unknown } | { readonly error: unknown }> {
  const timeout = new AbortController();
  let signal: AbortSignal | undefined;
  const context: StepContext = {
    // Only printable ASCII fits an HTTP header.
    idempotencyKey: `${idempotencyKey}:${name.replaceAll(/[^!-$&-~]/gu, encodeURIComponent)}`,
    attempt,
    get signal() {
      signal ??= anySignal([timeout.signal, job.signal]);
      return signal;
    },
  };
  return new Promise((resolve) => {
    let error: Error | undefined;
    let timer = ports.clock.setTimer(timeoutMs, () => {
      error = new ProcessingTimeoutError(`step ${JSON.stringify(name)}`, timeoutMs, "timeoutMs");
      timer = ports.clock.setTimer(timeoutGraceMs, () => resolve({ error }));
      timeout.abort(error);
    });
    const end = (outcome: { result: unknown } | { error: unknown }) => {
      timer.cancel();
      resolve(error === undefined ? outcome : { error });
    };
    tracing
      .step(job, name, attempt, () => run(context))
      .then(
        (result) => end({ result }),
        (thrown: unknown) => end({ error: thrown }),
      );
  });
}

function storedErrorOf(error: unknown): StoredError {
  const { name, code } = (error ?? {}) as { name?: unknown; code?: unknown };
  return {
    name: typeof name === "string" ? name.slice(0, 100) : "Error",
    message: causeText(error),
    code: typeof code === "string" ? code.slice(0, 100) : Number.isFinite(code) ? (code as number) : undefined,
    stack: describeFailure(error)?.slice(0, stackLengthMax),
  };
}
