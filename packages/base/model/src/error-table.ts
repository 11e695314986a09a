// The error table, with Kafka's names and codes. `about` tells the user what an error means, then
// what to do.

export interface ErrorRow {
  readonly code: number;
  /** The same request may succeed later, unchanged. */
  readonly retriable: boolean;
  readonly about: string;
}

export const errorTable = {
  UNKNOWN_SERVER_ERROR: {
    code: -1,
    retriable: false,
    about: "The server hit an unexpected error. Report it with the matching line of the server's log.",
  },
  OFFSET_OUT_OF_RANGE: {
    code: 1,
    retriable: false,
    about:
      "The offset is outside the log, possibly because retention deleted it. Reset to the earliest or latest offset.",
  },
  CORRUPT_MESSAGE: {
    code: 2,
    retriable: true,
    about:
      "A record batch failed its checksum or length checks. Resend it; if it was read from disk, run `varve log verify`.",
  },
  UNKNOWN_TOPIC_OR_PARTITION: {
    code: 3,
    retriable: true,
    about: "The topic or partition does not exist. Create it, or check the name with `varve topic ls`.",
  },
  LEADER_NOT_AVAILABLE: {
    code: 5,
    retriable: true,
    about: "The partition has no leader, usually because an election is in progress. Retry.",
  },
  NOT_LEADER_OR_FOLLOWER: {
    code: 6,
    retriable: true,
    about:
      "This broker is not the partition's leader. An earlier attempt may have been stored. Refresh the metadata and retry.",
  },
  REQUEST_TIMED_OUT: {
    code: 7,
    retriable: true,
    about: "The request timed out, but may have taken effect. Retry.",
  },
  BROKER_NOT_AVAILABLE: { code: 8, retriable: false, about: "The broker is down. Start it, or use another one." },
  MESSAGE_TOO_LARGE: {
    code: 10,
    retriable: false,
    about: "The batch is larger than the topic's max.message.bytes. Send smaller batches or raise the limit.",
  },
  NETWORK_EXCEPTION: {
    code: 13,
    retriable: true,
    about: "The connection closed before the response arrived. The request may have taken effect. Retry.",
  },
  INVALID_TOPIC_EXCEPTION: {
    code: 17,
    retriable: false,
    about: "A topic name has 1 to 249 characters of a-z, A-Z, 0-9, `.`, `_`, `-`, and is not `.` or `..`.",
  },
  RECORD_LIST_TOO_LARGE: {
    code: 18,
    retriable: false,
    about: "The batch is larger than a whole segment. Send smaller batches or raise segment.bytes.",
  },
  NOT_ENOUGH_REPLICAS: {
    code: 19,
    retriable: true,
    about: "The ISR is smaller than min.insync.replicas. Restart the brokers that are down, then retry.",
  },
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: {
    code: 20,
    retriable: true,
    about: "The batch was appended, but the ISR shrank below min.insync.replicas before it was committed. Retry.",
  },
  INVALID_REQUIRED_ACKS: { code: 21, retriable: false, about: "acks must be none (0), leader (1) or all (-1)." },
  TOPIC_AUTHORIZATION_FAILED: {
    code: 29,
    retriable: false,
    about: "The user lacks a permission on this topic. An administrator can grant it with `varve acl allow`.",
  },
  GROUP_AUTHORIZATION_FAILED: {
    code: 30,
    retriable: false,
    about: "The user lacks a permission on this group. An administrator can grant it with `varve acl allow`.",
  },
  CLUSTER_AUTHORIZATION_FAILED: {
    code: 31,
    retriable: false,
    about: "The user lacks a permission on the cluster. An administrator can grant it with `varve acl allow`.",
  },
  INVALID_TIMESTAMP: {
    code: 32,
    retriable: false,
    about:
      "A timestamp lies outside the topic's message.timestamp bounds. Correct the record's time, or change the bounds.",
  },
  UNSUPPORTED_VERSION: {
    code: 35,
    retriable: false,
    about: "A client or node does not support this version or feature. Upgrade the older side.",
  },
  TOPIC_ALREADY_EXISTS: {
    code: 36,
    retriable: false,
    about: "The topic already exists. Use it, or choose another name.",
  },
  INVALID_PARTITIONS: {
    code: 37,
    retriable: false,
    about: "The partition count is out of range, or is not an increase. The message gives the valid range.",
  },
  INVALID_REPLICATION_FACTOR: {
    code: 38,
    retriable: false,
    about: "The replication factor is below 1 or above the number of brokers. `varve cluster nodes` lists them.",
  },
  INVALID_REPLICA_ASSIGNMENT: {
    code: 39,
    retriable: false,
    about: "The replicas cannot be placed as asked; the message says why. `varve cluster nodes` lists the brokers.",
  },
  INVALID_CONFIG: {
    code: 40,
    retriable: false,
    about: "A setting has an unknown key or an invalid value. The message says what is allowed.",
  },
  NOT_CONTROLLER: {
    code: 41,
    retriable: true,
    about: "This node is not the active controller. Refresh the metadata and retry.",
  },
  INVALID_REQUEST: {
    code: 42,
    retriable: false,
    about: "The request is malformed or inconsistent. See the message for details.",
  },
  UNSUPPORTED_FOR_MESSAGE_FORMAT: {
    code: 43,
    retriable: false,
    about: "Only record batch format v2 (magic 2) is supported.",
  },
  POLICY_VIOLATION: {
    code: 44,
    retriable: false,
    about: "The request exceeds a cluster limit, which the message names.",
  },
  OUT_OF_ORDER_SEQUENCE_NUMBER: {
    code: 45,
    retriable: false,
    about:
      "The producer's sequence numbers have a gap: an earlier batch is missing from the log. Create a new producer.",
  },
  DUPLICATE_SEQUENCE_NUMBER: {
    code: 46,
    retriable: false,
    about: "The batch is already stored, but its offset is no longer known.",
  },
  INVALID_PRODUCER_EPOCH: {
    code: 47,
    retriable: false,
    about: "A newer instance of this producer exists. Stop the older one.",
  },
  INVALID_TXN_STATE: {
    code: 48,
    retriable: false,
    about: "The operation is not valid in the transaction's current state.",
  },
  KAFKA_STORAGE_ERROR: {
    code: 56,
    retriable: true,
    about: "The partition's log is offline on this broker: its disk failed or is full. See the broker's log.",
  },
  UNKNOWN_PRODUCER_ID: {
    code: 59,
    retriable: false,
    about: "The partition has no state for this producer id; it may have expired. Request a new id.",
  },
  FETCH_SESSION_ID_NOT_FOUND: {
    code: 70,
    retriable: true,
    about: "The broker does not have this fetch session. Start a new one.",
  },
  INVALID_FETCH_SESSION_EPOCH: {
    code: 71,
    retriable: true,
    about: "The fetch is not the next one of its session. Start a new session.",
  },
  FETCH_SESSION_TOPIC_ID_ERROR: {
    code: 106,
    retriable: true,
    about: "The fetch session mixes topic names and topic ids. Start a new session.",
  },
  ELIGIBLE_LEADERS_NOT_AVAILABLE: {
    code: 83,
    retriable: true,
    about:
      "Every replica known to have all acknowledged records is down. Start one, or accept data loss with `varve partition elect --unclean`.",
  },
  ELECTION_NOT_NEEDED: { code: 84, retriable: true, about: "The partition already has the requested leader." },
  NO_REASSIGNMENT_IN_PROGRESS: { code: 85, retriable: false, about: "The partition is not being reassigned." },
  PREFERRED_LEADER_NOT_AVAILABLE: {
    code: 80,
    retriable: true,
    about: "The preferred replica is not in the ISR. Wait for it to catch up.",
  },
  INVALID_UPDATE_VERSION: { code: 95, retriable: false, about: "The request is based on stale partition state." },
  INELIGIBLE_REPLICA: {
    code: 107,
    retriable: false,
    about: "The replica cannot join the ISR: its broker is fenced or has re-registered.",
  },
  FENCED_LEADER_EPOCH: {
    code: 74,
    retriable: true,
    about: "The request carries an older leader epoch than the broker's. Refresh the metadata and retry.",
  },
  UNKNOWN_LEADER_EPOCH: {
    code: 75,
    retriable: true,
    about: "The request carries a newer leader epoch than the broker's. Retry.",
  },
  UNSUPPORTED_COMPRESSION_TYPE: {
    code: 76,
    retriable: false,
    about: "The batch's codec is not one of none, gzip, snappy, lz4, zstd, or is not installed.",
  },
  STALE_BROKER_EPOCH: { code: 77, retriable: false, about: "The broker has re-registered since it sent the request." },
  OFFSET_NOT_AVAILABLE: {
    code: 78,
    retriable: true,
    about: "The leader has not yet established its high watermark, or cannot confirm its leadership. Retry.",
  },
  INVALID_RECORD: {
    code: 87,
    retriable: false,
    about: "The record batch failed validation. The message names the invalid field.",
  },
  THROTTLING_QUOTA_EXCEEDED: {
    code: 89,
    retriable: true,
    about: "The client exceeded its memory or rate limit. Back off and retry.",
  },
  DUPLICATE_RESOURCE: { code: 92, retriable: false, about: "The request lists the same resource twice." },
  INCONSISTENT_TOPIC_ID: {
    code: 103,
    retriable: true,
    about: "The topic id is stale: the topic was deleted and recreated.",
  },
  INCONSISTENT_CLUSTER_ID: {
    code: 104,
    retriable: false,
    about:
      "The node belongs to another cluster. Check the addresses; with an empty data directory it can join this one.",
  },
  UNKNOWN_TOPIC_ID: {
    code: 100,
    retriable: true,
    about: "The topic was deleted, or the broker has not learned of it yet. Refresh the metadata and retry.",
  },
  DUPLICATE_BROKER_REGISTRATION: {
    code: 101,
    retriable: false,
    about: "Another running broker has this node id. Give each node a `node.id` of its own, or stop the other one.",
  },
  BROKER_ID_NOT_REGISTERED: {
    code: 102,
    retriable: false,
    about: "No broker is registered with this id. `varve cluster nodes` lists the brokers.",
  },
  OFFSET_METADATA_TOO_LARGE: {
    code: 12,
    retriable: false,
    about: "The metadata of a committed offset exceeds 4096 bytes. Store a reference instead.",
  },
  COORDINATOR_LOAD_IN_PROGRESS: {
    code: 14,
    retriable: true,
    about: "The coordinator is loading its groups after an election. Retry.",
  },
  COORDINATOR_NOT_AVAILABLE: {
    code: 15,
    retriable: true,
    about:
      "The group's partition of the offsets topic has no leader or cannot be written. Retry, and check `varve cluster health`.",
  },
  NOT_COORDINATOR: {
    code: 16,
    retriable: true,
    about: "This broker is not the group's coordinator. Find the coordinator again and retry.",
  },
  INVALID_GROUP_ID: {
    code: 24,
    retriable: false,
    about: "A group id has 1 to 255 characters and no control characters.",
  },
  UNKNOWN_MEMBER_ID: {
    code: 25,
    retriable: false,
    about: "The member was removed from its group and must rejoin. `varve group why` shows the cause.",
  },
  INVALID_SESSION_TIMEOUT: {
    code: 26,
    retriable: false,
    about: "The session timeout must be between 1 second and 30 minutes.",
  },
  INVALID_COMMIT_OFFSET_SIZE: {
    code: 28,
    retriable: false,
    about: "The commit does not fit into one record batch. Commit fewer offsets or less metadata at a time.",
  },
  NON_EMPTY_GROUP: {
    code: 68,
    retriable: false,
    about:
      "The group has active members. Stop its consumers or workers first; `varve group desc` or `varve queue desc` lists them.",
  },
  GROUP_ID_NOT_FOUND: {
    code: 69,
    retriable: false,
    about: "The group does not exist. `varve group ls` and `varve queue ls` list the groups.",
  },
  GROUP_MAX_SIZE_REACHED: {
    code: 81,
    retriable: false,
    about: "The group is full. Run fewer consumers or raise group.consumer.max.size.",
  },
  GROUP_SUBSCRIBED_TO_TOPIC: {
    code: 86,
    retriable: false,
    about: "A member of the group subscribes to the topic. Stop it before deleting the topic's offsets.",
  },
  FENCED_MEMBER_EPOCH: {
    code: 110,
    retriable: false,
    about: "The member's epoch is not valid. It must drop its partitions and rejoin.",
  },
  UNRELEASED_INSTANCE_ID: {
    code: 111,
    retriable: false,
    about: "A running member has this instance id. Give each process its own, or stop the other one.",
  },
  UNSUPPORTED_ASSIGNOR: { code: 112, retriable: false, about: "The assignor must be uniform or range." },
  STALE_MEMBER_EPOCH: {
    code: 113,
    retriable: false,
    about: "The member no longer owns the partition. Its new owner resumes from the last committed offset.",
  },
  INVALID_REGULAR_EXPRESSION: {
    code: 128,
    retriable: false,
    about: "The topic pattern is not valid RE2 syntax, which has no lookaround or backreferences.",
  },
  ILLEGAL_GENERATION: {
    code: 22,
    retriable: false,
    about: "The request is from another generation of the group. The member must rejoin.",
  },
  INCONSISTENT_GROUP_PROTOCOL: {
    code: 23,
    retriable: false,
    about: "The member shares no protocol or assignor with the group. Configure all members alike.",
  },
  REBALANCE_IN_PROGRESS: { code: 27, retriable: false, about: "The group is rebalancing. The member must rejoin." },
  MEMBER_ID_REQUIRED: {
    code: 79,
    retriable: false,
    about: "The member must join again with the member id from this response.",
  },
  FENCED_INSTANCE_ID: {
    code: 82,
    retriable: false,
    about: "A newer member has taken over this instance id. Give each process its own.",
  },
  REPLICA_NOT_AVAILABLE: { code: 9, retriable: true, about: "The broker has no replica of the partition." },
  LOG_DIR_NOT_FOUND: { code: 57, retriable: false, about: "The path is not the broker's data directory." },
  MISMATCHED_ENDPOINT_TYPE: {
    code: 114,
    retriable: false,
    about: "A request for a controller was sent to a broker, or the reverse. Check the address.",
  },
  UNSUPPORTED_ENDPOINT_TYPE: { code: 115, retriable: false, about: "The requested endpoint type is not supported." },
  UNSUPPORTED_SASL_MECHANISM: {
    code: 33,
    retriable: false,
    about: "The broker does not offer this login mechanism on this connection. The message lists those it offers.",
  },
  ILLEGAL_SASL_STATE: { code: 34, retriable: false, about: "The client sent its login messages in the wrong order." },
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: {
    code: 53,
    retriable: false,
    about:
      "The user lacks a permission on this transactional id. An administrator can grant it with `varve acl allow`.",
  },
  SECURITY_DISABLED: {
    code: 54,
    retriable: false,
    about: "Users and ACLs need the server setting access.control. For a local cluster, use `varve up --secure`.",
  },
  SASL_AUTHENTICATION_FAILED: {
    code: 58,
    retriable: false,
    about:
      "The broker needs a login, or rejected this one. Check the user name and password, the token or the client certificate.",
  },
  RESOURCE_NOT_FOUND: {
    code: 91,
    retriable: false,
    about: "The user, credential or schedule does not exist. `varve user ls` and `varve schedule ls` list them.",
  },
  UNACCEPTABLE_CREDENTIAL: {
    code: 93,
    retriable: false,
    about: "The user name or credential is invalid. The message says what is allowed.",
  },
  INVALID_PRODUCER_ID_MAPPING: {
    code: 49,
    retriable: false,
    about: "The transactional id has expired or has another producer id. Initialize the producer again.",
  },
  INVALID_TRANSACTION_TIMEOUT: {
    code: 50,
    retriable: false,
    about: "The transaction timeout is outside the broker's range. Lower it, or raise transaction.max.timeout.ms.",
  },
  CONCURRENT_TRANSACTIONS: {
    code: 51,
    retriable: true,
    about: "The previous transaction of this id is still being completed. Retry.",
  },
  OPERATION_NOT_ATTEMPTED: {
    code: 55,
    retriable: false,
    about: "Another item of the same request failed. Fix that one and retry.",
  },
  TRANSACTION_COORDINATOR_FENCED: {
    code: 52,
    retriable: false,
    about: "A newer coordinator has taken over this transaction.",
  },
  UNSTABLE_OFFSET_COMMIT: {
    code: 88,
    retriable: true,
    about: "An open transaction may still change the group's offsets. Retry; `varve txn ls` shows open transactions.",
  },
  PRODUCER_FENCED: {
    code: 90,
    retriable: false,
    about: "A newer producer uses this transactional id. Stop this one, and give each process its own id.",
  },
  TRANSACTIONAL_ID_NOT_FOUND: {
    code: 105,
    retriable: false,
    about: "The transactional id does not exist. `varve txn ls` lists the ids.",
  },
  TRANSACTION_ABORTABLE: {
    code: 120,
    retriable: false,
    about: "The transaction cannot commit. Abort it and run it again.",
  },
  INVALID_RECORD_STATE: {
    code: 121,
    retriable: false,
    about: "The worker no longer holds the job's lock, so nothing changed. Finish jobs sooner, or renew their locks.",
  },
  SHARE_SESSION_NOT_FOUND: {
    code: 122,
    retriable: true,
    about: "The broker does not know this share session. Open a new one.",
  },
  INVALID_SHARE_SESSION_EPOCH: {
    code: 123,
    retriable: true,
    about: "The share session's requests are out of order. Open a new session.",
  },
  FENCED_STATE_EPOCH: {
    code: 124,
    retriable: false,
    about: "Another leader has loaded the queue's state, or the queue was deleted.",
  },
  SHARE_SESSION_LIMIT_REACHED: {
    code: 133,
    retriable: true,
    about: "The broker has too many share sessions. Close unused consumers.",
  },
} as const;
errorTable satisfies Readonly<Record<string, ErrorRow>>;

export type ErrorCode = keyof typeof errorTable;

const nameOf: ReadonlyMap<number, ErrorCode> = new Map(
  Object.entries(errorTable).map(([name, { code }]) => [code, name as ErrorCode]),
);

/** The name of a non-zero Kafka error code; UNKNOWN_SERVER_ERROR if the table lacks it. */
export function errorName(code: number): ErrorCode {
  return nameOf.get(code) ?? "UNKNOWN_SERVER_ERROR";
}
