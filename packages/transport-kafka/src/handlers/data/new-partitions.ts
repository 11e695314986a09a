// Holds a write briefly while its partition is being created. A client can learn of a new topic before
// the leader has its log, and a rejection would lose acks=0 records and reorder non-idempotent ones.

import { sleep } from "@varve/runtime";
import type { RequestContext, Session } from "../../handler.ts";
import type { Produce } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";

type Topics = Request<typeof Produce>["topicData"];

const waitMsMax = 1_000;
const pollMs = 10;
/** After waiting in vain, as for a deleted topic, a connection does not wait again for this long. */
const backoffMs = 30_000;
const nextWaitMs = new WeakMap<Session, number>();

/** @returns undefined if there is nothing to wait for, so that the usual path stays synchronous. */
export function awaitNewPartitions(topics: Topics, context: RequestContext): Promise<void> | undefined {
  const pending = topics.filter((topic) => isPending(topic, context));
  if (pending.length === 0 || context.clock.monotonicMs() < (nextWaitMs.get(context.session) ?? 0)) return undefined;
  return poll(pending, context);
}

/** Ignores the signal: an acks=0 producer may have closed the connection already. */
async function poll(topics: Topics, context: RequestContext): Promise<void> {
  const { clock, session } = context;
  const deadlineMs = clock.monotonicMs() + waitMsMax;
  for (const topic of topics) {
    while (isPending(topic, context)) {
      if (clock.monotonicMs() >= deadlineMs) return void nextWaitMs.set(session, deadlineMs + backoffMs);
      await sleep(clock, pollMs);
    }
  }
}

function isPending({ name, topicId, partitionData }: Topics[number], { api, version }: RequestContext): boolean {
  const topic = api.findTopic(version >= 13 ? { topicId } : { name });
  if (topic === undefined) return true;
  const isLeader = (partition: number) => api.viewTopic(topic.name)?.partitions.get(partition)?.leader === api.settings["node.id"];
  return partitionData.some(({ index }) => api.replicaBytes({ topicId: topic.topicId, partition: index }) === undefined && isLeader(index));
}
