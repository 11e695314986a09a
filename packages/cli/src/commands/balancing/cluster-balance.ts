// `varve cluster balance`: previews or runs a balance, and shows, slows or cancels the running plan.

import type { BalanceStatus, Varve } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { warnOfTinyRate } from "../../terminal/rate-hint.ts";
import { isApproved } from "../plan.ts";
import type { balanceFlags } from "./flags.ts";
import { statusText } from "./plan-text.ts";
import { exitOfStatus, followPlan, runPlan } from "./run-plan.ts";

type BalanceInvocation = Invocation<typeof balanceFlags>;

export async function run(invocation: BalanceInvocation): Promise<number> {
  const { flags } = invocation;
  const actions = [flags.status, flags.cancel, flags["set-throttle"] !== undefined].filter(Boolean).length;
  const startsPlan = flags["dry-run"] || flags.detach || flags.throttle !== undefined;
  if (actions > 1 || (actions === 1 && startsPlan))
    throw new UsageError([
      "--status, --cancel and --set-throttle exclude each other, --dry-run, --detach and --throttle",
    ]);
  if (flags.wait && !flags.status) throw new UsageError(["--wait needs --status; --yes waits by itself"]);
  return withCluster(invocation, (varve) => (actions === 0 ? balance(invocation, varve) : manage(invocation, varve)));
}

async function balance(invocation: BalanceInvocation, varve: Varve): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const options = { validateOnly: !isApproved(flags), throttleBytesPerSecond: flags.throttle, signal };
  const { plan, status } = await runPlan(invocation, varve, () => varve.admin.balancing.balance(options));
  if (flags.format === "json") output.json({ ...plan, planId: plan.planId ?? null, status: status ?? null });
  else if (options.validateOnly) {
    const running = await varve.admin.balancing.status({ signal });
    if (running?.state === "running") say(`varve: this counts running moves as done; ${statusText(running)}`);
    else if (plan.moves + plan.leaderChanges === 0) say("varve: the cluster is balanced");
    else say("varve: nothing was changed; --yes runs this plan");
  }
  return exitOfStatus(status);
}

async function manage(invocation: BalanceInvocation, varve: Varve): Promise<number> {
  const { flags, output, signal } = invocation;
  const { balancing } = varve.admin;
  const rate = flags["set-throttle"];
  warnOfTinyRate(invocation.say, "set-throttle", rate);
  let status: BalanceStatus | undefined;
  if (flags.cancel) status = await balancing.cancel({ signal });
  else status = await (rate === undefined ? balancing.status({ signal }) : balancing.setThrottle(rate, { signal }));
  if (flags.wait && status !== undefined) status = await followPlan(invocation, varve, status.planId);
  else if (flags.format === "text") output.print(status ? statusText(status) : "no balance or decommission has run");
  if (flags.format === "json") output.json({ status: status ?? null });
  return flags.wait ? exitOfStatus(status) : exitCodes.ok.code;
}
