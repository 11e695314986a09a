// SNS topics and subscriptions as the catalog stores them. Format: docs/formats/sqs.md.

import type { CatalogTable } from "@varve/api";
import type { Gateway, JsonTable, Named, NamedRegistry, NamedResources, Row } from "@varve/gateway";
import { featureLevels, requireFeature } from "@varve/model";
import { KeyedMutex, ThrottledLogger } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { snsClusterSubscriptionsMax, snsTopicsMax } from "../limits.ts";
import { logNameOf } from "./names.ts";

export type Attributes = Readonly<Record<string, string>>;

export interface TopicDefinition {
  readonly attributes: Attributes;
  readonly tags: Readonly<Record<string, string>>;
}

export type Topic = Named<TopicDefinition>;

export interface Subscription {
  /** The id of the topic's entry. A row with another belongs to a deleted namesake. */
  readonly topicEntryId: string;
  /** The queue's ARN, as the subscriber gave it. */
  readonly endpoint: string;
  readonly attributes: Attributes;
  /** The user whose ACLs apply to the deliveries. */
  readonly owner: Principal;
}

export interface Sns {
  readonly topics: NamedRegistry<TopicDefinition>;
  readonly subscriptions: JsonTable<Subscription>;
  /** Held by a publish to a FIFO topic, for each of its message groups. */
  readonly groupMutex: KeyedMutex;
  /** @throws {ClusterError} until the cluster may store topics. */
  requireLevel(): void;
  /** Counts and logs the messages of a subscription whose queue is deleted. */
  reportSkipped(subscription: Row<Subscription>, count: number): void;
}

const tableOf = (name: string, entriesMax: number): CatalogTable => ({
  name,
  shardBy: "table",
  entriesMax,
  bytesMax: 67_108_864,
});
const skipLogIntervalMs = 10_000;

export function openSns({ ports, node }: Gateway, named: NamedResources): Sns {
  const skipped = ports.metrics.counter({
    name: "varve_sqs_skipped_deliveries_total",
    help: "SNS messages that a subscription did not get, because its queue is deleted.",
  });
  const log = new ThrottledLogger(ports, { intervalMs: skipLogIntervalMs });
  return {
    // A topic takes two keys.
    topics: named.registry("sqs", tableOf("sns.topics", 2 * snsTopicsMax), (name) => ({ topic: logNameOf(name) })),
    subscriptions: named.table(tableOf("sns.subscriptions", snsClusterSubscriptionsMax)),
    groupMutex: new KeyedMutex(),
    requireLevel: () => requireFeature("SNS", featureLevels.snsTopics, node.featureLevel),
    reportSkipped({ key, value: { endpoint } }, count) {
      skipped.add(count);
      const fields = { subscription: key, endpoint };
      log.warn("the queue of an SNS subscription is deleted; create the queue, or unsubscribe it", fields);
    },
  };
}
