// Plans or makes the change of `varve job cancel`, `retry` or `discard`.

import type { JobChange, JobDetails } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { CommandError } from "../../failures/failure.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import { findJob, type JobFlags, jobNameOf, jobRefOf } from "./job-ref.ts";

export type ChangeJobFlags = JobFlags & typeof changeFlags;
type Action = "cancel" | "retry" | "discard";
type Outcome = JobChange["outcome"];

/**
 * For each action of `varve job`, its outcome by the job's state. The action does not apply in a state that is not
 * listed.
 */
const plans: Readonly<Record<Action, Partial<Record<Outcome, Outcome>>>> = {
  cancel: { ready: "cancelled", delayed: "cancelled", blocked: "cancelled" },
  retry: { delayed: "promoted", "dead-lettered": "redriven" },
  discard: { "dead-lettered": "discarded" },
};
const advice: Readonly<Record<Action, Partial<Record<Outcome, string>>>> = {
  cancel: { locked: "--force cancels a running job", "dead-lettered": "use `varve job discard`" },
  retry: {},
  discard: { ready: "use `varve job cancel`", delayed: "use `varve job cancel`" },
};

export async function changeJob(
  invocation: Invocation<ChangeJobFlags>,
  action: Action,
  { force = false, restart = false }: { readonly force?: boolean; readonly restart?: boolean } = {},
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const details = await findJob(invocation);
  if (restart && details.job?.state === "delayed") {
    const help = "Without --restart, it is due now and keeps its steps.";
    throw new CommandError("conditionNotMet", `${jobNameOf(invocation)} is delayed, and only a dead letter restarts`, {
      help,
    });
  }
  const dryRun = !isApproved(flags);
  const options = {
    deadLetterTopic: flags["dead-letter-topic"],
    signal,
    ...(force && { force }),
    ...(restart && { restart }),
  };
  const { changed, outcome } = dryRun
    ? planOf(details, action, force)
    : await withCluster(invocation, (varve) => varve.job(args[0]!, jobRefOf(invocation))[action](options));
  const name = jobNameOf(invocation);
  if (flags.format === "json") output.json({ groupId: args[0], dryRun, changed, outcome });
  else if (changed)
    output.print(`${name} ${dryRun ? "would be" : "is"} ${outcome === "promoted" ? "due now" : outcome}`);
  if (changed) return exitOfPlan(invocation, `nothing was changed; add --yes to ${action}`);
  await output.flush();
  say(
    [`varve: ${name} is ${outcome}, so there is nothing to ${action}`, advice[action][outcome] ?? []].flat().join("; "),
  );
  return exitCodes.conditionNotMet.code;
}

function planOf({ job }: JobDetails, action: Action, force: boolean): { changed: boolean; outcome: Outcome } {
  const state = job?.state ?? "finished";
  const planned = force && state === "locked" ? "cancelled" : plans[action][state];
  return { changed: planned !== undefined, outcome: planned ?? state };
}
