// Creates a topic that the SDK needs for its own use, such as a dead-letter topic.

import { ClusterError, toFailure } from "@varve/model";
import { Backoff } from "@varve/runtime";
import type { ClientContext } from "../client-context.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { Admin } from "./admin.ts";
import type { TopicSpec } from "./admin-options.ts";

/** @param need starts the error for a user who may not see the topic. */
export async function createTopicIfMissing(
  context: ClientContext,
  spec: TopicSpec,
  need: string,
  signal: AbortSignal,
): Promise<void> {
  const admin = new Admin(context);
  const [described] = await admin.describeTopics([spec.name], { signal });
  if (described!.kind === "ok") return;
  // A user who cannot see the topic cannot use it either, even after creating it.
  const { code, message } = described!.failure;
  if (code === "TOPIC_AUTHORIZATION_FAILED") throw new ClusterError(code, `${need}: ${message}`);
  const backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
  try {
    await retryIndefinitely(context, backoff, signal, () => admin.createTopic(spec, { signal }));
  } catch (error) {
    if (toFailure(error).code !== "TOPIC_ALREADY_EXISTS") throw error;
  }
}
