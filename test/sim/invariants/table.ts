// Every invariant by id, with the files that check it and the planted bugs that prove the check
// works. table.test.ts prints the rows that lack a planted bug.

export interface Invariant {
  readonly statement: string;
  /** Paths from the repository root. */
  readonly checkedBy: readonly string[];
  /** Patch names in test/sim/bugs, without the extension. */
  readonly provenBy: readonly string[];
}

const metadata = "test/sim/invariants/metadata.ts";
const leadership = "test/sim/invariants/leadership.ts";
const bounds = "test/sim/invariants/replica-bounds.ts";
const logs = "test/sim/invariants/log-matching.ts";
const health = "test/sim/health.ts";
const raft = "packages/cluster/raft/test/safety-checker.ts";
const histories = "test/support/workload/checker/check.ts";
const logHistories = "packages/storage/log/test/history/driver.ts";
const groups = "test/sim/groups/group-checker.ts";
const groupWorkload = "test/sim/groups/workload.ts";
const compaction = "test/sim/invariants/compaction.ts";
const catalog = "test/sim/catalog/checker.ts";
const flows = "test/sim/delivery/flow-workload.ts";
const jobIds = "test/sim/delivery/id-workload.ts";
const security = "test/sim/security/workload.ts";
const transactions = "test/sim/delivery/transaction-checker.ts";
const queues = "test/sim/delivery/queue-checker.ts";
const mqtt = "packages/gateways/mqtt/test/fleet/checker.ts";
const fleet = "packages/gateways/mqtt/test/fleet/fleet.ts";
const amqp = "packages/gateways/amqp/test/fleet/checker.ts";
const bucket = "test/sim/tiered/bucket-checker.ts";
const delivery = "test/sim/delivery/workload.ts";

export const invariantTable = {
  I1: {
    statement: "At most one leader per term.",
    checkedBy: [metadata, raft],
    provenBy: ["59-half-counts-as-majority"],
  },
  I2: {
    statement:
      "Term and vote are durable before any message of that term leaves; two votes in one term are never cast.",
    checkedBy: [raft],
    provenBy: ["51-vote-forgotten-on-stepping-down", "65-two-votes-in-one-term"],
  },
  I3: { statement: "A node's term never decreases.", checkedBy: [raft], provenBy: [] },
  I4: {
    statement: "Two logs with the same index and term are identical up to there.",
    checkedBy: [raft],
    provenBy: ["60-previous-term-not-checked"],
  },
  I5: {
    statement: "A leader only appends to its own log; no node truncates at or below the commit index.",
    checkedBy: [raft],
    provenBy: ["61-delayed-append-truncates-log"],
  },
  I6: {
    statement: "The commit index never decreases; only entries of the current term are committed by counting.",
    checkedBy: [raft],
    provenBy: ["50-old-term-committed-by-counting", "58-heartbeat-commits-beyond-match"],
  },
  I7: {
    statement: "Every committed entry is in the log of every later leader.",
    checkedBy: [raft],
    provenBy: ["53-weak-up-to-date-check"],
  },
  I8: {
    statement: "The commit index never exceeds what is durable on a quorum.",
    checkedBy: [raft],
    provenBy: ["52-leader-counts-unsynced-entries", "64-truncated-entry-counts-as-durable"],
  },
  I9: {
    statement: "Only committed metadata is applied, and images at the same index are equal.",
    checkedBy: [metadata],
    provenBy: ["123-snapshot-omits-quotas"],
  },
  I10: {
    statement: "The quorums of successive configurations intersect.",
    checkedBy: [raft],
    provenBy: ["55-concurrent-membership-changes", "56-truncated-configuration-kept"],
  },
  I11: {
    statement: "No gap between snapshot and log, and a snapshot is what replaying the log gives.",
    checkedBy: [raft, metadata],
    provenBy: ["57-uncommitted-configuration-in-snapshot"],
  },
  I12: {
    statement: "A linearizable read is never older than a write that was completed before it.",
    checkedBy: [raft],
    provenBy: ["54-read-before-first-commit"],
  },
  P1: { statement: "The leader is in the ISR.", checkedBy: [leadership], provenBy: [] },
  P2: {
    statement: "At most one leader for each partition and epoch; epochs never decrease.",
    checkedBy: [leadership],
    provenBy: [],
  },
  P3: {
    statement: "Records below the high watermark are identical on all replicas of the true ISR.",
    checkedBy: [logs],
    provenBy: [],
  },
  P4: {
    statement: "Two replicas are identical up to the lesser of their high watermarks.",
    checkedBy: [logs],
    provenBy: [],
  },
  P5: {
    statement:
      "The true high watermark never decreases, and all of the ISR has what is below it, or the bucket if it was restored from there.",
    checkedBy: [bounds, histories],
    provenBy: ["31-high-watermark-at-log-end", "117-follower-serves-its-log-end"],
  },
  P6: {
    statement: "No acknowledged record is missing from the leader.",
    checkedBy: [bounds, histories],
    provenBy: ["30-early-ack"],
  },
  P7: {
    statement: "A consumed record keeps its offset.",
    checkedBy: [histories],
    provenBy: ["31-high-watermark-at-log-end"],
  },
  P8: { statement: "No replica truncates below the high watermark that it knows.", checkedBy: [bounds], provenBy: [] },
  P9: {
    statement:
      "After an unclean restart a replica of a topic that is not synced neither leads nor is in sync before it has caught up.",
    checkedBy: [bounds],
    provenBy: [],
  },
  P10: {
    statement:
      "In-sync and eligible replicas are replicas, no fenced broker is in sync, none is both, and none is eligible while enough are in sync.",
    checkedBy: [leadership],
    provenBy: [],
  },
  P11: { statement: "The last stable offset is at most the high watermark.", checkedBy: [delivery], provenBy: [] },
  P12: {
    statement: "A producer's accepted sequences are contiguous; a duplicate batch is acked with its original offset.",
    checkedBy: [histories, logHistories],
    provenBy: ["33-lost-producer-state", "36-deduplication-window-too-small"],
  },
  P13: { statement: "No append of an older producer epoch.", checkedBy: [transactions], provenBy: [] },
  P14: {
    statement: "Transactions are atomic.",
    checkedBy: [transactions],
    provenBy: ["132-failed-marker-not-retried"],
  },
  P15: {
    statement: "The log start never decreases; retention takes nothing at or above the high watermark.",
    checkedBy: [bounds, histories],
    provenBy: ["35-retention-deletes-active-segment"],
  },
  CG1: {
    statement: "A partition has one owner in a group, apart from fenced members.",
    checkedBy: [groups],
    provenBy: ["111-revocation-not-awaited"],
  },
  CG2: {
    statement: "Committed offsets rise, and stale commits are rejected.",
    checkedBy: [groups],
    provenBy: ["112-former-owner-commits"],
  },
  CG3: { statement: "At rest all partitions are assigned.", checkedBy: [groupWorkload], provenBy: [] },
  CG4: {
    statement: "No acknowledged commit is lost.",
    checkedBy: [groups],
    provenBy: ["110-commit-acked-before-replication"],
  },
  CG5: { statement: "A group skips no record.", checkedBy: [groups], provenBy: ["113-commit-before-processing"] },
  C1: {
    statement: "Compaction keeps the latest value of each key.",
    checkedBy: [compaction],
    provenBy: ["115-expiry-drops-live-records"],
  },
  C2: {
    statement: "A deleted key never comes back.",
    checkedBy: [compaction],
    provenBy: ["114-tombstone-expires-before-replicas-clean"],
  },
  C3: { statement: "Compaction does not change the records that it keeps.", checkedBy: [compaction], provenBy: [] },
  G1: {
    statement: "A key's records are handled in order while its topic grows.",
    checkedBy: ["test/sim/product/key-history.ts"],
    provenBy: ["310-moved-key-does-not-wait", "311-stale-placement-accepted"],
  },
  T1: {
    statement: "Nothing of an open or aborted transaction is read as committed.",
    checkedBy: [transactions, queues],
    provenBy: ["130-open-transaction-is-stable", "147-follower-serves-open-transactions", "133-aborts-lost-on-restart"],
  },
  T2: {
    statement: "A read-committed consumer sees every committed record once, in order.",
    checkedBy: [transactions],
    provenBy: [],
  },
  T3: {
    statement: "A pipeline processes each record exactly once.",
    checkedBy: [transactions, delivery],
    provenBy: [],
  },
  Q1: {
    statement: "Every job ends accepted, dead-lettered, or removed by its owner's rule and counted.",
    checkedBy: [queues],
    provenBy: ["141-failed-dead-letter-finishes-job", "144-retention-ignores-queues"],
  },
  Q2: {
    statement: "A confirmed accept is final, and none succeeds while another worker has the job.",
    checkedBy: [queues],
    provenBy: ["140-job-ack-before-write"],
  },
  Q3: { statement: "No job is delivered before it is due.", checkedBy: [queues], provenBy: ["143-delay-ends-early"] },
  Q4: { statement: "The jobs of a key run in order.", checkedBy: [queues], provenBy: ["142-key-released-in-backoff"] },
  Q5: {
    statement: "A delivery count is reused only after its worker began to shut down.",
    checkedBy: [queues],
    provenBy: [],
  },
  Q6: {
    statement: "A job is dead-lettered only for its own failures, or for a lock that expired while it ran alone.",
    checkedBy: [queues],
    provenBy: ["145-expiry-charged-to-neighbours"],
  },
  Q7: {
    statement: "A redrive puts its jobs back for one queue, and hides none from another.",
    checkedBy: [queues],
    provenBy: ["146-redrive-mark-ignores-scope"],
  },
  Q8: {
    statement: "A dead job has one dead letter.",
    checkedBy: [queues],
    provenBy: ["148-dead-letter-target-not-stored"],
  },
  R1: {
    statement: "A schedule writes each tick once and in order, or counts it as missed.",
    checkedBy: ["test/sim/delivery/schedule-workload.ts"],
    provenBy: ["180-upsert-forgets-progress", "181-tick-intents-not-resumed"],
  },
  Q10: {
    statement: "No job is delivered after it was cancelled or has expired.",
    checkedBy: ["test/sim/delivery/rules-workload.ts"],
    provenBy: ["190-cancel-not-stored"],
  },
  F1: {
    statement: "A flow is stored whole, and a parent starts after its children, with their results.",
    checkedBy: [flows],
    provenBy: ["191-parent-forgets-children"],
  },
  F2: {
    statement: "No more jobs run at once than the queue, their key and their deduplication id allow.",
    checkedBy: [flows],
    provenBy: ["192-key-limit-off-by-one"],
  },
  F3: {
    statement: "The last job with a deduplication id runs, unless its mode drops it.",
    checkedBy: [flows],
    provenBy: ["193-held-job-dropped"],
  },
  X1: {
    statement: "Catalog calls are linearizable, and a write is applied at most once.",
    checkedBy: [catalog],
    provenBy: ["160-catalog-retry-applied-again", "161-catalog-read-without-barrier"],
  },
  X2: {
    statement: "A catalog watch gets every update, or a new snapshot.",
    checkedBy: [catalog],
    provenBy: ["162-catalog-watch-ignores-gap"],
  },
  X3: {
    statement: "Catalog entries go when they expire or their owner is fenced, and owned ones no earlier.",
    checkedBy: ["test/sim/catalog/workload.ts"],
    provenBy: [],
  },
  N1: {
    statement: "Two jobs with one id that were sent within the window never both run.",
    checkedBy: [jobIds],
    provenBy: ["170-job-id-window-ends-at-read"],
  },
  N2: {
    statement: "A job is dropped only for one with its id that ran, and was unfinished or within the window.",
    checkedBy: [jobIds],
    provenBy: ["171-job-id-never-freed"],
  },
  N3: {
    statement: "A sender gets the result of its job, or of the job that ran in its place.",
    checkedBy: [jobIds],
    provenBy: ["172-duplicate-follows-latest-job"],
  },
  K1: {
    statement: "A Kafka client gets no fatal error without cause.",
    checkedBy: ["test/sim/kafka/network-client.ts", "test/sim/kafka/fetch-sessions.ts"],
    provenBy: [],
  },
  K2: {
    statement: "A Kafka consumer detects truncation only after data loss.",
    checkedBy: ["test/sim/kafka/consumer.ts"],
    provenBy: [],
  },
  K3: {
    statement: "A classic group's generation has one leader and disjoint assignments.",
    checkedBy: ["test/sim/kafka/generation-checker.ts"],
    provenBy: [],
  },
  K4: {
    statement: "While a group changes protocol, no two of its members own one partition.",
    checkedBy: ["test/sim/kafka/ownership-checker.ts"],
    provenBy: [],
  },
  M1: {
    statement: "An acked MQTT message reaches every persistent subscription, first in its topic's order.",
    checkedBy: [mqtt],
    provenBy: ["200-cursor-passes-unacked"],
  },
  M2: {
    statement: "A QoS 2 message reaches a QoS 2 subscriber once.",
    checkedBy: [mqtt],
    provenBy: ["201-ticket-ignored"],
  },
  M3: {
    statement: "A persistent MQTT session resumes on any node.",
    checkedBy: [fleet],
    provenBy: ["202-session-deleted-on-fencing"],
  },
  M4: {
    statement: "A topic retains its last acked retained message, or a later one.",
    checkedBy: [mqtt],
    provenBy: ["203-retained-copy-skipped"],
  },
  M5: {
    statement: "A vanished client's will is published, and never after a message of its next connection.",
    checkedBy: [fleet],
    provenBy: ["204-will-of-failed-node-skipped"],
  },
  E1: {
    statement: "A confirmed AMQP message reaches every queue that was bound meanwhile, and no other message does.",
    checkedBy: [amqp],
    provenBy: ["210-closed-session-accepts-deliveries", "212-binding-ends-with-its-node", "214-hold-keeps-lost-jobs"],
  },
  E2: {
    statement:
      "A channel's messages are first delivered in order, and every repeat is flagged as redelivered. A sole consumer that stays connected gets no message late, even with that flag.",
    checkedBy: [amqp],
    provenBy: [],
  },
  E3: {
    statement: "An AMQP transaction reaches all its queues or none, and none without a commit.",
    checkedBy: [amqp],
    provenBy: [],
  },
  E4: {
    statement: "Confirmed declarations, bindings and deletions apply on every node and survive every fault.",
    checkedBy: [amqp, "packages/gateways/amqp/test/fleet/declarer.ts"],
    provenBy: [],
  },
  E5: {
    statement:
      "An exclusive queue or a single active consumer's place belongs to one live connection, and is freed with it.",
    checkedBy: [amqp, "packages/gateways/amqp/test/fleet/consumers.ts"],
    provenBy: ["211-exclusive-queue-outlives-its-node"],
  },
  E6: {
    statement: "Only rejected and expired messages are dead-lettered, and none before its TTL.",
    checkedBy: [amqp, "packages/gateways/amqp/test/fleet/consumers.ts"],
    provenBy: [],
  },
  E7: {
    statement:
      "A queue delivers the messages that were confirmed to it, whatever queues of that name other protocols create and delete.",
    checkedBy: ["test/sim/shared-names/fleet.ts"],
    provenBy: ["230-share-groups-keep-no-topic", "231-new-queue-ignores-topic-claim"],
  },
  E8: {
    statement:
      "A message that a consumer holds is not delivered to it again. If its node loses the hold, it is closed.",
    checkedBy: ["packages/gateways/amqp/test/fleet/consumers.ts"],
    provenBy: ["213-held-locks-expire"],
  },
  O1: {
    statement: "Every acknowledged record of a tiered topic can be read within retention, by offset and by time.",
    checkedBy: [histories, "test/sim/tiered/ledger.ts", transactions],
    provenBy: ["223-upload-not-verified"],
  },
  O2: {
    statement: "After the faults, no leftover of an upload and no object of a deleted topic remains.",
    checkedBy: [bucket],
    provenBy: [],
  },
  O3: { statement: "No object outside the cluster's prefix is touched.", checkedBy: [bucket], provenBy: [] },
  O4: { statement: "The bucket's newest manifest names only objects that exist.", checkedBy: [bucket], provenBy: [] },
  A1: {
    statement: "Acked changes to users, ACLs and quotas survive every fault, and rejected ones never take effect.",
    checkedBy: ["test/sim/security/changes.ts"],
    provenBy: ["120-old-password-kept"],
  },
  A2: {
    statement: "A client without a grant never reads or writes a record.",
    checkedBy: [security],
    provenBy: ["121-produce-not-authorized"],
  },
  A3: {
    statement: "Once every live broker has applied the removal of a user or an ACL, the access never returns.",
    checkedBy: [security],
    provenBy: ["122-session-outlives-its-user"],
  },
  A4: { statement: "A user with a valid password and a grant is never denied.", checkedBy: [security], provenBy: [] },
  S1: {
    statement: "Acked records can be read after any crash.",
    checkedBy: [histories],
    provenBy: ["06-durable-end-at-completion", "12-serving-before-checkpoint"],
  },
  S2: {
    statement: "Nothing with a wrong checksum is served.",
    checkedBy: ["test/sim/clients/reads.ts"],
    provenBy: ["32-wrong-crc-range"],
  },
  S3: {
    statement: "A crash during recovery does not change its result.",
    checkedBy: [logHistories],
    provenBy: ["11-recovered-tail-not-rewritten", "13-recovery-trusts-unsynced-commit"],
  },
  S4: {
    statement: "Rebuilt indexes and producer snapshots equal the originals.",
    checkedBy: [logHistories],
    provenBy: [],
  },
  S5: {
    statement:
      "An acked record that was intact anywhere is still readable, unless a rule that its owner set removed it.",
    checkedBy: [
      "test/sim/faults/spread-corruption.ts",
      "test/sim/tiered/old-backup.ts",
      "test/sim/tiered/corrupt-bucket.ts",
    ],
    provenBy: ["116-corrupt-segment-deleted-before-repair", "224-newer-bucket-trimmed", "225-old-upload-trusted"],
  },
  S6: {
    statement: "No record is stored whose send has failed as refused.",
    checkedBy: ["test/sim/product/workloads/resends.ts"],
    provenBy: ["278-partly-stored-call-is-refused"],
  },
  L1: { statement: "Every partition has a leader soon after the faults.", checkedBy: [health], provenBy: [] },
  L2: {
    statement: "Every partition accepts writes after the faults.",
    checkedBy: ["test/sim/sends-after-recovery.ts"],
    provenBy: [],
  },
  L3: { statement: "Everything acknowledged reaches every replica.", checkedBy: [health], provenBy: [] },
  L4: { statement: "Groups converge.", checkedBy: [groupWorkload], provenBy: [] },
  L5: { statement: "No transaction is stuck.", checkedBy: [delivery], provenBy: ["131-transactions-not-resumed"] },
  L6: {
    statement: "Servers hold no resources for disconnected clients.",
    checkedBy: ["test/sim/phases.ts"],
    provenBy: [],
  },
  L7: { statement: "Queues drain.", checkedBy: [delivery], provenBy: [] },
  L8: {
    statement: "Writes, groups and jobs are prompt again while one node still half works.",
    checkedBy: ["test/sim/liveness/episode.ts"],
    provenBy: [
      "290-unreachable-leader-stays",
      "291-only-small-probes",
      "293-slow-disk-stays-in-isr",
      "294-stalling-disk-stays-in-isr",
      "296-single-cut-link-ignored",
    ],
  },
  L9: {
    statement: "Health names a node that half works, with the cause, and no healthy node.",
    checkedBy: ["test/sim/liveness/diagnosis.ts"],
    provenBy: ["295-health-omits-demoted-node"],
  },
  L10: {
    statement: "One wrong clock deletes, expires, fires and rejects nothing.",
    checkedBy: ["test/sim/liveness/deadlines.ts", "test/sim/liveness/canary.ts"],
    provenBy: ["292-wrong-clock-trusted"],
  },
  L11: {
    statement: "While the writes go on, each record of a healthy partition reaches each live reader within a bound.",
    checkedBy: ["test/sim/product/workloads/live-readers.ts"],
    provenBy: ["276-reader-misses-added-partitions", "277-waiting-batches-not-merged"],
  },
  L12: {
    statement: "A healthy partition acknowledges promptly, whatever its client has sent to a stuck one.",
    checkedBy: ["test/sim/product/workloads/shared-buffer.ts"],
    provenBy: ["279-stuck-partition-fills-buffer"],
  },
} as const satisfies Readonly<Record<string, Invariant>>;

export type InvariantId = keyof typeof invariantTable;

/** Fails the run with a violation. */
export function failInvariant(id: InvariantId, what: string): never {
  throw new Error(describeViolation(id, what));
}

export function describeViolation(id: InvariantId, what: string): string {
  return `${id} does not hold (${invariantTable[id].statement}): ${what}`;
}
