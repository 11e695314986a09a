// The permissions for single jobs. As for peeking, the caller must be able to read the group and the job's topic.

import type { JobApi, JobDescription, JobPosition } from "@varve/api";
import { throwIfFailed } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import type { TopicAccess } from "./topic-access.ts";

export function guardJobs(jobs: JobApi, caller: Caller, topics: TopicAccess): JobApi {
  async function requireReader(
    groupId: string,
    positions: readonly (JobPosition | undefined)[],
    signal: AbortSignal,
  ): Promise<void> {
    caller.require("read", { type: "group", name: groupId });
    const topicIds = new Set(positions.flatMap((position) => position?.id.topicId ?? []));
    const references = [...topicIds].map((topicId) => ({ topicId }));
    await topics.learn(references, signal);
    for (const topic of references) throwIfFailed(topics.check("read", topic));
  }

  /**
   * Removes what the caller may not see from a job's description. The job that ran in place of a duplicate may be
   * in another topic.
   */
  function redacted(job: JobDescription): JobDescription {
    const name = job.original?.topicName;
    return name === undefined || caller.allows("read", { type: "topic", name }) ? job : { ...job, original: undefined };
  }

  return {
    async describeJob(lookup, signal) {
      await requireReader(lookup.groupId, [lookup.position], signal);
      const job = await jobs.describeJob(lookup, signal);
      // Only the response tells where an id leads.
      await requireReader(lookup.groupId, [job.position], signal);
      return redacted(job);
    },
    async locateDeadLetters(query, signal) {
      await topics.learn([query.id], signal);
      throwIfFailed(topics.check("read", query.id));
      return jobs.locateDeadLetters(query, signal);
    },
    async awaitJobs(request, signal) {
      const positions = request.jobs.map(({ position }) => position);
      await requireReader(request.groupId, positions, signal);
      const response = await jobs.awaitJobs(request, signal);
      // A permission may have been revoked during the long poll.
      await requireReader(request.groupId, positions, signal);
      return { ...response, updates: response.updates.map(({ index, job }) => ({ index, job: redacted(job) })) };
    },
  };
}
