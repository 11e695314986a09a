// Looks up one incarnation of a topic, for a caller whose own metadata is newer than the client's.

import { ClusterError, ignoring, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";

/** Ties a call to one topic id, so that it never reaches an older or newer topic of the same name. */
export interface TopicPin {
  readonly topicId: TopicId;
  /** False once the caller knows that the topic was deleted. */
  exists(): boolean;
}

type TopicMetadata = Awaited<ReturnType<ClientContext["metadata"]["resolve"]>>;

const lagMsMax = 5_000;
const backoffMs = 20;

/**
 * Returns a topic's metadata. With a `pin`, waits while lagging brokers show no topic of that name, or
 * one with another id.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION once the topic is deleted; LEADER_NOT_AVAILABLE
 * after 5 s.
 */
export async function resolvePinned(
  { metadata, ports: { clock } }: ClientContext,
  topic: string,
  pin: TopicPin | undefined,
  signal: AbortSignal | undefined,
): Promise<TopicMetadata> {
  if (pin === undefined) return metadata.resolve(topic, signal);
  const startMs = clock.monotonicMs();
  for (let isFirst = true; pin.exists(); isFirst = false) {
    const known = await (isFirst ? metadata.resolve(topic, signal) : metadata.resolveFresh(topic, signal)).catch(
      ignoring("UNKNOWN_TOPIC_OR_PARTITION"),
    );
    if (known?.topicId === pin.topicId) return known;
    if (clock.monotonicMs() - startMs >= lagMsMax)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `not every broker knows topic ${topic} yet`);
    if (!isFirst) await sleep(clock, backoffMs, signal);
  }
  throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} was deleted`);
}
