// The commands of Pulsar's binary protocol, version 21, with the fields that the gateway uses.
// A command's type is also the number of its field in the envelope.

import { messageId, schema } from "./metadata.ts";
import { type Decoded, message } from "./protobuf.ts";

export const protocolVersion = 21;

const id = <const Number extends number>(number: Number) => [number, "long", "required"] as const;
const text = <const Number extends number>(number: Number) => [number, "string", "required"] as const;

const empty = message({});
const request = message({ requestId: id(1) });
const consumerRequest = message({ consumerId: id(1), requestId: id(2) });
const hashRange = message({ start: [1, "int", "required"], end: [2, "int", "required"] });
const keySharing = message({ isSticky: [1, "bool", "required"], ranges: [3, hashRange, "repeated"] });
const transactionResponse = message({ requestId: id(1), error: [4, "int"], message: [5, "string"] });

const session = {
  connect: [
    2,
    message({
      clientVersion: text(1),
      authData: [3, "string"],
      protocolVersion: [4, "int"],
      authMethod: [5, "string"],
      originalPrincipal: [7, "string"],
    }),
  ],
  connected: [
    3,
    message({
      serverVersion: text(1),
      protocolVersion: [2, "int"],
      messageBytesMax: [3, "int"],
      features: [4, message({ describesWithoutCreating: [5, "bool"] })],
    }),
  ],
  success: [13, request],
  error: [14, message({ requestId: id(1), error: [2, "int", "required"], message: text(3) })],
  ping: [18, empty],
  pong: [19, empty],
} as const;

const topics = {
  partitions: [21, message({ topic: text(1), requestId: id(2), mayCreate: [6, "bool"] })],
  partitionsResponse: [
    22,
    message({ count: [1, "int"], requestId: id(2), hasFailed: [3, "bool"], error: [4, "int"], message: [5, "string"] }),
  ],
  lookup: [23, message({ topic: text(1), requestId: id(2), listenerName: [7, "string"] })],
  lookupResponse: [
    24,
    message({
      url: [1, "string"],
      tlsUrl: [2, "string"],
      outcome: [3, "int"],
      requestId: id(4),
      isAuthoritative: [5, "bool"],
      error: [6, "int"],
      message: [7, "string"],
      usesServiceUrl: [8, "bool"],
    }),
  ],
  listTopics: [32, message({ requestId: id(1), namespace: text(2), mode: [3, "int"] })],
  listTopicsResponse: [33, message({ requestId: id(1), topics: [2, "string", "repeated"] })],
  getSchema: [34, message({ requestId: id(1), topic: text(2), version: [3, "bytes"] })],
  getSchemaResponse: [
    35,
    message({
      requestId: id(1),
      error: [2, "int"],
      message: [3, "string"],
      schema: [4, schema],
      version: [5, "bytes"],
    }),
  ],
  addSchema: [39, message({ requestId: id(1), topic: text(2), schema: [3, schema, "required"] })],
  addSchemaResponse: [
    40,
    message({ requestId: id(1), error: [2, "int"], message: [3, "string"], version: [4, "bytes"] }),
  ],
} as const;

const producing = {
  producer: [
    5,
    message({
      topic: text(1),
      producerId: id(2),
      requestId: id(3),
      name: [4, "string"],
      schema: [7, schema],
      /** The field for Pulsar's producer epoch, which counts the producer's reconnections. */
      epoch: [8, "int"],
      isNamedByUser: [9, "bool"],
      accessMode: [10, "int"],
      topicEpoch: [11, "int"],
      initialSubscription: [13, "string"],
    }),
  ],
  producerSuccess: [
    17,
    message({
      requestId: id(1),
      name: text(2),
      lastSequenceId: [3, "long"],
      schemaVersion: [4, "bytes"],
      topicEpoch: [5, "int"],
      isReady: [6, "bool"],
    }),
  ],
  send: [
    6,
    message({ producerId: id(1), sequenceId: id(2), transaction: [4, "long"], highestSequenceId: [6, "long"] }),
  ],
  sendReceipt: [
    7,
    message({ producerId: id(1), sequenceId: id(2), messageId: [3, messageId], highestSequenceId: [4, "long"] }),
  ],
  sendError: [8, message({ producerId: id(1), sequenceId: id(2), error: [3, "int", "required"], message: text(4) })],
  closeProducer: [15, message({ producerId: id(1), requestId: id(2) })],
} as const;

const consuming = {
  subscribe: [
    4,
    message({
      topic: text(1),
      subscription: text(2),
      type: [3, "int", "required"],
      consumerId: id(4),
      requestId: id(5),
      name: [6, "string"],
      priority: [7, "int"],
      isDurable: [8, "bool"],
      start: [9, messageId],
      readsCompacted: [11, "bool"],
      schema: [12, schema],
      isFromEarliest: [13, "bool"],
      isReplicated: [14, "bool"],
      mayCreateTopic: [15, "bool"],
      rollbackSeconds: [16, "int"],
      keySharing: [17, keySharing],
      subscriptionProperties: [18, empty, "repeated"],
      epoch: [19, "long"],
    }),
  ],
  message: [
    9,
    message({
      consumerId: id(1),
      messageId: [2, messageId, "required"],
      redeliveryCount: [3, "int"],
      epoch: [5, "long"],
    }),
  ],
  ack: [
    10,
    message({
      consumerId: id(1),
      isCumulative: [2, "bool", "required"],
      messageIds: [3, messageId, "repeated"],
      transaction: [6, "long"],
      requestId: [8, "long"],
    }),
  ],
  ackResponse: [38, message({ consumerId: id(1), error: [4, "int"], message: [5, "string"], requestId: [6, "long"] })],
  flow: [11, message({ consumerId: id(1), permits: [2, "int", "required"] })],
  unsubscribe: [12, message({ consumerId: id(1), requestId: id(2), isForced: [3, "bool"] })],
  closeConsumer: [16, consumerRequest],
  redeliver: [20, message({ consumerId: id(1), messageIds: [2, messageId, "repeated"], epoch: [3, "long"] })],
  seek: [28, message({ consumerId: id(1), requestId: id(2), messageId: [3, messageId], timeMs: [4, "int"] })],
  lastMessageId: [29, consumerRequest],
  lastMessageIdResponse: [
    30,
    message({ last: [1, messageId, "required"], requestId: id(2), acknowledgedUpTo: [3, messageId] }),
  ],
  activeConsumerChange: [31, message({ consumerId: id(1), isActive: [2, "bool"] })],
} as const;

/** The schemas of the commands that are decoded only to be rejected. */
const unsupported = {
  consumerStats: [25, request],
  watchTopics: [64, request],
  newTransaction: [50, request],
  newTransactionResponse: [51, transactionResponse],
  connectCoordinator: [62, request],
  connectCoordinatorResponse: [63, message({ requestId: id(1), error: [2, "int"], message: [3, "string"] })],
} as const;

export const commandTable = { ...session, ...topics, ...producing, ...consuming, ...unsupported };
export const envelope = message({ type: [1, "int", "required"], ...commandTable });

export type CommandName = keyof typeof commandTable;
export type Command<Name extends CommandName> = Decoded<(typeof commandTable)[Name][1]>;
export type Envelope = Decoded<typeof envelope>;

export const lookupOutcomes = { connect: 1, failed: 2 } as const;
/** Pulsar's subscription types, indexed by their number on the wire. */
export const subscriptionTypes = ["Exclusive", "Shared", "Failover", "Key_Shared"] as const;
/** Pulsar's producer access modes, indexed by their number on the wire. */
export const accessModes = ["Shared", "Exclusive", "WaitForExclusive", "ExclusiveWithFencing"] as const;
export type AccessMode = (typeof accessModes)[number];
export type SubscriptionType = (typeof subscriptionTypes)[number];
