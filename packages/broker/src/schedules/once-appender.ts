// Lets code inside a node append a batch at most once, in the way that schedules write their ticks.

import type { OnceAppender } from "@varve/api";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import { sendTicks } from "./append-ticks.ts";

const allocationTimeoutMs = 20_000;

export function onceAppender(broker: BrokerContext): OnceAppender {
  const { clock, metadata } = broker;
  return {
    producerId: (signal) => attempt(clock, allocationTimeoutMs, signal, () => broker.producerIds.next()),
    async append(request, signal) {
      const { topicId } = request.id;
      if (!metadata.image.topics.has(topicId)) await readBarrier(broker, signal);
      if (metadata.image.topics.has(topicId)) return sendTicks(broker, request, signal);
      return { kind: "failed", failure: { code: "UNKNOWN_TOPIC_ID", message: "the topic was deleted" } };
    },
  };
}
