// The collections that a year of this simulation is too short to fill. Each has a bound at which it evicts, and rejects nothing.

const topicIdCache = "`TopicIds` clears itself at `topicIdsCachedMax`";
const perQueue = "`PerQueue` drops deleted queues whenever its size has doubled";
const perUser = "`Quotas` drops disconnected users above `disconnectedUsersKept`";
const perRoute = "one entry for each topic of `gateway.routes`";

/** By kind of holding, as the census names it. */
export const boundedCaches: Readonly<Record<string, string>> = {
  "entries of #indexes in broker/src/queues/records/letter-index.ts":
    "the least recently used go above `indexBytesMax`",
  "entries of #sequences in broker/src/schedules/outbox.ts": "a new producer id above `sequencesMax`",
  "entries of #addresses in client/src/connection/brokers/coordinator-calls.ts": "cleared at `cachedIdsMax`",
  "entries of #statusAtMs in client/src/connection/brokers/broker-order.ts": "one entry for each current broker",
  "entries of #topics in client/src/connection/metadata/metadata-cache.ts": "the oldest go above `topicsMax`",
  "entries of #newest in client/src/connection/metadata/topic-ids.ts": "the oldest go above `topicsMax`",
  "entries of #lookups in client/src/log/job-records/job-checks.ts": "cleared at `topicsMax`",
  "entries of #entries in gateways/core/src/fairness/sized-cache.ts": "the least recently used go above its allowance",
  "entries of #destinations in gateways/core/src/named-queues/writes.ts":
    "drops deleted topics whenever its size has doubled",
  "entries of #writers in gateways/core/src/publishing/publisher.ts": perRoute,
  "entries of #common in gateways/exchanges/src/sending/copies.ts": perRoute,
  "entries of #states in gateways/exchanges/src/stores/group/per-queue.ts": perQueue,
  "collections of #loops in gateways/exchanges/src/stores/group-store.ts": perQueue,
  "entries of #doubtful in gateways/exchanges/src/topology/holds.ts": "the oldest go above `doubtfulQueuesMax`",
  "entries of #noted in gateways/sqs/src/recent-findings.ts": "the oldest go above `sqsFindingsMax`",
  "entries of #drains in gateways/sqs/src/sns/group-sequencer.ts": "cleared at `snsTopicsMax`",
  "entries of topicIds in transports/grpc/src/client/caller.ts": topicIdCache,
  "entries of topicIds in transports/grpc/src/peers/stream-kinds.ts": topicIdCache,
  "collections of #waiting in transports/grpc/src/server-streams/throttle.ts": perUser,
  "entries of #usage in transports/security/src/quotas.ts": perUser,
};
