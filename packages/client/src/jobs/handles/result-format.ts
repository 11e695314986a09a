// Checks the typed topic by which `varve.job` decodes a job's result.

import { ClusterError } from "@varve/model";
import { isTopic, type Topic } from "../../log/typed/topic.ts";
import type { ValueFormat } from "../../log/typed/values.ts";

/**
 * The schema and codec of the job results of a typed topic.
 * @throws {ClusterError} INVALID_CONFIG unless the topic has a `result` schema.
 */
export function resultFormatOf(topic: Topic): ValueFormat {
  if (isTopic(topic) && topic.result !== undefined) return topic.result;
  throw new ClusterError("INVALID_CONFIG", "the third argument of job is a topic(name, schema, { result: schema })");
}
