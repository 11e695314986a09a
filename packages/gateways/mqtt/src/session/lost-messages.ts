// Finds out whether records that a stored session awaits were deleted. Its QoS 1 and 2 messages are session
// state (MQTT-4.1.0-2), so the session then ends, and Session Present tells the client.

import type { Gateway } from "@varve/gateway";
import { parseTopicFilter } from "../codec/index.ts";
import { queueingSubscriptions, type SessionState } from "../store/stored-session.ts";
import { isBefore, offsetIn } from "./matching.ts";

/**
 * Checks whether retention has deleted records that a stored session had not read. They count as lost, since they
 * may have matched.
 * @returns the cause, if the session may have lost a message.
 * @throws as `SubjectBus.logStarts`
 */
export async function findLoss(
  gateway: Gateway,
  state: SessionState,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { cursor, deliveries } = state;
  const queueing = queueingSubscriptions(state).map((each) => ({ ...each, ...parseTopicFilter(each.text)! }));
  if (queueing.length === 0) return undefined;
  const logStarts = await gateway.bus.logStarts(
    "mqtt",
    queueing.map(({ filter }) => filter),
    signal,
  );
  for (const { topicId } of cursor) {
    const isKnown = logStarts.some((topic) => topic.topicId === topicId) || gateway.hasTopicId(topicId);
    if (!isKnown) return "a topic of its subscriptions was deleted";
  }
  for (const { source } of deliveries)
    if (source !== undefined && "offset" in source && isBefore(source, logStarts))
      return deletedCause(source.topic, source.partition, source.offset);
  for (const subscription of queueing) {
    for (const name of new Set(["mqtt", ...gateway.routes.topicsOf("mqtt", subscription.filter)])) {
      const { topicId, offsets = [] } = logStarts.find((each) => each.topicId === gateway.topicOf(name)?.topicId) ?? {};
      for (const [at, logStart] of offsets.entries()) {
        const next = Math.max(offsetIn(cursor, topicId!, at), offsetIn(subscription.start, topicId!, at));
        const end = "end" in subscription ? offsetIn(subscription.end, topicId!, at) : logStart;
        if (next < Math.min(logStart, end)) return deletedCause(name, at, next);
      }
    }
  }
  return undefined;
}

export function deletedCause(topic: string, partition: number, offset: number): string {
  return `offset ${offset} of ${topic}-${partition} is gone, and the session had not finished it; see the topic's retention`;
}
