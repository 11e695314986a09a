// SNS topics and subscriptions as the catalog stores them. Format: docs/formats/sqs.md.

import type { CatalogTable } from "@varve/api";
import type { Gateway, JsonTable, Named, NamedRegistry, NamedResources } from "@varve/gateway";
import type { Principal } from "@varve/security";
import { snsClusterSubscriptionsMax, snsTopicsMax } from "../limits.ts";
import type { RecentFindings } from "../recent-findings.ts";
import { logNameOf } from "./names.ts";
import { type Undelivered, undeliveredReporter } from "./undelivered.ts";

export type Attributes = Readonly<Record<string, string>>;

export interface TopicDefinition {
  readonly attributes: Attributes;
  readonly tags: Readonly<Record<string, string>>;
}

export type Topic = Named<TopicDefinition>;

export interface Subscription {
  /**
   * The id of the SNS topic that was subscribed to. If the topic of that name now has another id, the subscription
   * belongs to a deleted topic.
   */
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
  reportUndelivered(copy: Undelivered): void;
}

const tableOf = (name: string, entriesMax: number): CatalogTable => ({
  name,
  shardBy: "table",
  entriesMax,
  bytesMax: 67_108_864,
});

export function openSns({ ports }: Gateway, named: NamedResources, findings: RecentFindings): Sns {
  return {
    // A topic takes two keys.
    topics: named.registry("sqs", tableOf("sns.topics", 2 * snsTopicsMax), (name) => ({ topic: logNameOf(name) })),
    subscriptions: named.table(tableOf("sns.subscriptions", snsClusterSubscriptionsMax)),
    reportUndelivered: undeliveredReporter(ports, findings),
  };
}
