// Starts a plan and follows it to its end. The controller runs it, so both outlast a failover.

import { type BalancePreview, type BalanceStatus, ClusterError, type Varve } from "@varve/client";
import { errorTable } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import { warnOfTinyRate } from "../../terminal/rate-hint.ts";
import type { PlanFlags } from "./flags.ts";
import { previewText, statusText } from "./plan-text.ts";

const pollIntervalMs = 250;
const reportIntervalMs = 5_000;
/** The most attempts for one call about a rebalancing plan. Each lasts up to --timeout. */
const attemptsMax = 6;

export interface PlanResult {
  readonly plan: BalancePreview;
  /** The plan's final status. Undefined if no plan was started, or the command did not wait. */
  readonly status: BalanceStatus | undefined;
}

/** Starts a rebalancing plan. Prints the plan and its progress, unless the format is JSON. */
export async function runPlan(
  invocation: Invocation<PlanFlags>,
  varve: Varve,
  start: () => Promise<BalancePreview>,
): Promise<PlanResult> {
  const { flags, output, say, signal } = invocation;
  warnOfTinyRate(say, "throttle", flags.throttle);
  const plan = await withRetries(varve, start, signal);
  const isText = flags.format === "text";
  if (isText && plan.brokers.length > 0) output.print(previewText(plan));
  await output.flush();
  if (plan.planId === undefined) return { plan, status: undefined };
  if (!flags.detach) return { plan, status: await followPlan(invocation, varve, plan.planId) };
  if (isText) output.print("started; `varve cluster balance --status` shows the progress");
  return { plan, status: undefined };
}

/**
 * Waits for a rebalancing plan to end.
 * @returns the final status, which it also prints unless the format is JSON.
 * @throws {CommandError} if another plan has replaced this one.
 */
export async function followPlan(
  { flags, output, say, signal }: Invocation<PlanFlags>,
  varve: Varve,
  planId: number,
): Promise<BalanceStatus> {
  const isText = flags.format === "text";
  let [reportedMs, reportedObstacles] = [Number.NEGATIVE_INFINITY, ""];
  try {
    for (; ; await sleep(varve.raw.ports.clock, pollIntervalMs, signal)) {
      const status = await withRetries(varve, () => varve.admin.balancing.status({ signal }), signal);
      if (status === undefined) continue;
      if (status.planId !== planId)
        throw new CommandError("conditionNotMet", `another plan has started: ${statusText(status)}`);
      if (status.state !== "running") {
        if (isText) output.print(statusText(status));
        return status;
      }
      const obstacles = status.obstacles.join();
      if (!isText || (obstacles === reportedObstacles && performance.now() - reportedMs < reportIntervalMs)) continue;
      [reportedMs, reportedObstacles] = [performance.now(), obstacles];
      say(statusText(status));
    }
  } catch (error) {
    if (isText && !(error instanceof CommandError))
      say("varve: the plan goes on; `varve cluster balance --status` shows it, and `--cancel` ends it");
    signal.throwIfAborted();
    throw error;
  }
}

export function exitOfStatus(status: BalanceStatus | undefined): number {
  return status?.state === "cancelled" ? exitCodes.conditionNotMet.code : exitCodes.ok.code;
}

/** Repeats a call after retriable errors. The call must be idempotent. */
async function withRetries<T>(varve: Varve, call: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ClusterError) || !errorTable[error.code].retriable || attempt === attemptsMax) throw error;
    }
    await sleep(varve.raw.ports.clock, attempt * pollIntervalMs, signal);
  }
}
