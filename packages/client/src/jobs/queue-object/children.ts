// Reads the endings and results of a parent's children.

import { type Offset, parseFlowNode, queueHeaders, workerHeaders } from "@varve/model";
import type { Job } from "../../log/job-records/job.ts";
import { textOf } from "../../log/job-records/job-fields.ts";
import { InvalidValueError } from "../../log/typed/errors.ts";
import { decodeStoredResult } from "../../log/typed/job-results.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import { JobError, toStatus, unknownStatus } from "../handles/job-status.ts";
import type { JobKinds } from "./job-kinds.ts";
import type { AnyJobs, ChildJob } from "./queue-options.ts";

/** The errors that `childrenOf` has thrown because this worker's schema rejected a child job's result. */
const invalidResults = new WeakSet<Error>();
const causesMax = 8;

/**
 * Checks whether a handler failed because `job.children()` found a child job's result that does not
 * match its schema.
 * @returns that validation error, if it is `thrown` itself or in its chain of causes.
 */
export function invalidChildResultIn(thrown: unknown): Error | undefined {
  for (let error = thrown, depth = 0; error instanceof Error && depth < causesMax; error = error.cause, depth += 1)
    if (invalidResults.has(error)) return error;
  return undefined;
}

/**
 * Reads how each child of a parent job has ended, with its decoded result.
 * @throws {JobError} if a result is missing, or a child has failed and the parent may not continue.
 * @throws {InvalidValueError} if this worker's schema rejects a result.
 */
export async function childrenOf(lookups: JobLookups, kinds: JobKinds, parent: Job): Promise<ChildJob<AnyJobs>[]> {
  const node = parseFlowNode(textOf(parent, queueHeaders.flow) ?? "");
  if (node === undefined || node.children.length === 0) return [];
  const { topic, partition } = parent;
  const names = textOf(parent, workerHeaders.childNames)?.split(",") ?? [];
  const [originTopicId, , originOffset = parent.offset] = textOf(parent, queueHeaders.origin)?.split(" ") ?? [];
  if (
    originTopicId !== undefined &&
    originTopicId !== (await lookups.context.metadata.resolve(topic, parent.signal)).topicId
  ) {
    // This parent is the copy of a redriven one, whose offsets mean other jobs here.
    throw new JobError(`child ${names[0]}, which ran in another topic than ${topic},`, unknownStatus);
  }
  const root = Number(originOffset) - node.index;
  const positions = node.children.map((index) => ({ topic, partition, offset: (root + index) as Offset }));
  const jobs = await lookups.endingsOf(topic, positions, parent.leaderEpoch, parent.signal);
  return Promise.all(
    positions.map(async (position, at) => {
      const name = names[at] ?? "";
      const what = `child ${name} at ${topic}-${partition} offset ${position.offset}`;
      const status = jobs[at] === undefined ? unknownStatus : toStatus(jobs[at]);
      const { state } = status;
      const isLost = state === "unknown" || state === "finished" || status.resultError !== undefined;
      if (state === "accepted" && !isLost) {
        const format = kinds.resultFormatOf(name);
        try {
          return {
            name,
            position,
            state,
            result: format ? await decodeStoredResult(format, jobs[at]!.result) : status.result,
          };
        } catch (error) {
          if (error instanceof InvalidValueError) invalidResults.add(error);
          if (status.result !== undefined) throw error;
          throw new JobError(what, {
            ...status,
            resultError: "its handler returned nothing, or its worker has no result schema for this name",
          });
        }
      }
      const error = new JobError(what, status);
      if (isLost || state === "accepted" || node.onChildFailure !== "continue") throw error;
      return { name, position, state, error: status.error ?? error.message };
    }),
  );
}
