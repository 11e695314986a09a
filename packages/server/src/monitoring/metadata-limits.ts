// Watches the controller's limits on the cluster's metadata. Every broker has that metadata, and reports them.

import type { Broker } from "@varve/broker";
import {
  brokersMax,
  configuredGroupsMax,
  partitionsMax,
  removedTopicsMax,
  replicasMax,
  topicPartitionsMax,
  topicsMax,
} from "@varve/controller";
import { emptyImage, type MetadataImage, type TopicImage } from "@varve/metadata";
import { accessKeysMax, accessKeysPerUserMax, aclsMax, quotasMax, usersMax } from "@varve/model";
import { EntityAmounts, type Holder, resourceHolder, type StateLimitName } from "@varve/runtime";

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
  const entities = new MetadataEntities();
  const current = () => entities.updatedTo(broker.image);
  watch("access-keys", accessKeysMax, () => current().accessKeyCount);
  const topicOf = (name: string, amount: number) => resourceHolder("topic", name, amount);
  const userOf = (name: string, amount: number) => ({ name: `user ${JSON.stringify(name)}`, amount });
  broker.limits.watch("topic-partitions", () => [
    current().partitions.limitUse("topic-partitions", topicPartitionsMax, topicOf),
  ]);
  broker.limits.watch("user-access-keys", () => [
    current().accessKeys.limitUse("user-access-keys", accessKeysPerUserMax, userOf),
  ]);
}

/**
 * Counts the items, such as partitions and access keys, that each topic and user has in the metadata. An update
 * takes time in proportion to the changes since the last.
 */
class MetadataEntities {
  readonly partitions = new EntityAmounts();
  readonly accessKeys = new EntityAmounts();
  accessKeyCount = 0;
  #topics = emptyImage.topics;
  #users = emptyImage.users;

  updatedTo({ topics, users }: MetadataImage): this {
    // Amounts are added, since a recreated topic is both removed and added under one name, in either order.
    for (const change of topics.changesSince(this.#topics)) {
      if (change.kind !== "added") this.partitions.add(change.before.name, -change.before.partitions.size);
      if (change.kind !== "removed") this.partitions.add(change.after.name, change.after.partitions.size);
    }
    for (const change of users.changesSince(this.#users)) {
      const before = change.kind === "added" ? 0 : (change.before.accessKeys?.length ?? 0);
      const after = change.kind === "removed" ? 0 : (change.after.accessKeys?.length ?? 0);
      this.accessKeys.set(change.key, after);
      this.accessKeyCount += after - before;
    }
    [this.#topics, this.#users] = [topics, users];
    return this;
  }
}
