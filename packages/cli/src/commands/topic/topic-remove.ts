// `varve topic rm`: deletes topics. Without --yes it prints the plan and exits with 7.

import type { Outcome, TopicDescription } from "@varve/client";
import { internalTopicContents, pipelineDeletionWarning } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { exitOfItems } from "../../failures/failure.ts";
import { exitOfPlan } from "../plan.ts";
import type { topicRemoveFlags } from "./topic-flags.ts";

type Flags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags & typeof topicRemoveFlags;

interface Result {
  readonly name: string;
  readonly topicId?: string;
  readonly deleted: boolean;
  /**
   * The stream pipeline that owns the topic. It is set only in a preview; in a real deletion the SDK gives the
   * warning.
   */
  readonly pipeline?: TopicDescription["pipeline"];
  readonly error?: { readonly code: string; readonly message: string };
}

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const shouldDelete = flags.yes && !flags["dry-run"];
  const names = [...new Set(args)];
  const outcomes: readonly Outcome<Pick<TopicDescription, "name" | "topicId" | "pipeline">>[] = await withCluster(
    invocation,
    ({ admin }) => (shouldDelete ? admin.deleteTopics(names, { signal }) : admin.describeTopics(names, { signal })),
  );
  const results = outcomes.map((outcome, at): Result => {
    if (outcome.kind === "ok")
      return {
        name: names[at]!,
        topicId: outcome.value.topicId,
        deleted: shouldDelete,
        pipeline: outcome.value.pipeline,
      };
    return { name: names[at]!, deleted: false, error: outcome.failure };
  });
  if (flags.format === "json") output.json(results);
  else for (const result of results) output.print(lineOf(result));
  await output.flush();
  for (const { name, error, pipeline } of results) {
    if (pipeline !== undefined && flags.format !== "json")
      say(`varve: warning: ${pipelineDeletionWarning(name, pipeline)}`);
    const contents = internalTopicContents.get(name);
    if (contents !== undefined && error === undefined)
      say(`varve: warning: ${name} is an internal topic; deleting it loses ${contents}`);
  }
  const failed = outcomes.flatMap((outcome) => (outcome.kind === "failed" ? [outcome.failure] : []));
  if (failed.length > 0) return exitOfItems(failed, outcomes.length, say);
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}

function lineOf({ name, topicId, deleted, error }: Result): string {
  if (error !== undefined) return `${name}: ${error.message} (${error.code})`;
  return `${name} ${deleted ? "deleted" : "would be deleted with all its records"} (id ${topicId})`;
}
