// Watches the controller's limits on the cluster's metadata. Every broker has that metadata, and reports them.

import type { Broker } from "@varve/broker";
import {
  brokersMax,
  configuredGroupsMax,
  partitionsMax,
  removedTopicsMax,
  replicasMax,
  topicsMax,
} from "@varve/controller";
import type { MetadataImage, TopicImage } from "@varve/metadata";
import { accessKeysMax, aclsMax, quotasMax, usersMax } from "@varve/model";
import { type Holder, resourceHolder, type StateLimitName } from "@varve/runtime";

export function watchMetadataLimits(broker: Pick<Broker, "image" | "limits">): void {
  function* holdersBy(amountOf: (topic: TopicImage) => number): Iterable<Holder> {
    for (const topic of broker.image.topics.values()) yield resourceHolder("topic", topic.name, amountOf(topic));
  }
  function watch(
    limit: StateLimitName,
    max: number,
    used: (image: MetadataImage) => number,
    amountOf?: (topic: TopicImage) => number,
  ): void {
    const holders = () => (amountOf === undefined ? [] : holdersBy(amountOf));
    broker.limits.watch(limit, () => [{ place: "the cluster", used: used(broker.image), max, holders }]);
  }
  const partitionsOf = ({ partitions }: TopicImage) => partitions.size;
  const replicasOf = ({ partitions }: TopicImage) => partitions.size * (partitions.get(0)?.replicas.length ?? 0);
  watch("brokers", brokersMax, (image) => image.brokers.size);
  watch("topics", topicsMax, (image) => image.topics.size);
  watch("partitions", partitionsMax, (image) => image.partitionCount, partitionsOf);
  watch("replicas", replicasMax, (image) => image.replicaCount, replicasOf);
  watch("deleted-topics", removedTopicsMax, (image) => image.removedTopics.size);
  watch("group-settings", configuredGroupsMax, (image) => image.settings.group.size);
  watch("users", usersMax, (image) => image.users.size);
  watch("acls", aclsMax, (image) => image.acls.size);
  watch("quotas", quotasMax, (image) => image.quotas.size);
  watch("access-keys", accessKeysMax, accessKeyCount);
}

/** Cached for each version of the users. */
const accessKeyCounts = new WeakMap<MetadataImage["users"], number>();

function accessKeyCount({ users }: MetadataImage): number {
  const count =
    accessKeyCounts.get(users) ?? [...users.values()].reduce((sum, { accessKeys = [] }) => sum + accessKeys.length, 0);
  accessKeyCounts.set(users, count);
  return count;
}
