// Rows of docs/limits.md for consumer groups.

import * as replicatedState from "../../packages/coordinator/src/replicated-state.ts";
import * as groupLimits from "../../packages/group/src/limits.ts";
import * as modelGroups from "../../packages/model/src/groups.ts";
import * as grpcLimits from "../../packages/transport-grpc/src/limits.ts";
import { constant, type Section, setting } from "./limit-table.ts";

export const groupSections: readonly Section[] = [
  {
    title: "Consumer groups",
    intro: ["A shard is one partition of `__consumer_offsets`."],
    limits: [
      setting("group.consumer.max.size", "Members per group", "GROUP_MAX_SIZE_REACHED"),
      constant(groupLimits, "groupsPerShardMax", "Groups per shard", "POLICY_VIOLATION"),
      constant(modelGroups, "groupIdLengthMax", "Group id length", "INVALID_GROUP_ID"),
      constant(
        groupLimits,
        "groupTopicsMax",
        "Topics per group",
        "POLICY_VIOLATION; INVALID_REQUEST from one member; a pattern adds no more",
      ),
      constant(groupLimits, "patternLengthMax", "Subscription pattern length", "INVALID_REGULAR_EXPRESSION"),
      constant(groupLimits, "patternExpandedLengthMax", "Pattern length with repeats expanded", "INVALID_REGULAR_EXPRESSION"),
      constant(groupLimits, "patternProgramSizeMax", "Instructions of a compiled pattern", "INVALID_REGULAR_EXPRESSION"),
      constant(modelGroups, "sessionTimeoutMsMin", "Shortest session timeout", "INVALID_SESSION_TIMEOUT"),
      constant(modelGroups, "sessionTimeoutMsMax", "Longest session timeout", "INVALID_SESSION_TIMEOUT"),
      constant(groupLimits, "timeoutMsMax", "Rebalance or disconnect timeout", "INVALID_REQUEST"),
      constant(
        modelGroups,
        "commitOffsetsMax",
        "Offsets committed or deleted per request",
        "INVALID_REQUEST; INVALID_COMMIT_OFFSET_SIZE for a Kafka commit",
      ),
      constant(modelGroups, "offsetMetadataBytesMax", "Metadata per committed offset", "OFFSET_METADATA_TOO_LARGE"),
      constant(replicatedState, "uncommittedBytesMax", "Uncommitted writes per shard", "COORDINATOR_NOT_AVAILABLE"),
      constant(groupLimits, "rebalanceHistoryMax", "Rebalances recorded per group", "oldest evicted"),
      constant(groupLimits, "rebalanceDetailLengthMax", "Length of a rebalance's description", "truncated"),
      constant(groupLimits, "groupsPerPageMax", "Groups per listing", "paginated"),
      constant(grpcLimits, "groupTopicsMax", "Topics per gRPC group request", "INVALID_REQUEST"),
      constant(grpcLimits, "groupPartitionsMax", "Partitions per gRPC group request", "INVALID_REQUEST"),
      constant(grpcLimits, "heartbeatsPerStreamMax", "Pending heartbeats per gRPC stream", "THROTTLING_QUOTA_EXCEEDED"),
      constant(grpcLimits, "heartbeatsInProcessMax", "Pending heartbeats of all streams", "THROTTLING_QUOTA_EXCEEDED"),
      constant(grpcLimits, "heartbeatBytesInProcessMax", "Size of those heartbeats", "THROTTLING_QUOTA_EXCEEDED"),
    ],
  },
  {
    title: "Classic groups",
    limits: [
      constant(
        groupLimits,
        "classicGroupBytesMax",
        "Member metadata per group, and separately its assignments",
        "GROUP_MAX_SIZE_REACHED on JoinGroup; UNKNOWN_SERVER_ERROR on SyncGroup",
      ),
      constant(groupLimits, "classicShardBytesMax", "Member metadata and assignments per shard", "as in the previous row"),
      constant(groupLimits, "classicProtocolsMax", "Protocols per member", "INCONSISTENT_GROUP_PROTOCOL"),
      constant(groupLimits, "classicPartitionsMax", "Partitions per topic in a member's assignment", "assignment treated as opaque"),
      constant(groupLimits, "pendingMembersMax", "Member ids per shard that were issued but have not joined", "oldest evicted"),
      constant(groupLimits, "leavingMembersMax", "Members per LeaveGroup request", "INVALID_REQUEST"),
    ],
  },
];
