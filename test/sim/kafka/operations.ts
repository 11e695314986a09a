// What the simulated Kafka producers and consumers share: their topics and their operation counter.

import type { Operation } from "../../support/workload/history.ts";
import type { ClientContext } from "../clients/client.ts";
import { complete } from "../clients/shared-state.ts";
import type { Topic } from "../clients/topics.ts";

/** Counts the operations of Kafka clients that reach a checker. */
export const kafkaOperationsCounter = "kafka.operations";

/** Never a recreated topic: a request that names its topic cannot tell the incarnations apart. */
export function pickTopic({ shared, random }: ClientContext): Topic {
  return random.pick(shared.topics.all.filter(({ plan }) => !plan.isRecreated));
}

export function completeKafka({ shared, process }: ClientContext, type: "ok" | "info", operation: Operation): void {
  complete(shared, process, type, operation);
  shared.world.trace.count(kafkaOperationsCounter);
}
