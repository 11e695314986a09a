// The invariants of correctness.md, section 2, by their ids: what each says, where it is checked, and which planted bug has shown that the check
// finds something. A row without a check or without a bug is open; table.test.ts prints those.

export interface Invariant {
  readonly says: string;
  /** Files of the repository that check it. */
  readonly checkedBy: readonly string[];
  /** Names of patches in test/sim/bugs, without their ending. */
  readonly provenBy: readonly string[];
  /** Why nobody checks it, where nobody can. */
  readonly waitsFor?: string;
}

const metadata = "test/sim/invariants/metadata.ts";
const leadership = "test/sim/invariants/leadership.ts";
const bounds = "test/sim/invariants/replica-bounds.ts";
const logs = "test/sim/invariants/log-matching.ts";
const whole = "test/sim/wholeness.ts";
const raft = "packages/raft/test/quorum.ts";
const histories = "test/workload/checker/check.ts";
const logHistories = "packages/log/test/history/driver.ts";
const groups = "test/sim/groups/group-checker.ts";
const groupWorkload = "test/sim/groups/workload.ts";
const compaction = "test/sim/invariants/compaction.ts";
const transactions = "transactions";

export const invariantTable = {
  I1: { says: "At most one leader per term.", checkedBy: [metadata, raft], provenBy: ["59-half-counts-as-majority"] },
  I2: {
    says: "Term and vote are durable before any message of that term leaves; two votes in one term are never cast.",
    checkedBy: [raft],
    provenBy: ["51-vote-forgotten-on-stepping-down", "65-two-votes-in-one-term"],
  },
  I3: { says: "A node's term never falls.", checkedBy: [raft], provenBy: [] },
  I4: {
    says: "Two logs with the same index and term are identical up to there.",
    checkedBy: [raft],
    provenBy: ["60-previous-term-not-checked"],
  },
  I5: {
    says: "A leader only appends to its own log; nobody truncates at or below the commit index.",
    checkedBy: [raft],
    provenBy: ["61-delayed-append-truncates-log"],
  },
  I6: {
    says: "The commit index never falls; only entries of the current term are committed by counting.",
    checkedBy: [raft],
    provenBy: ["50-old-term-committed-by-counting", "58-heartbeat-commits-beyond-match"],
  },
  I7: {
    says: "Every committed entry is in the log of every later leader.",
    checkedBy: [raft],
    provenBy: ["53-weak-up-to-date-check"],
  },
  I8: {
    says: "The commit index never exceeds what is durable on a quorum.",
    checkedBy: [raft],
    provenBy: ["52-leader-counts-unsynced-entries", "64-truncated-entry-counts-as-durable"],
  },
  I9: { says: "What is applied is committed, and equal wherever the index is.", checkedBy: [metadata], provenBy: [] },
  I10: {
    says: "The quorums of successive configurations intersect.",
    checkedBy: [raft],
    provenBy: ["55-concurrent-membership-changes", "56-truncated-configuration-kept"],
  },
  I11: {
    says: "No gap between snapshot and log, and a snapshot is what replaying the log gives.",
    checkedBy: [raft, metadata],
    provenBy: ["57-uncommitted-configuration-in-snapshot"],
  },
  I12: {
    says: "A linearizable read is never older than a write that was completed before it.",
    checkedBy: [raft],
    provenBy: ["54-read-before-first-commit"],
  },
  P1: { says: "The leader is in the in-sync set.", checkedBy: [leadership], provenBy: [] },
  P2: { says: "At most one leader for each partition and epoch; epochs never fall.", checkedBy: [leadership], provenBy: [] },
  P3: {
    says: "What lies below the high watermark is identical on all replicas of the true in-sync set.",
    checkedBy: [logs],
    provenBy: [],
  },
  P4: { says: "Two replicas are identical up to the lesser of their high watermarks.", checkedBy: [logs], provenBy: [] },
  P5: {
    says: "The true high watermark never falls, and all of the in-sync set have what is below it.",
    checkedBy: [bounds, histories],
    provenBy: ["31-high-watermark-at-log-end"],
  },
  P6: { says: "No acknowledged record is missing from the leader.", checkedBy: [bounds, histories], provenBy: ["30-early-ack"] },
  P7: { says: "What was consumed at an offset stays there.", checkedBy: [histories], provenBy: ["31-high-watermark-at-log-end"] },
  P8: { says: "No replica truncates below the high watermark that it knows.", checkedBy: [bounds], provenBy: [] },
  P9: {
    says: "After an unclean restart a replica of a topic that is not synced neither leads nor is in sync before it has caught up.",
    checkedBy: [bounds],
    provenBy: [],
  },
  P10: {
    says: "In-sync and eligible replicas are replicas, no fenced broker is in sync, none is both, and none is eligible while enough are in sync.",
    checkedBy: [leadership],
    provenBy: [],
  },
  P11: { says: "The last stable offset is at most the high watermark.", checkedBy: [], provenBy: [], waitsFor: transactions },
  P12: {
    says: "A producer's accepted sequences are contiguous; a repeated batch is answered with its offset.",
    checkedBy: [histories, logHistories],
    provenBy: ["33-lost-producer-state", "36-deduplication-window-too-small"],
  },
  P13: { says: "No append of an older producer epoch.", checkedBy: [], provenBy: [], waitsFor: transactions },
  P14: { says: "A transaction is whole or not there.", checkedBy: [], provenBy: [], waitsFor: transactions },
  P15: {
    says: "The log start never falls; retention takes nothing at or above the high watermark.",
    checkedBy: [bounds, histories],
    provenBy: ["35-retention-deletes-active-segment"],
  },
  CG1: {
    says: "A partition has one owner in a group, apart from fenced members.",
    checkedBy: [groups],
    provenBy: ["111-revocation-not-awaited"],
  },
  CG2: { says: "Committed offsets rise, and stale commits are rejected.", checkedBy: [groups], provenBy: ["112-former-owner-commits"] },
  CG3: { says: "At rest all partitions are assigned.", checkedBy: [groupWorkload], provenBy: [] },
  CG4: { says: "No acknowledged commit is lost.", checkedBy: [groups], provenBy: ["110-commit-acked-before-replication"] },
  CG5: { says: "A group skips no record.", checkedBy: [groups], provenBy: ["113-commit-before-processing"] },
  C1: { says: "Compaction keeps the latest value of each key.", checkedBy: [compaction], provenBy: ["115-expiry-drops-live-records"] },
  C2: { says: "A deleted key never comes back.", checkedBy: [compaction], provenBy: ["114-tombstone-expires-before-replicas-clean"] },
  C3: { says: "Compaction does not change the records that it keeps.", checkedBy: [compaction], provenBy: [] },
  S1: {
    says: "What was acknowledged can be read after any crash.",
    checkedBy: [histories],
    provenBy: ["06-durable-end-at-completion", "12-serving-before-checkpoint"],
  },
  S2: { says: "Nothing with a wrong checksum is served.", checkedBy: ["test/sim/clients/reading.ts"], provenBy: ["32-wrong-crc-range"] },
  S3: {
    says: "Recovery may die half-way, and is the same then.",
    checkedBy: [logHistories],
    provenBy: ["11-recovered-tail-not-rewritten", "13-recovery-trusts-unsynced-commit"],
  },
  S4: { says: "Indexes and producer snapshots can be made anew, and are the same then.", checkedBy: [logHistories], provenBy: [] },
  L1: { says: "Every partition has a leader soon after the faults.", checkedBy: [whole], provenBy: [] },
  L2: { says: "Every partition takes writes then.", checkedBy: ["test/sim/healed.ts"], provenBy: [] },
  L3: { says: "Everything acknowledged reaches every replica.", checkedBy: [whole], provenBy: [] },
  L4: { says: "Groups converge.", checkedBy: [groupWorkload], provenBy: [] },
  L5: { says: "No transaction is stuck.", checkedBy: [], provenBy: [], waitsFor: transactions },
  L6: { says: "With nobody there, nothing is held.", checkedBy: ["test/sim/play.ts"], provenBy: [] },
} as const satisfies Readonly<Record<string, Invariant>>;

export type InvariantId = keyof typeof invariantTable;

/** @throws always: the run ends with it. */
export function broken(id: InvariantId, what: string): never {
  throw new Error(describeViolation(id, what));
}

export function describeViolation(id: InvariantId, what: string): string {
  return `${id} does not hold (${invariantTable[id].says}): ${what}`;
}
