// Empties a queue for good. A purge alone leaves the records, which a new queue of the same name would run again.

import { ClusterError, offsetZero } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { deleteRecords } from "../../log/admin/delete-records.ts";
import { queueOwner } from "../dead-letters/dead-letter-owner.ts";
import { discard } from "../dead-letters/redrive.ts";
import { deadLetterTopicKey, ownTopicKey, type QueueScope } from "../queue-state/describe.ts";
import { describeForPurge, purge, warnOfUnknownTopics } from "./purge.ts";

export interface EmptyOptions extends CallOptions {
  /** Empties the queue even if `varve.queue` did not create its topics. Their other readers lose the records too. */
  readonly force?: boolean | undefined;
}

export async function empty(context: ClientContext, groupId: string, { force, signal }: EmptyOptions): Promise<void> {
  const queue = await describeForPurge(context, groupId, signal);
  if (force !== true && queue.partitions.some(({ topicId }) => topicId !== queue.config[ownTopicKey])) {
    const problem = `queue ${groupId} may share its topics, and emptying it deletes their records for every reader`;
    throw new ClusterError("INVALID_REQUEST", `${problem}; pass force (--force) if that is intended, or purge it`);
  }
  // These change nothing, so that a missing permission does not leave the queue half emptied.
  const hasLetters = Boolean(queue.config[deadLetterTopicKey]);
  for (const noLetters of hasLetters ? [{ dryRun: true, limit: 1 }, { letters: [] }] : [])
    await discard(context, queueOwner(queue), { ...noLetters, signal });
  // A recreated topic may be another application's, so it keeps its records unless it has the queue's name.
  const others = queue.unreadTopics.filter((topic) => topic !== groupId);
  const read = queue.partitions.filter(({ topic }) => !others.includes(topic));
  const topics = [...new Set(read.map((each) => each.topic))];
  for (const topic of topics) await deleteRecords(context, topic, [{ partition: 0, before: offsetZero }], { signal });
  warnOfUnknownTopics(context, queue);
  if (topics.length > 0) await deleteJobs(context, groupId, { topics, signal });
  if (others.length > 0) await purge(context, groupId, { topics: others, signal });
  if (hasLetters) await discard(context, queueOwner(queue), { signal });
}

async function deleteJobs(context: ClientContext, groupId: string, scope: QueueScope): Promise<void> {
  // Only a purge by states stops the running jobs at once. The waiting ones go first, or workers would start them.
  for (const states of [
    ["ready", "delayed"],
    ["ready", "delayed", "locked"],
  ] as const)
    await purge(context, groupId, { ...scope, states });
  // The purge comes first, or the queue would report its deleted jobs as lost.
  const purged = await purge(context, groupId, scope);
  for (const [topic, partitions] of Map.groupBy(purged, (each) => each.topic)) {
    const records = partitions.map(({ partition, startOffset }) => ({ partition, before: startOffset }));
    await deleteRecords(context, topic, records, { signal: scope.signal });
  }
}
