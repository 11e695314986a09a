// Rows of docs/limits.md for metadata, the controller quorum and replication.

import * as repairs from "../../packages/broker/src/appliers/repairs.ts";
import * as topics from "../../packages/broker/src/handlers/topics.ts";
import * as isrUpdater from "../../packages/broker/src/replication/isr-updater.ts";
import * as leaderLink from "../../packages/broker/src/replication/leader-link.ts";
import * as backgroundTasks from "../../packages/controller/src/background-tasks.ts";
import * as controllerLimits from "../../packages/controller/src/limits.ts";
import * as livenessStream from "../../packages/controller/src/liveness-stream.ts";
import * as member from "../../packages/controller/src/quorum/member.ts";
import * as openQuorum from "../../packages/controller/src/quorum/open-quorum.ts";
import * as peerIncarnations from "../../packages/controller/src/quorum/peer-incarnations.ts";
import * as peerLink from "../../packages/controller/src/quorum/peer-link.ts";
import * as quarantine from "../../packages/controller/src/quorum/quarantine.ts";
import * as snapshotStream from "../../packages/controller/src/quorum/snapshot-stream.ts";
import * as recordRules from "../../packages/metadata/src/record-rules.ts";
import * as listeners from "../../packages/model/src/listeners.ts";
import * as topicName from "../../packages/model/src/topic-name.ts";
import * as followerStream from "../../packages/partition/src/replication/follower-stream.ts";
import * as leaderStream from "../../packages/partition/src/replication/leader-stream.ts";
import * as replicaFetcher from "../../packages/partition/src/replication/replica-fetcher.ts";
import * as messageChecks from "../../packages/raft/src/message-checks.ts";
import * as urgent from "../../packages/raft/src/urgent.ts";
import { constant, type Section, setting } from "./limit-table.ts";

export const clusterSections: readonly Section[] = [
  {
    title: "Topics and metadata",
    limits: [
      constant(topicName, "topicNameLengthMax", "Topic name length", "INVALID_TOPIC_EXCEPTION"),
      constant(controllerLimits, "brokersMax", "Brokers, including fenced ones", "POLICY_VIOLATION"),
      constant(controllerLimits, "topicsMax", "Topics per cluster", "POLICY_VIOLATION"),
      constant(
        controllerLimits,
        "removedTopicsMax",
        "Deleted topics awaiting cleanup by any broker, even a dead one",
        "POLICY_VIOLATION on topic creation",
      ),
      constant(controllerLimits, "partitionsMax", "Partitions per cluster", "POLICY_VIOLATION"),
      constant(controllerLimits, "replicasMax", "Replicas per cluster; they must fit one metadata log entry", "POLICY_VIOLATION"),
      constant(controllerLimits, "topicPartitionsMax", "Partitions per topic", "INVALID_PARTITIONS"),
      setting("num.partitions", "Default partition count", "startup fails"),
      constant(controllerLimits, "requestTopicsMax", "Topics created or deleted per request", "INVALID_REQUEST"),
      constant(controllerLimits, "requestPartitionsMax", "Partitions created per request", "POLICY_VIOLATION for that topic"),
      constant(controllerLimits, "requestPartitionsMax", "Elections, reassignments or ISR changes per request", "INVALID_REQUEST"),
      constant(controllerLimits, "requestReplicasMax", "Replicas created per request", "POLICY_VIOLATION for that topic"),
      constant(
        controllerLimits,
        "lostPartitionsMax",
        "Lost partitions in a broker registration",
        "INVALID_REQUEST; brokers report the whole directory lost instead",
      ),
      constant(controllerLimits, "listedProblemsMax", "Config errors listed per response", "the rest are counted"),
      constant(controllerLimits, "waitingRequestsMax", "Queued controller requests", "THROTTLING_QUOTA_EXCEEDED"),
      constant(controllerLimits, "batchRecordsMax", "Metadata records per append", "later requests wait"),
      constant(controllerLimits, "balancedLeadersMax", "Preferred leader elections per pass", "deferred"),
      constant(controllerLimits, "metadataFollowersMax", "Metadata subscribers per controller", "THROTTLING_QUOTA_EXCEEDED"),
      constant(
        controllerLimits,
        "followerWaitingBytesMax",
        "Backlog per subscriber; one entry may exceed it",
        "stream restarts from a snapshot",
      ),
      constant(livenessStream, "reconnectGraceMs", "Broker process unreachable", "broker fenced"),
      constant(
        backgroundTasks,
        "resignIntervalMs",
        "Minimum interval between leadership transfers by a controller that reaches too few brokers",
        "it fences them instead",
      ),
      constant(controllerLimits, "producerIdBlockLength", "Producer ids per allocation", "broker requests another block"),
      constant(recordRules, "brokerAddressesMax", "gRPC listeners per broker", "INVALID_REQUEST"),
      constant(listeners, "namedListenersMax", "Kafka listeners per broker", "The broker does not start"),
      constant(recordRules, "failureDomainLengthMax", "Rack or host name length", "INVALID_REQUEST"),
      constant(recordRules, "addressLengthMax", "Broker address length", "rejected"),
      constant(recordRules, "configTextLengthMax", "Config key or value length", "rejected"),
      constant(topics, "topicsPerPageMax", "Topics per listing", "paginated"),
    ],
  },
  {
    title: "Controller quorum",
    limits: [
      constant(peerLink, "waitingBytesMax", "Send queue per peer; one message may exceed it", "dropped; Raft resends"),
      constant(member, "messagesPerWriteMax", "Messages received during a disk stall", "dropped"),
      constant(quarantine, "quarantinedStoresMax", "Corrupt metadata stores kept until the controller catches up", "startup fails"),
      constant(urgent, "writeTimeoutsMax", "Disk write duration, in election timeouts", "heartbeats stop, so another controller leads"),
      constant(peerIncarnations, "incarnationsMax", "Incarnations tracked per peer, to fence replaced ones", "oldest evicted"),
      constant(peerIncarnations, "replacedMsMin", "Absence of a peer's newer incarnation", "an older one is accepted"),
      constant(messageChecks, "termsAheadMax", "A message's term ahead of the receiver's", "rejected; stream closed"),
      constant(snapshotStream, "snapshotChunkBytesMax", "Snapshot chunk size", "split"),
      constant(snapshotStream, "snapshotBytesMax", "Snapshot size; one is received at a time", "MESSAGE_TOO_LARGE; stream closed"),
      constant(openQuorum.raftLimits, "uncommittedBytesMax", "Uncommitted entries on the leader", "proposals rejected"),
    ],
  },
  {
    title: "Replication",
    limits: [
      constant(
        leaderStream,
        "replicationMessageBytesMax",
        "A leader's target size per message and per partition turn",
        "a larger batch is sent alone",
      ),
      constant(leaderStream, "replicationEntriesMax", "Partitions per message", "split"),
      constant(
        followerStream,
        "replicationWindowBytes",
        "Bytes sent to a broker but not yet appended; one batch may exceed it. At most 64 KiB plus 0.5 s of traffic is in transit.",
        "sending pauses",
      ),
      constant(
        followerStream,
        "replicationOverdraftBytesMax",
        "Bytes sent beyond credit: the largest possible batch",
        "INVALID_REQUEST; stream closed",
      ),
      constant(leaderStream, "replicationCreditBytesMax", "Accumulated credit", "capped"),
      constant(leaderStream, "coldReadsMax", "Concurrent disk reads per follower", "queued"),
      constant(
        leaderStream,
        "replicationResponsesMax",
        "Fetch position responses that a follower has not read",
        "THROTTLING_QUOTA_EXCEEDED; stream closed",
      ),
      constant(replicaFetcher, "positionRetryMsMax", "Backoff after a rejected fetch position", "capped"),
      constant(leaderLink, "reopenMsMax", "Reconnect backoff", "capped"),
      constant(isrUpdater, "inSyncChangesMax", "Partitions per ISR change request", "split"),
      constant(isrUpdater, "inSyncTimeoutMs", "ISR change request duration", "retried"),
      constant(isrUpdater, "inSyncRetryMsMax", "ISR change backoff", "capped"),
      constant(repairs, "corruptReplicasMax", "Corrupt replicas per repair request", "split"),
      constant(repairs, "repairBackoffMsMax", "Repair backoff while no other replica has the data", "capped"),
    ],
  },
];
