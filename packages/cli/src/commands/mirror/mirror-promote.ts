// `varve mirror promote`: makes a mirror's topics writable. Without --yes it prints the plan and exits with 7.

import type { Admin, MirrorStatus } from "@varve/client";
import { ClusterError, topicMatcher, topicPatternProblem } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { counted, printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { promoteFlags } from "./flags.ts";
import { behindText, credentialsNote, findMirror, problemLines, warningLines } from "./status.ts";

type Flags = typeof formatFlags &
  typeof connectionFlags &
  typeof timeoutFlags &
  typeof promoteFlags &
  typeof changeFlags;

const reportIntervalMs = 5_000;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const promoted = isApproved(flags);
  const mirror = await withCluster(invocation, async ({ admin, raw }) => {
    const found = await narrow(admin, findMirror(await admin.mirrors.list({ signal }), args[0]!), flags.topics, signal);
    if (!promoted) return found;
    const expiry = new AbortController();
    const timer = raw.ports.clock.setTimer(flags.wait, () => expiry.abort());
    let [waitsFor, reportedMs] = ["", performance.now()];
    const onWait = (cause: string) => {
      waitsFor = printable(cause);
      if (flags.format === "json" || performance.now() - reportedMs < reportIntervalMs) return;
      reportedMs = performance.now();
      say(`varve: waiting: ${waitsFor}`);
    };
    await admin.mirrors
      .promote(found.name, {
        force: flags.force,
        topics: flags.topics,
        onWait,
        signal: anySignal([signal, expiry.signal]),
      })
      .catch((error: unknown) => {
        if (!expiry.signal.aborted) throw error;
        const help =
          "`varve mirror status` shows whether the promotion has begun; it then ends by itself. If the source is lost, add --force.";
        throw new CommandError("conditionNotMet", `mirror ${found.name} is not promoted yet: ${waitsFor}`, { help });
      })
      .finally(() => timer.cancel());
    return found;
  });
  const { name, topicCount, lag, behindMs, warnings } = mirror;
  // A promotion without --force has waited for the schemas.
  const isComplete = promoted && !flags.force;
  const missingSchemas = isComplete ? [] : mirror.missingSchemas;
  if (flags.format === "json")
    output.json({
      name,
      promoted,
      forced: flags.force,
      topicCount,
      lag,
      behindMs,
      missingSchemas,
      warnings: isComplete ? [] : warnings,
    });
  else {
    const lines = [`${promoted ? "promoted" : "would promote"} ${counted(topicCount, "topic")} of mirror ${name}`];
    if (flags.force && mirror.isPaused) lines.push("left in the source: all since the mirror was paused");
    else if (flags.force)
      lines.push(
        `left in the source: ${counted(lag, "offset")} as of its last response, and all since; age of the last complete copy: ${behindText(mirror)}`,
      );
    // The problems' advice no longer applies once the mirror is gone.
    const incomplete = mirror.topics.filter(({ state }) => state === "paused" || state === "failing");
    const names = incomplete.map((topic) => printable(topic.name)).join(", ");
    if (!promoted) lines.push(...problemLines(mirror));
    else if (flags.force && names !== "") lines.push(`paused or failing before, so perhaps further behind: ${names}`);
    if (!isComplete) lines.push(...warningLines(mirror));
    output.print(lines.join("\n"));
    if (promoted && flags.topics === undefined) say(credentialsNote);
  }
  return exitOfPlan(invocation, "nothing was changed; add --yes to promote");
}

/** Narrows a mirror's status to the topics that match `pattern`. The lag counts only topics that the status lists. */
async function narrow(
  admin: Admin,
  mirror: MirrorStatus,
  pattern: string | undefined,
  signal: AbortSignal,
): Promise<MirrorStatus> {
  if (pattern === undefined) return mirror;
  const problem = mirror.isStandby ? "a standby is promoted as a whole" : topicPatternProblem(pattern);
  if (problem !== undefined) throw new ClusterError("INVALID_CONFIG", problem);
  const matches = topicMatcher(pattern);
  const topics = mirror.topics.filter(({ name }) => matches(name));
  let topicCount = 0;
  for (const { name } of await admin.listTopics({ signal })) {
    const entries = matches(name) ? await admin.describeConfigs(name, { signal }) : [];
    // An earlier call may have moved the topic to a mirror whose name starts with this one's.
    const isCopy = entries.some(({ key, value }) => key === "mirror.name" && `${value}.`.startsWith(`${mirror.name}.`));
    topicCount += Number(isCopy);
  }
  return { ...mirror, topics, topicCount, lag: topics.reduce((sum, { lag }) => sum + lag, 0) };
}
