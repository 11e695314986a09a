// Feature levels: what a cluster may write once every node understands it. See docs/upgrading.md.

/** For each feature, the level that a cluster must reach before it may use that feature. */
export const featureLevels = {
  /** The first feature level, with replicated logs. A cluster without a feature level record is at this level. */
  base: 1,
  /** The feature level that adds log compaction, and consumer groups, whose offsets topic is compacted. */
  compaction: 2,
  /** The feature level that adds named listeners in broker records, which Kafka clients need to find the brokers. */
  namedListeners: 2,
  /** The feature level that adds manual replica assignments, and the Kafka topic settings that have no effect. */
  kafkaAdmin: 2,
  /**
   * The feature level at which brokers register how often their data directory has been opened (its generation),
   * which reveals a directory that was restored from a copy.
   */
  brokerGenerations: 3,
  /** The feature level that adds users, ACLs and quotas. */
  security: 3,
  /** The feature level that adds transaction markers, the transaction topic, and offsets committed in transactions. */
  transactions: 4,
  /** The feature level that adds queues, and the internal topic of their state. */
  queues: 4,
  /** From this feature level on, retention by age asks the queue coordinators first, and keeps unfinished jobs. */
  queueRetention: 5,
  /**
   * The feature level that adds classic members in a group of the consumer protocol, which a rolling switch
   * between the two needs.
   */
  mixedGroups: 5,
  /** The feature level that adds quotas for client ids. */
  clientQuotas: 5,
  /**
   * The feature level that adds the records of balancing plans and decommissioned brokers, and the calls that
   * serve them.
   */
  balancing: 5,
  /**
   * From this feature level on, heartbeats name the brokers that hang, and those lose ISR seats and leaderships
   * early.
   */
  silenceReports: 5,
  /** From this feature level on, followers serve fetches, so leaders may redirect clients to them. */
  followerReads: 5,
  /**
   * The feature level at which the transaction topic stores a random key per producer, so that a delayed attempt
   * of the producer's first init request cannot fence it.
   */
  producerKeys: 5,
  /** From this feature level on, every broker reads batches of any compression ratio, so the SDK may write them. */
  anyCompressionRatio: 5,
  /** The feature level that adds settings of the cluster, of brokers and of groups in the metadata. */
  settings: 5,
  /**
   * The feature level that adds a rate limit in the state of a partition that is being reassigned, and long lists
   * of throttled replicas.
   */
  moveThrottles: 5,
  /**
   * The feature level that adds job ids, priorities, expiry, filters, pauses, rate limits and locks of any
   * duration, with their stored state.
   */
  jobs: 5,
  /**
   * The feature level that adds the catalog, an internal topic of key-value tables for schedules, gateways and
   * more.
   */
  catalog: 5,
  /** The feature level that adds schedules in the catalog. */
  schedules: 5,
  /**
   * The feature level that adds the calls by which a node with the HTTP API reads the others' versions, disks and
   * counters.
   */
  nodeFigures: 5,
  /**
   * The feature level that adds the protocol gateways: their shared writer, their calls between nodes, and ACLs on
   * key prefixes.
   */
  protocolGateways: 5,
  /** The feature level that adds tiered topics, and their manifests in the catalog. */
  tieredStorage: 5,
  /** The feature level that adds access keys in user records. */
  accessKeys: 5,
  /** The feature level that adds the topic settings of the Pulsar gateway. */
  pulsarSettings: 6,
  /** The feature level that adds the catalog tables of Pulsar's tenants, namespaces and exclusive producers. */
  pulsarAdmin: 6,
  /** The feature level that adds the schema registry's settings `compatibilityPolicy` and `protobufMapEntries`. */
  registrySettings: 6,
  /**
   * From this feature level on, a protocol gateway gives its topic a default size limit, which removes no job that
   * a queue has yet to finish.
   */
  defaultSizeLimits: 6,
  /**
   * From this feature level on, the complete copies that a cancelled or replaced reassignment leaves behind stay
   * among the partition's adding replicas, although they are not in its target.
   */
  abandonedReplicas: 6,
  /** From this feature level on, the catalog records the purges of FIFO queues, which void deduplication ids. */
  fifoPurges: 6,
  /** The feature level that adds the recent purges and deletions of SQS queues in the catalog, for `sqs.strict`. */
  sqsCooldowns: 6,
  /** The feature level that adds SNS topics and subscriptions in the catalog. */
  snsTopics: 6,
  /** The feature level that adds Pub/Sub's schemas and IAM policies in the catalog. */
  pubsubSchemas: 6,
  /**
   * The feature level that adds three things to a queue's state, with the calls that use them: revoked locks,
   * early accepts of jobs, and where dead letters are stored.
   */
  jobHandovers: 6,
  /**
   * From this feature level on, a tiered partition's list of segments in the object store also holds the offset at
   * which the cluster's own list began.
   */
  manifestOrigins: 6,
  /**
   * From this feature level on, a queue durably notes ranges of offsets before it delivers them, so that the first
   * delivery of those jobs waits for no write.
   */
  queueReservations: 6,
  /** The feature level that adds the default delivery limit in the declaration of an AMQP quorum queue. */
  quorumDeliveryLimits: 6,
  /** The feature level at which a queue's AMQP consumers register with their priorities. */
  consumerPriorities: 6,
  /**
   * From this feature level on, the stored entry of a gateway's temporary queue says whether its share group is
   * yet to start.
   */
  temporaryQueueStarts: 6,
  /**
   * The feature level at which a listing of locked jobs can leave out those that a gateway has delivered to a live
   * connection.
   */
  unheldJobs: 6,
  /**
   * From this feature level on, every broker honours an acquire request's `ifOwner` and `follows`, and gateways
   * store whether a topic is to be deleted with the last queue that uses it.
   */
  queueOwners: 6,
  /**
   * The feature level that adds the test `lists` in a queue's filter, by which one record serves several temporary
   * AMQP queues.
   */
  listFilters: 6,
  /**
   * From this feature level on, every node accepts a node's certificate from its extra brokers, and places one
   * replica per node.
   */
  extraBrokers: 6,
  /** From this feature level on, AMQP dead letters wait for their targets in a topic of their own. */
  waitingLetters: 6,
  /**
   * The feature level that adds AMQP's stream queues, consistent-hash and local-random exchanges, declared virtual
   * hosts and policies.
   */
  amqpManagement: 6,
  /**
   * The feature level that adds flows, deduplication modes, retry options per job, limits per key, job logs,
   * history and declared policies.
   */
  jobRules: 6,
  /** The feature level that adds the calls of backups and restores, and the topic setting `restore.id`. */
  backups: 6,
  /** The feature level that adds mirrors, and their topic settings. */
  mirrors: 6,
  /**
   * From this feature level on, the metadata remembers the ids of deleted topics, and a standby (a mirror of a
   * whole cluster) deletes its copies of them.
   */
  deletedTopics: 7,
  /**
   * From this feature level on, a mirror copies a stream pipeline's changelog and repartition topics only up to
   * consistent snapshots of its source, and a coordinator tells the mirror when the pipeline's commits are
   * complete.
   */
  mirroredPipelines: 7,
  /**
   * From this feature level on, a mirror sets a consumer group's offsets to the start of each log until the
   * group's real offsets can be copied.
   */
  provisionalOffsets: 7,
  /**
   * From this feature level on, a standby (a mirror of a whole cluster) deletes the groups and offsets that its
   * source has deleted.
   */
  deletedOffsets: 7,
  /**
   * From this feature level on, a former primary that returns as a mirror lowers the offsets of groups that have
   * read or written records which it discards.
   */
  rewoundGroups: 7,
  /** The feature level that adds pausing and removing a mirror, and promoting some of its topics. */
  mirrorActions: 7,
  /**
   * The feature level that adds a mirror's OAuth login, the host name of its source's certificates, and its map of
   * principals.
   */
  mirrorLogins: 7,
  /**
   * From this feature level on, the schema registry stores the source of an imported version, and who set the mode
   * IMPORT.
   */
  importedSchemas: 7,
  /**
   * From this feature level on, a queue stores when the job locks of a fenced node expire, and those of reserved
   * and cancelled jobs, so that a leader change does not restart them.
   */
  orphanedLocks: 7,
  /**
   * From this feature level on, the cluster records that it has searched the topics of schedules after a promotion
   * or a restore. The search finds the scheduled records that exist already, so that none is produced twice.
   */
  copiedTicks: 7,
  /**
   * The feature level that adds the times of the last backups in the metadata, and the cluster's setting
   * `backup.max.age.ms`.
   */
  backupTimes: 7,
  /**
   * From this feature level on, the cursors with which clients resume paged reads and subscriptions hold leader
   * epochs.
   */
  cursorEpochs: 7,
  /** From this feature level on, the receipts of deliveries over HTTP, SQS and Pub/Sub hold leader epochs. */
  receiptEpochs: 7,
  /** From this feature level on, a promoted or restored topic starts at `successorEpochMin` or above. */
  successorEpochs: 7,
  /** The feature level that adds the paused keys of a queue. */
  pausedKeys: 7,
  /**
   * From this feature level on, a queue stores the times that a job passes on to a duplicate that replaces it: its
   * postponement and its longest wait.
   */
  inheritedWaits: 7,
  /**
   * From this feature level on, a queue stores one entry for consecutive jobs in the same state, instead of one
   * for each job.
   */
  storedRuns: 7,
  /**
   * From this feature level on, with ACLs enforced, a user needs a right in its AMQP virtual host, and a new host
   * needs a prefix of its own.
   */
  virtualHostRights: 7,
  /**
   * From this feature level on, with ACLs enforced, a new schedule cannot take a name that other users' grants
   * reserve.
   */
  reservedScheduleNames: 7,
  /**
   * From this feature level on, the pattern of an AMQP policy may start with a lookahead, which an older node
   * cannot compile.
   */
  policyLookaheads: 7,
  /**
   * From this feature level on, with ACLs enforced, a Deny in the `Policy` of an SQS queue or an SNS topic is
   * applied or rejected.
   */
  policyDenies: 7,
  /**
   * From this feature level on, the cluster stores which SNS messages have yet to be copied to their subscribed
   * queues.
   */
  snsOutbox: 7,
  /**
   * From this feature level on, the data directory has a marker file that lets crash recovery skip the fsyncs of
   * idle logs.
   */
  settledMarker: 7,
  /**
   * The feature level that adds demotions, which remove a degraded broker from leaderships and ISRs, and the
   * cluster's setting `auto.demotion.enable`.
   */
  demotions: 8,
  /** The feature level at which a queue's stored state has a compact encoding for delayed jobs. */
  packedJobs: 8,
  /** The feature level that adds records that cancel a job, with the header `varve.job.cancel`. */
  cancelRecords: 8,
  /** From this feature level on, a mirror's OAuth login can name the audience of its tokens. */
  mirrorAudiences: 8,
  /**
   * From this feature level on, the results, progress and logs of jobs are stored under record keys that later
   * jobs reuse.
   */
  noteSlots: 8,
  /** From this feature level on, a queue remembers the names of its deleted topics. */
  deletedQueueTopics: 8,
  /** From this feature level on, the schema registry stores the ids of permanently deleted schemas many to an entry. */
  erasedSchemaPages: 8,
  /**
   * From this feature level on, the catalog (the internal topic of key-value tables) stores each table's size
   * limits.
   */
  tableLimits: 8,
  /** The feature level that adds the topic setting `restore.origins`. */
  restoreOrigins: 8,
  /**
   * From this feature level on, brokers exchange reports of their memory use with all nodes, and not only with
   * those that may take over their partitions.
   */
  memoryRounds: 8,
  /** From this feature level on, the metadata has each node's memory budget, and what the node loads at its start. */
  nodeMemory: 8,
  /** From this feature level on, a consumer group stores the name of its dead-letter topic. */
  groupDeadLetters: 8,
  /**
   * From this feature level on, MQTT nodes store the offsets that offline sessions still need, and retention keeps
   * the records from there on.
   */
  sessionHolds: 8,
} as const;

/** The lowest and highest feature level at which a node can run, both inclusive. */
export interface FeatureLevelRange {
  readonly min: number;
  readonly max: number;
}

/**
 * The feature levels at which this version serves. The lowest, the *floor*, is that of the last release. Metadata of
 * lower levels is still replayed, and then raised.
 */
export const supportedFeatureLevels: FeatureLevelRange = { min: 8, max: 8 };

/** The feature level range that is assumed for a node that predates feature levels and so reports none. */
export const baseFeatureLevels: FeatureLevelRange = { min: featureLevels.base, max: featureLevels.base };
