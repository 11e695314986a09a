// Repeats the lookup of a job's position if another client has recreated its topic since this one cached the id.

import type { JobDescription } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import { isTopicGone } from "./job-status.ts";

/**
 * The time limit that tells apart two reasons why a job lookup may report a deleted topic. A faster
 * response suggests that the client had cached an outdated topic id, so the lookup is repeated with
 * the current id. After a slower response it is not repeated, since the job's own topic may have been
 * deleted while the lookup waited.
 */
const rejectionMsMax = 1_000;

/**
 * Runs a job lookup, and repeats it once if it used the cached id of a topic that has since been
 * recreated.
 * @param lookUp must take the topic's id from the metadata cache.
 */
export async function inCurrentTopic<Job extends JobDescription | undefined>(
  { metadata, brokers, ports }: ClientContext,
  topic: string | undefined,
  lookUp: () => Promise<Job>,
  signal: AbortSignal | undefined,
): Promise<Job> {
  const cached = topic === undefined ? undefined : metadata.get(topic);
  const startMs = ports.clock.monotonicMs();
  const first = lookUp();
  // A broker reports a deleted topic without its name, or under ACLs with an error.
  const isGone = await first.then(
    (job) => job?.state === "unknown" && job.position?.topicName === "",
    (error: unknown) => error instanceof ClusterError && isTopicGone(error),
  );
  if (!isGone || cached?.kind !== "known" || ports.clock.monotonicMs() - startMs > rejectionMsMax) return first;
  const { name, topicId } = cached;
  const [current] = await brokers.lookUp(
    `looking up topic ${name}`,
    ({ admin }, within) => admin.describeTopics([{ name }], within),
    signal,
  );
  if (current?.kind !== "ok" || current.value.topicId === topicId) return first;
  metadata.invalidate(name);
  return lookUp();
}
