// `varve group rm`: deletes groups, or with --topic only their offsets of those topics.

import { type Admin, ClusterError, type Failure } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { exitOfItems } from "../../failures/failure.ts";
import { counted, printable } from "../../terminal/table.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { ChangeFlags } from "./flags.ts";
import { activeGroupError } from "./run-seek.ts";

interface Result {
  readonly groupId: string;
  readonly deleted: boolean;
  readonly offsetCount: number;
  readonly error?: Failure;
}

export async function run(invocation: Invocation<ChangeFlags>): Promise<number> {
  const { args, flags, output, say } = invocation;
  const results: Result[] = [];
  await withCluster(invocation, async ({ admin }) => {
    for (const groupId of new Set(args)) results.push(await remove(admin, groupId, invocation));
  });
  if (flags.format === "json") output.json(results);
  else for (const result of results) output.print(printable(lineOf(result, flags.topic)));
  await output.flush();
  const errors = results.flatMap(({ error }) => error ?? []);
  if (errors.length > 0) return exitOfItems(errors, results.length, say);
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}

async function remove({ groups }: Admin, groupId: string, { flags, signal }: Invocation<ChangeFlags>): Promise<Result> {
  const topics = flags.topic.length === 0 ? undefined : flags.topic;
  const deleted = isApproved(flags);
  try {
    const [{ members }, offsets] = await Promise.all([
      groups.describe(groupId, { signal }),
      groups.offsets(groupId, { topics, signal }),
    ]);
    if (topics === undefined && members.length > 0) throw activeGroupError(groupId, members.length);
    if (deleted)
      await (topics === undefined
        ? groups.delete(groupId, { signal })
        : groups.deleteOffsets(groupId, topics, { signal }));
    return { groupId, deleted, offsetCount: offsets.length };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { groupId, deleted: false, offsetCount: 0, error: { code: error.code, message: error.message } };
  }
}

function lineOf({ groupId, deleted, offsetCount, error }: Result, topics: readonly string[]): string {
  if (error !== undefined) return `${groupId}: ${error.message} (${error.code})`;
  const offsets = counted(offsetCount, "committed offset");
  const verb = deleted ? "deleted" : "would be deleted";
  return topics.length === 0
    ? `${groupId} ${verb} with ${offsets}`
    : `${groupId}: ${offsets} of ${topics.join(", ")} ${verb}`;
}
