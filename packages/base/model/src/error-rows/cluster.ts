// Errors of records, topics, replication and the controller.

export const clusterErrors = {
  UNKNOWN_SERVER_ERROR: {
    code: -1,
    retriable: false,
    about: "The server hit an unexpected error. Report it with the matching line of the server's log.",
  },
  OFFSET_OUT_OF_RANGE: {
    code: 1,
    retriable: false,
    about:
      "The offset or time is outside the stored range, possibly because retention deleted it. Choose one within the range.",
  },
  CORRUPT_MESSAGE: {
    code: 2,
    retriable: true,
    about:
      "A record batch failed its checksum or length checks, or its remote object is missing. After a write, resend it. After a read, run `varve cluster health`; `varve consume --skip-damaged` reads past it.",
  },
  UNKNOWN_TOPIC_OR_PARTITION: {
    code: 3,
    retriable: true,
    about: "The topic or partition does not exist. Create it, or check the name with `varve topic ls`.",
  },
  LEADER_NOT_AVAILABLE: {
    code: 5,
    retriable: true,
    about:
      "The partition has no leader, usually because an election is in progress. Retry, and check `varve cluster health` if it recurs.",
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
    about: "The request timed out, but may have taken effect. Retry, and check `varve cluster health` if it recurs.",
  },
  BROKER_NOT_AVAILABLE: {
    code: 8,
    retriable: false,
    about: "The broker is down, or a service that it needs is. Start it, or use another broker.",
  },
  MESSAGE_TOO_LARGE: {
    code: 10,
    retriable: false,
    about: "A record, batch or request exceeds a size limit. Send less, or raise the limit that the message names.",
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
    about:
      "The user lacks a permission on this topic. Unless an ACL denies it, an administrator can grant it with `varve acl allow`.",
  },
  GROUP_AUTHORIZATION_FAILED: {
    code: 30,
    retriable: false,
    about:
      "The user lacks a permission on this group. Unless an ACL denies it, an administrator can grant it with `varve acl allow`.",
  },
  CLUSTER_AUTHORIZATION_FAILED: {
    code: 31,
    retriable: false,
    about:
      "The user lacks a permission on the cluster. Unless an ACL denies it, an administrator can grant it with `varve acl allow`.",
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
    about: "The request reached no active controller. Retry, and check `varve cluster health` if it recurs.",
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
    about: "The request exceeds a limit or breaks a rule, which the message names.",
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
    about: "The broker's disk is full or has failed. See `varve cluster health` and the broker's log.",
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
      "Every replica known to have all acknowledged records is down. Start one, or accept data loss with `varve partition elect --unclean`. If no replica is up, first `varve partition move` the partition to a live broker.",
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
    about:
      "The leader has not yet established its high watermark, or cannot confirm its leadership. Retry, and check `varve cluster health` if it recurs.",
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
  DUPLICATE_RESOURCE: { code: 92, retriable: false, about: "The name or id is taken, or the request repeats it." },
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
} as const;
