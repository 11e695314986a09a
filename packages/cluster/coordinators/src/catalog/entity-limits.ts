// How a table's entries count against the limits on one entity. The shard's leader counts them as it loads, so a
// full entity is reported even if no node has loaded the table's gateway. docs/formats has the layouts of the keys.

import type { CatalogEntry, catalogEntityLimits } from "@varve/api";
import { decodeJson } from "@varve/model";
import { type Holder, type PerEntityLimitName, resourceHolder } from "@varve/runtime";

export interface EntityLimit {
  readonly limit: PerEntityLimitName;
  readonly max: keyof typeof catalogEntityLimits;
  /** Matches the catalog keys that count against the limit. Its first group captures the entity. */
  readonly keys: RegExp;
  /** Returns how much an entry counts against the limit. By default it counts as 1. */
  amountOf?(entry: CatalogEntry): number;
  holderOf(entity: string, amount: number): Holder;
}

const bytesOf = ({ value }: CatalogEntry) => value.length;
const revisionsOf = ({ value }: CatalogEntry) =>
  (decodeJson(value) as { readonly revisions: readonly unknown[] }).revisions.length;

/** Builds the function that names an entity in a health finding, for a kind of entity that has no ACLs of its own. */
const named = (kind: string) => (entity: string, amount: number) => ({
  name: `${kind} ${JSON.stringify(entity)}`,
  amount,
});

const pubsubSchema: Pick<EntityLimit, "keys" | "holderOf"> = {
  keys: /^(projects\/[^/]+\/schemas\/.+)/,
  holderOf(schema, amount) {
    const [, project, , id] = schema.split("/");
    return { ...named("schema")(schema, amount), resource: { type: "group", name: `pubsub.${project}.-schema.${id}` } };
  },
};

const pulsarTopic: Pick<EntityLimit, "keys" | "holderOf"> = {
  // With its id, since a deleted topic leaves its versions until a namesake registers one.
  keys: /^([^\0]+\0[^\0]+)\0/,
  holderOf: (topic, amount) => resourceHolder("topic", topic.split("\0")[0]!, amount),
};

const limitsByTable: Readonly<Record<string, readonly EntityLimit[]>> = {
  "amqp-declarations": [
    { limit: "amqp-policies", max: "policiesPerHost", keys: /^policy\0([^\0]*)\0/, holderOf: named("virtual host") },
  ],
  "pubsub.schemas": [
    { ...pubsubSchema, limit: "pubsub-schema-revisions", max: "pubsubSchemaRevisions", amountOf: revisionsOf },
    { ...pubsubSchema, limit: "pubsub-schema-bytes", max: "pubsubSchemaBytes", amountOf: bytesOf },
  ],
  "pulsar-schemas": [
    { ...pulsarTopic, limit: "pulsar-schema-versions", max: "pulsarSchemaVersions" },
    { ...pulsarTopic, limit: "pulsar-schema-bytes", max: "pulsarTopicSchemasBytes", amountOf: bytesOf },
  ],
  schemas: [
    {
      limit: "subject-versions",
      max: "versionsPerSubject",
      keys: /^i\/version\/\d+\/(.*)/s,
      holderOf: (subject, amount) => ({
        ...named("subject")(subject, amount),
        resource: { type: "topic", name: subject.replace(/(?<=.)-(key|value)$/, "") },
      }),
    },
  ],
  "sns.subscriptions": [
    {
      limit: "sns-subscriptions",
      max: "snsSubscriptionsPerTopic",
      keys: /^(.+):/,
      holderOf: (topic, amount) => ({
        ...named("SNS topic")(topic, amount),
        resource: { type: "topic", name: topic === "fifo" ? "sns.fifo.topic" : `sns.${topic}` },
      }),
    },
  ],
  "temporary-queues": [
    {
      limit: "shared-subscriptions",
      max: "temporaryQueuesPerUser",
      keys: /^created\0(.*)\0/s,
      holderOf: named("user"),
    },
  ],
};

export const catalogEntityLimitNames: readonly PerEntityLimitName[] = Object.values(limitsByTable).flatMap((limits) =>
  limits.map(({ limit }) => limit),
);

export function entityLimitsOf(table: string): readonly EntityLimit[] {
  return Object.hasOwn(limitsByTable, table) ? limitsByTable[table]! : [];
}
