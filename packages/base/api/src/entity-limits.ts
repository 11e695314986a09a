// The limits on the parts of one entity in the catalog. A gateway enforces each, and the table's leader reports its
// use.

/**
 * The limits on what one entity may store in the catalog (the cluster's internal key-value store), such as the
 * versions of one schema subject. They are properties, so that tests can scale them down.
 */
export const catalogEntityLimits = {
  temporaryQueuesPerUser: 1_000,
  policiesPerHost: 2_000,
  pubsubSchemaRevisions: 20,
  pubsubSchemaBytes: 1_048_576,
  pulsarSchemaVersions: 1_000,
  pulsarTopicSchemasBytes: 2_097_152,
  snsSubscriptionsPerTopic: 100,
  versionsPerSubject: 10_000,
} as const;
