// Runs one attempt at a step, within its timeout, and makes the entry that records how it ended.

import { anySignal } from "@varve/runtime";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import { OutageError, ProcessingTimeoutError } from "../../base/errors/errors.ts";
import { causeText } from "../../log/job-records/job.ts";
import { nestedCallError, type StepRequest } from "./step-calls.ts";
import type { StepDelivery } from "./step-delivery.ts";
import type { NewEntry } from "./step-history.ts";
import type { StepContext, StoredError } from "./step-types.ts";

/** How long a step may go on after its timeout, before its next attempt may run beside it. */
const timeoutGraceMs = 1_000;
const stackLengthMax = 2_000;

type Ended = { readonly result: unknown } | { readonly error: unknown; readonly isRejected?: boolean };

/**
 * @param follows is stored with a failure.
 * @throws what a retry of the step cannot fix: the reason of the job's signal, an `OutageError`, a `StepUseError`, or
 * an error of the encoding.
 */
export async function attemptStep(
  delivery: StepDelivery,
  request: StepRequest,
  attempt: number,
  follows: number,
): Promise<NewEntry> {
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
  const failure = { ...entry, type: "failure", error: storedErrorOf(ended.error), follows, atMs } as const;
  if (attempt >= attempts || ended.isRejected) return failure;
  return { ...failure, retryAtMs: atMs + Math.min(backoffMs * 2 ** Math.min(attempt - 1, 32), backoffMsMax) };
}

function runWithin(
  { job, context: { ports, tracing }, timeoutMs: jobTimeoutMs, idempotencyKey }: StepDelivery,
  { name, run, timeoutMs = jobTimeoutMs }: StepRequest,
  attempt: number,
): Promise<Ended> {
  const timeout = new AbortController();
  let signal: AbortSignal | undefined;
  let isRejected = false;
  const context: StepContext = {
    // Only printable ASCII fits an HTTP header.
    idempotencyKey: `${idempotencyKey}:${name.replaceAll(/[^!-$&-~]/gu, encodeURIComponent)}`,
    attempt,
    get signal() {
      signal ??= anySignal([timeout.signal, job.signal]);
      return signal;
    },
    reject(cause) {
      isRejected = true;
      throw cause;
    },
  };
  return new Promise((resolve, reject) => {
    let error: Error | undefined;
    let timer = ports.clock.setTimer(timeoutMs, () => {
      error = new ProcessingTimeoutError(`step ${JSON.stringify(name)}`, timeoutMs, "timeoutMs");
      timer = ports.clock.setTimer(timeoutGraceMs, () => resolve({ error }));
      timeout.abort(error);
    });
    let isRunning = true;
    const rejectCall = (caller: unknown) => {
      if (caller !== job || !isRunning) return false;
      const mistake = nestedCallError(name);
      timer.cancel();
      timeout.abort(mistake);
      reject(mistake);
      return true;
    };
    const end = (outcome: Ended) => {
      isRunning = false;
      timer.cancel();
      resolve(error === undefined ? outcome : { error });
    };
    tracing
      .step(job, name, attempt, () =>
        ports.stepScope ? ports.stepScope.run(rejectCall, () => run(context)) : run(context),
      )
      .then(
        (result) => end({ result }),
        (thrown: unknown) => end({ error: thrown, isRejected }),
      );
  });
}

function storedErrorOf(error: unknown): StoredError {
  const { name, message, code } = (error ?? {}) as { name?: unknown; message?: unknown; code?: unknown };
  return {
    name: typeof name === "string" ? name.slice(0, 100) : "Error",
    message: causeText(typeof message === "string" ? message : error),
    code: typeof code === "string" ? code.slice(0, 100) : Number.isFinite(code) ? (code as number) : undefined,
    stack: describeFailure(error)?.slice(0, stackLengthMax),
  };
}
