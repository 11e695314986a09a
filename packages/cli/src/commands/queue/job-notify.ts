// `varve job notify`: sends an event to a job with steps.

import { hasCode, tryParseJson } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import type { positionFlags, QueueFlags } from "./flags.ts";
import { jobNameOf, jobRefOf } from "./job-ref.ts";

export async function run(invocation: Invocation<QueueFlags & typeof positionFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const named = { ...invocation, args: args.slice(0, flags.at === undefined ? 2 : 1) };
  const [event, text = "null", extra] = args.slice(named.args.length);
  if (event === undefined || extra !== undefined)
    throw new UsageError(["give either the job's id or --at, and then the event's name"]);
  const data = tryParseJson(text);
  if (data === undefined) throw new UsageError([`the data must be JSON, as in '{"by":"Ada"}' or '"text"'`]);
  const [groupId, ref, name] = [args[0]!, jobRefOf(named), jobNameOf(named)];
  await withCluster(invocation, async (varve) => {
    const job = varve.job(groupId, ref);
    // The broker would store an event for a mistyped id too. A user who may only write sends it unchecked.
    const status = await job.status({ signal }).catch((error: unknown): undefined => {
      if (!hasCode(error, "GROUP_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED")) throw error;
    });
    if (status?.state === "unknown") throw new CommandError("notFound", `there is no ${name}`);
    // A dead letter's job gets the event after a redrive, and a duplicate passes it to the job in its place.
    if (status?.isFinished && status.state !== "deadLettered" && status.duplicateOf === undefined)
      throw new CommandError("conditionNotMet", `${name} is ${status.state}, so it takes no more events`);
    await job.notify(event, data, { signal });
  });
  if (flags.format === "json") output.json({ groupId, event, sent: true });
  else output.print(`sent ${printable(event)} to ${name}`);
  return 0;
}
