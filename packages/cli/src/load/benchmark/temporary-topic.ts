// Creates a benchmark's topic under a random name, and deletes it and its consumer group afterwards.

import { randomBytes } from "node:crypto";
import { type Admin, ChangeError, ClusterError, type TopicSummary } from "@varve/client";
import { ignoring } from "@varve/model";
import { segmentBytes, type Workload } from "./workload.ts";

/** How long after a benchmark's planned end retention deletes its records, in case the process was killed. */
const retentionMarginMs = 3_600_000;

/**
 * Creates a topic for a benchmark, runs the work, and deletes the topic. It takes no signal, because an abandoned
 * create or delete could leave the topic behind.
 * @param onLeftBehind called if the topic or the group could not be deleted.
 */
export async function withTemporaryTopic<T>(
  admin: Admin,
  workload: Workload,
  onLeftBehind: (kind: "topic" | "group", name: string, error: Error) => void,
  work: (topic: TopicSummary) => Promise<T>,
): Promise<T> {
  const { partitions, replicationFactor, valueBytes, batchBytes, warmupMs, durationMs, topicConfig } = workload;
  const name = `varve-bench-${randomBytes(8).toString("hex")}`;
  const config = {
    "segment.bytes": segmentBytes(workload),
    "retention.ms": warmupMs + durationMs + retentionMarginMs,
    "max.message.bytes": Math.max(valueBytes, batchBytes) + 1_048_576,
    ...topicConfig,
  };
  const remove = () =>
    admin.deleteTopic(name).catch((error: Error) => {
      if (!(error instanceof ClusterError && error.code === "UNKNOWN_TOPIC_OR_PARTITION"))
        onLeftBehind("topic", name, error);
    });
  const topic = await admin
    .createTopic({ name, partitions, replicationFactor, config })
    .catch(async (error: unknown) => {
      const mayExist =
        error instanceof ChangeError
          ? error.outcome === "unknown"
          : (error as ClusterError).code === "REQUEST_TIMED_OUT";
      if (mayExist) await remove();
      throw error;
    });
  let mayHaveGroup = workload.group;
  try {
    return await work(topic);
  } catch (error) {
    if ((error as ClusterError)?.code === "GROUP_AUTHORIZATION_FAILED") mayHaveGroup = false;
    throw error;
  } finally {
    const removal = mayHaveGroup ? admin.groups.delete(name).catch(ignoring("GROUP_ID_NOT_FOUND")) : undefined;
    await Promise.all([remove(), removal?.catch((error: Error) => onLeftBehind("group", name, error))]);
  }
}
