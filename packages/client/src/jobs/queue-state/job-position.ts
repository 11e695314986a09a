// Where a job's record is, and the text form of that: `topic:partition:offset`.

import { ClusterError } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";

export interface JobPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export function printPosition({ topic, partition, offset }: JobPosition): string {
  return `${topic}:${partition}:${offset}`;
}

/**
 * Parses the `after` option of a job list, which has the form `topic:partition:offset`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function parseCursor(after: string | undefined): JobPosition | undefined {
  if (after === undefined) return undefined;
  const [, topic, partition, offset] = /^([\w.-]+):(\d{1,10}):(\d{1,15})$/.exec(after) ?? [];
  if (topic !== undefined) return { topic, partition: Number(partition), offset: Number(offset) };
  throw new ClusterError("INVALID_CONFIG", `after is ${describeValue(after)}; pass the "next" of the previous page`);
}
