// Creates a topic that the SDK needs for its own use, such as a dead-letter topic.

import type { NewTopic, Outcome, TopicSummary } from "@varve/api";
import { ClusterError, type TopicId } from "@varve/model";
import { Backoff } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { publicOutcome } from "./public-outcome.ts";
import type { TopicSpec } from "./topic-spec.ts";

/**
 * Creates a topic unless it exists.
 * @param need starts the error message for a user who may not see the topic.
 * @returns the topic's id if this call is known to have created it.
 */
export async function createTopicIfMissing(
  context: ClientContext,
  spec: TopicSpec & Pick<NewTopic, "isDeadLetter">,
  need: string,
  signal: AbortSignal,
): Promise<TopicId | undefined> {
  const { brokers } = context;
  const { name, partitions: partitionCount, replicationFactor, isDeadLetter = false } = spec;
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
    const [created] = await sendNewTopics(
      context,
      [{ name, partitionCount, replicationFactor, config, isDeadLetter }],
      false,
      signal,
    );
    if (created!.kind === "ok") topicId = created!.value.topicId;
    if (created!.kind === "ok" || created!.failure.code === "TOPIC_ALREADY_EXISTS") return true;
    throw new ClusterError(created!.failure.code, created!.failure.message);
  });
  return topicId;
}

/** Sends one request to create topics, and records the new topics in the client's metadata cache. */
export async function sendNewTopics(
  { brokers, metadata }: ClientContext,
  topics: readonly NewTopic[],
  validateOnly: boolean,
  signal: AbortSignal | undefined,
): Promise<readonly Outcome<TopicSummary>[]> {
  const outcomes = await brokers.change(
    "creating topics",
    ({ admin }, within) => admin.createTopics(topics, validateOnly, within),
    signal,
  );
  for (const outcome of validateOnly ? [] : outcomes) metadata.created(outcome);
  for (const { name } of topics) metadata.invalidate(name);
  return outcomes.map(publicOutcome);
}
