// Creates a topic that the SDK needs for its own use, such as a dead-letter topic.

import { ClusterError, type TopicId } from "@varve/model";
import { Backoff } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import type { TopicSpec } from "./topic-spec.ts";

/**
 * @param need starts the error for a user who may not see the topic.
 * @returns the topic's id if this call is known to have created it.
 */
export async function createTopicIfMissing(
  context: ClientContext,
  spec: TopicSpec,
  need: string,
  signal: AbortSignal,
): Promise<TopicId | undefined> {
  const { brokers, metadata } = context;
  const { name, partitions: partitionCount, replicationFactor } = spec;
  const [described] = await brokers.lookUp(
    "describing topics",
    ({ admin }, within) => admin.describeTopics([{ name }], within),
    signal,
  );
  if (described!.kind === "ok") return undefined;
  // A user who cannot see the topic cannot use it either, even after creating it.
  const { code, message } = described!.failure;
  if (code === "TOPIC_AUTHORIZATION_FAILED") throw new ClusterError(code, `${need}: ${message}`);
  const backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
  const config = new Map(Object.entries(spec.config ?? {}).map(([key, value]) => [key, String(value)]));
  let topicId: TopicId | undefined;
  await retryIndefinitely(context, backoff, signal, async () => {
    const [created] = await brokers.change(
      "creating topics",
      ({ admin }, within) => admin.createTopics([{ name, partitionCount, replicationFactor, config }], false, within),
      signal,
    );
    metadata.invalidate(name);
    if (created!.kind === "ok") topicId = created!.value.topicId;
    if (created!.kind === "ok" || created!.failure.code === "TOPIC_ALREADY_EXISTS") return true;
    throw new ClusterError(created!.failure.code, created!.failure.message);
  });
  return topicId;
}
