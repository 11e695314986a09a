// Holds a write briefly while its partition is being created. A client can learn of a new topic before
// the leader has its log, and a rejection would lose acks=0 records and reorder non-idempotent ones.

import type { TopicReference } from "@varve/api";
import { sleep } from "@varve/runtime";
import type { ConnectionAddresses, RequestContext } from "../../handler.ts";
import { elementsPerStep } from "../../limits.ts";
import type { Produce } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";
import { topicDenial } from "../permissions.ts";

type Topics = Request<typeof Produce>["topicData"];

const waitMsMax = 1_000;
const pollMs = 10;
/** How long a connection does not wait for unknown partitions again after waiting in vain, as for a deleted topic. */
const backoffMs = 30_000;
const nextWaitMs = new WeakMap<ConnectionAddresses, number>();

/**
 * Waits briefly for partitions that this broker does not know yet.
 * @returns undefined if there is nothing to wait for, so that the usual path stays synchronous.
 */
export function awaitNewPartitions(topics: Topics, context: RequestContext): Promise<void> | undefined {
  // The wait is a courtesy, so a huge request gets it only for its first topics and partitions.
  const pending: Topics[number][] = [];
  for (let at = 0; at < Math.min(topics.length, elementsPerStep); at += 1) {
    const topic = topics[at]!;
    if (isPending(topic, context) && topicDenial(context, "write", referenceOf(topic, context)) === undefined)
      pending.push(topic);
  }
  if (pending.length === 0 || context.clock.monotonicMs() < (nextWaitMs.get(context.connection) ?? 0)) return undefined;
  return poll(pending, context);
}

/**
 * Polls the metadata for new partitions. It ignores the signal, since an acks=0 producer may have closed the
 * connection already.
 */
async function poll(topics: Topics, context: RequestContext): Promise<void> {
  const { clock, connection } = context;
  const deadlineMs = clock.monotonicMs() + waitMsMax;
  for (const topic of topics) {
    while (isPending(topic, context)) {
      if (clock.monotonicMs() >= deadlineMs) return void nextWaitMs.set(connection, deadlineMs + backoffMs);
      await sleep(clock, pollMs);
    }
  }
}

function referenceOf({ name, topicId }: Topics[number], { version }: RequestContext): TopicReference {
  return version >= 13 ? { topicId } : { name };
}

function isPending(requested: Topics[number], context: RequestContext): boolean {
  const { api } = context;
  const topic = api.findTopic(referenceOf(requested, context));
  if (topic === undefined) return true;
  const { partitionData } = requested;
  for (let at = 0; at < Math.min(partitionData.length, elementsPerStep); at += 1) {
    const partition = partitionData[at]!.index;
    if (api.replicaBytes({ topicId: topic.topicId, partition }) !== undefined) continue;
    if (api.viewTopic(topic.name)?.partitions.get(partition)?.leader === api.settings["node.id"]) return true;
  }
  return false;
}
