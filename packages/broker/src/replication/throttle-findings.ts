// Reports Kafka's throttle settings on topics that are not moving, where they slow every recovery.

import { effectiveSetting, type MetadataImage, type TopicImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { LocalFinding } from "../health-sources.ts";
import type { ThrottleSettings } from "./throttled-replicas.ts";

const sides = ["leader", "follower"] as const;

/**
 * Reports replication throttles that are left on topics which are not moving. Of the live brokers that have a
 * throttle rate, only the first reports.
 */
export function* leftoverThrottleFindings(
  image: MetadataImage,
  settings: ThrottleSettings,
  nodeId: NodeId,
): Iterable<LocalFinding> {
  const rateOf = (id: NodeId) =>
    Math.min(...sides.map((side) => effectiveSetting(image, settings, `${side}.replication.throttled.rate`, id)));
  const limited = [...image.brokers.values()].find(
    ({ id, isFenced }) => !isFenced && rateOf(id) < Number.MAX_SAFE_INTEGER,
  );
  if (limited?.id !== nodeId) return;
  const topics = [...image.topics.values()].filter(isThrottledAtRest);
  const [first] = topics;
  if (first === undefined) return;
  const which = topics.length === 1 ? `topic ${first.name}` : `${topics.length} topics, ${first.name} among them,`;
  yield {
    kind: "throttle-without-move",
    severity: "warning",
    what: `a throttle of ${rateOf(nodeId)} bytes/s is set on ${which} although nothing moves there; it slows replicas that catch up after a restart`,
    next: "run `kafka-reassign-partitions.sh --verify`, or unset leader.replication.throttled.replicas and follower.replication.throttled.replicas with `varve topic alter`",
    resources: [{ type: "topic", name: first.name }],
  };
}

function isThrottledAtRest({ config, partitions }: TopicImage): boolean {
  if (sides.every((side) => config[`${side}.replication.throttled.replicas`].length === 0)) return false;
  return [...partitions.values()].every(({ targetReplicas }) => targetReplicas.length === 0);
}
