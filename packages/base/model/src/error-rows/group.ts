// Errors of coordinators and consumer groups.

export const groupErrors = {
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
} as const;
