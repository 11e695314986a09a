// Decides which topics go with a queue object that is deleted.

import { ClusterError } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { listQueues } from "../admin/list-queues.ts";
import { isTopicGone } from "../handles/job-status.ts";
import { deadLetterTopicKey, ownTopicKey } from "../queue-state/describe.ts";
import type { QueueHost } from "./queue-host.ts";

/**
 * Lists the topics that `queue.delete` removes: the queue's topic, and `dlq.<name>` unless another queue
 * uses that too.
 * @throws {ClusterError} INVALID_CONFIG if the queue did not create its topic; NON_EMPTY_GROUP if it has
 * workers.
 */
export async function topicsToDelete(
  { admin, context }: QueueHost,
  name: string,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const queue = await admin.queues.describe(name, { signal }).catch(ignoreMissingGroup);
  const topic = await admin.describeTopic(name, { signal }).catch(ifTopicGone);
  if (topic !== undefined && topic.topicId !== queue?.config[ownTopicKey]) {
    const problem = `queue ${name} did not create its topic, which may have other readers`;
    throw new ClusterError("INVALID_CONFIG", `${problem}; use admin.queues.delete and admin.deleteTopic`);
  }
  if (queue?.members.length) throw new ClusterError("NON_EMPTY_GROUP", `queue ${name} has workers; stop them first`);
  const letters = `dlq.${name}`;
  if (queue?.config[deadLetterTopicKey] !== letters) return [name];
  const others = (await listQueues(context, signal)).filter(({ groupId }) => groupId !== name);
  if (others.some(({ deadLetterTopic }) => deadLetterTopic === letters)) return [name];
  // The listing omits the dead-letter topic of a queue that the caller may not describe.
  const unknown = others.filter(({ deadLetterTopic }) => deadLetterTopic === undefined);
  const configs = await inParallel(unknown, ({ groupId }) => admin.queues.config(groupId, { signal }));
  return configs.some((config) => config[deadLetterTopicKey] === letters) ? [name] : [name, letters];
}

export function ifTopicGone(error: unknown): undefined {
  if (!(error instanceof ClusterError && isTopicGone(error))) throw error;
}
