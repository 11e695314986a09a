// The fields of google.pubsub.v1 and google.rpc that the gateway uses, rejects or echoes.
// `isolatedDeclarations` needs the assertion on each reference to a constant.

import { attributesMax, labelsMax, publishMessagesMax } from "../limits.ts";

export const empty = {} as const;
/** A request whose only field is a resource's name. */
export const nameRequest = { name: [1, "string"] } as const;
/** The schema of a list request, whose `parent` is a project or a topic. */
export const listRequest = { parent: [1, "string"], pageSize: [2, "int"], pageToken: [3, "string"] } as const;
export const subscriptionNames = { subscriptions: [1, "strings"], nextPageToken: [2, "string"] } as const;
export const snapshotNames = { snapshots: [1, "strings"], nextPageToken: [2, "string"] } as const;
export const fieldMask = { paths: [1, "strings", 100] } as const;

export const topic = {
  name: [1, "string"],
  labels: [2, "map", labelsMax as number],
  messageStoragePolicy: [3, { allowedPersistenceRegions: [1, "strings", 100], enforceInTransit: [2, "bool"] }],
  kmsKeyName: [5, "string"],
  schemaSettings: [
    6,
    { schema: [1, "string"], encoding: [2, "int"], firstRevisionId: [3, "string"], lastRevisionId: [4, "string"] },
  ],
  messageRetentionDuration: [8, "time"],
  state: [9, "int"],
  ingestionDataSourceSettings: [10, "present"],
  messageTransforms: [13, "present"],
  tags: [14, "present"],
} as const;
export const updateTopicRequest = {
  topic: [1, topic as typeof topic],
  updateMask: [2, fieldMask as typeof fieldMask],
} as const;
export const topicList = { topics: [1, [topic as typeof topic]], nextPageToken: [2, "string"] } as const;

export const pubsubMessage = {
  data: [1, "bytes"],
  attributes: [2, "map", attributesMax as number],
  messageId: [3, "string"],
  publishTime: [4, "time"],
  orderingKey: [5, "string"],
} as const;
export const publishRequest = {
  topic: [1, "string"],
  messages: [2, [pubsubMessage as typeof pubsubMessage], publishMessagesMax as number],
} as const;
export const publishResponse = { messageIds: [1, "strings"] } as const;

export const pushConfig = {
  pushEndpoint: [1, "string"],
  attributes: [2, "map", 8],
  oidcToken: [3, "present"],
  pubsubWrapper: [4, "present"],
  noWrapper: [5, { writeMetadata: [1, "bool"] }],
} as const;

export const subscription = {
  name: [1, "string"],
  topic: [2, "string"],
  pushConfig: [4, pushConfig as typeof pushConfig],
  ackDeadlineSeconds: [5, "int"],
  retainAckedMessages: [7, "bool"],
  messageRetentionDuration: [8, "time"],
  labels: [9, "map", labelsMax as number],
  enableMessageOrdering: [10, "bool"],
  expirationPolicy: [11, { ttl: [1, "time"] }],
  filter: [12, "string"],
  deadLetterPolicy: [13, { deadLetterTopic: [1, "string"], maxDeliveryAttempts: [2, "int"] }],
  retryPolicy: [14, { minimumBackoff: [1, "time"], maximumBackoff: [2, "time"] }],
  detached: [15, "bool"],
  enableExactlyOnceDelivery: [16, "bool"],
  topicMessageRetentionDuration: [17, "time"],
  bigqueryConfig: [18, { table: [1, "string"] }],
  state: [19, "int"],
  cloudStorageConfig: [22, { bucket: [1, "string"] }],
  messageTransforms: [25, "present"],
  tags: [26, "present"],
  bigtableConfig: [27, { table: [1, "string"] }],
} as const;
export const updateSubscriptionRequest = {
  subscription: [1, subscription as typeof subscription],
  updateMask: [2, fieldMask as typeof fieldMask],
} as const;
export const subscriptionList = {
  subscriptions: [1, [subscription as typeof subscription]],
  nextPageToken: [2, "string"],
} as const;
export const modifyPushConfigRequest = {
  subscription: [1, "string"],
  pushConfig: [2, pushConfig as typeof pushConfig],
} as const;
/** The enum value ACTIVE, for the state of a topic or a subscription. */
export const activeState = 1;

export const receivedMessage = {
  ackId: [1, "string"],
  message: [2, pubsubMessage as typeof pubsubMessage],
  deliveryAttempt: [3, "int"],
} as const;
export const pullRequest = {
  subscription: [1, "string"],
  returnImmediately: [2, "bool"],
  maxMessages: [3, "int"],
} as const;
export const pullResponse = { receivedMessages: [1, [receivedMessage as typeof receivedMessage]] } as const;
export const acknowledgeRequest = { subscription: [1, "string"], ackIds: [2, "strings"] } as const;
export const modifyAckDeadlineRequest = {
  subscription: [1, "string"],
  ackDeadlineSeconds: [3, "int"],
  ackIds: [4, "strings"],
} as const;

export const streamingPullRequest = {
  subscription: [1, "string"],
  ackIds: [2, "strings"],
  modifyDeadlineSeconds: [3, "ints"],
  modifyDeadlineAckIds: [4, "strings"],
  streamAckDeadlineSeconds: [5, "int"],
  clientId: [6, "string"],
  maxOutstandingMessages: [7, "int"],
  maxOutstandingBytes: [8, "int"],
  protocolVersion: [10, "int"],
} as const;
export const streamingPullResponse = {
  receivedMessages: [1, [receivedMessage as typeof receivedMessage]],
  modifyAckDeadlineConfirmation: [
    3,
    { ackIds: [1, "strings"], invalidAckIds: [2, "strings"], temporaryFailedAckIds: [3, "strings"] },
  ],
  subscriptionProperties: [4, { exactlyOnceDeliveryEnabled: [1, "bool"], messageOrderingEnabled: [2, "bool"] }],
  acknowledgeConfirmation: [
    5,
    { ackIds: [1, "strings"], invalidAckIds: [2, "strings"], temporaryFailedAckIds: [4, "strings"] },
  ],
} as const;

export const snapshot = {
  name: [1, "string"],
  topic: [2, "string"],
  expireTime: [3, "time"],
  labels: [4, "map", labelsMax as number],
} as const;
export const createSnapshotRequest = {
  name: [1, "string"],
  subscription: [2, "string"],
  labels: [3, "map", labelsMax as number],
  tags: [4, "present"],
} as const;
export const updateSnapshotRequest = {
  snapshot: [1, snapshot as typeof snapshot],
  updateMask: [2, fieldMask as typeof fieldMask],
} as const;
export const snapshotList = { snapshots: [1, [snapshot as typeof snapshot]], nextPageToken: [2, "string"] } as const;
export const seekRequest = { subscription: [1, "string"], time: [2, "time"], snapshot: [3, "string"] } as const;

export const errorInfo = { reason: [1, "string"], domain: [2, "string"], metadata: [3, "map"] } as const;
export const rpcStatus = {
  code: [1, "int"],
  message: [2, "string"],
  details: [3, [{ typeUrl: [1, "string"], value: [2, "bytes"] }]],
} as const;
