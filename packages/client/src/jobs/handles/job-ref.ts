// Checks the id, receipt or position by which a caller names a job.

import { ClusterError, encodeUtf8, jobIdBytesMax, type Offset, validateTopicName } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { JobPosition, JobRef } from "./job-status.ts";

/**
 * Splits a job reference into its id, position, record timestamp and leader epoch. At least the id or
 * the position is set.
 * @throws {ClusterError} INVALID_REQUEST for a malformed reference.
 */
export function parseRef(
  ref: JobRef,
): [
  jobId: string | undefined,
  position: JobPosition | undefined,
  timestamp?: number | undefined,
  leaderEpoch?: number | undefined,
] {
  if (typeof ref !== "string" && typeof ref !== "object")
    throw invalidRef(`a job id is a string, not ${describeValue(ref)}`);
  const given: Partial<Extract<JobRef, { topic: string }>> = typeof ref === "string" ? { jobId: ref } : (ref ?? {});
  const { jobId, topic, partition, offset, timestamp } = given;
  // A receipt has its epoch only in its JSON.
  const leaderEpoch = given.leaderEpoch ?? (given as { toJSON?(): typeof given }).toJSON?.()?.leaderEpoch;
  if (jobId !== undefined) {
    const bytes = typeof jobId === "string" ? encodeUtf8(jobId).length : 0;
    if (bytes < 1 || bytes > jobIdBytesMax) throw invalidRef(`a job id is a string of 1 to ${jobIdBytesMax} bytes`);
  }
  if (offset === undefined) {
    if (jobId === undefined) throw invalidRef("this has neither a jobId nor an offset");
    return [jobId, undefined];
  }
  const isIndex = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
  if (typeof topic !== "string" || !isIndex(partition) || !isIndex(offset))
    throw invalidRef("a position is a topic name, and a partition and an offset of 0 or more");
  validateTopicName(topic);
  const position = { topic, partition, offset: offset as Offset };
  return [jobId, position, isIndex(timestamp) ? timestamp : undefined, isIndex(leaderEpoch) ? leaderEpoch : undefined];
}

export function invalidRef(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `job takes a queue, and a job id, a receipt or a position; ${problem}`);
}
