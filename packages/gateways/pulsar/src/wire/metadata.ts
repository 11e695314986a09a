// The structures that describe a Pulsar message, with the fields that the gateway uses.

import { type Decoded, message } from "./protobuf.ts";

export const property = message({ key: [1, "string", "required"], value: [2, "string", "required"] });
export type Property = Decoded<typeof property>;

export const messageId = message({
  ledgerId: [1, "int", "required"],
  entryId: [2, "int", "required"],
  partition: [3, "int"],
  batchIndex: [4, "int"],
  /** A bit for each message of a batch, set while it is unacknowledged. */
  ackSet: [5, "long", "repeated"],
  batchSize: [6, "int"],
});
export type MessageId = Decoded<typeof messageId>;

const encryptionKey = message({
  name: [1, "bytes", "required"],
  value: [2, "bytes", "required"],
  properties: [3, property, "repeated"],
});

/** The fields of Pulsar's metadata that a record has no place for. They are stored: see docs/formats/pulsar.md. */
const storedFields = {
  producerName: [1, "bytes", "required"],
  sequenceId: [2, "long", "required"],
  properties: [4, property, "repeated"],
  compression: [8, "int"],
  uncompressedSize: [9, "int"],
  eventTime: [12, "long"],
  encryptionKeys: [13, encryptionKey, "repeated"],
  encryptionAlgorithm: [14, "bytes"],
  encryptionParameter: [15, "bytes"],
  schemaVersion: [16, "bytes"],
  isKeyBase64: [17, "bool"],
  orderingKey: [18, "bytes"],
  highestSequenceId: [24, "long"],
  chunkedMessageId: [26, "bytes"],
  chunkCount: [27, "int"],
  chunkedBytes: [28, "int"],
  chunkIndex: [29, "int"],
  isKeyNull: [30, "bool"],
} as const;

export const storedMetadata = message({
  ...storedFields,
  batchIndex: [10, "int"],
  batchSize: [21, "int"],
  isUnordered: [32, "bool"],
});
export type StoredMetadata = Decoded<typeof storedMetadata>;

/** The schema of the metadata that precedes the payload of a SEND or a MESSAGE. */
export const entryMetadata = message({
  ...storedFields,
  publishTime: [3, "int", "required"],
  key: [6, "bytes"],
  /** The number of messages in the payload. Present only if it is a batch. */
  messageCount: [11, "int"],
  deliverAt: [19, "int"],
  isValueNull: [25, "bool"],
});
export type EntryMetadata = Decoded<typeof entryMetadata>;

/** The schema of the metadata that precedes each message of a batch. */
export const memberMetadata = message({
  properties: [1, property, "repeated"],
  key: [2, "bytes"],
  payloadSize: [3, "int", "required"],
  eventTime: [5, "long"],
  isKeyBase64: [6, "bool"],
  orderingKey: [7, "bytes"],
  sequenceId: [8, "long"],
  isValueNull: [9, "bool"],
  isKeyNull: [10, "bool"],
});
export type MemberMetadata = Decoded<typeof memberMetadata>;

export const schema = message({
  name: [1, "string", "required"],
  definition: [3, "bytes", "required"],
  type: [4, "int", "required"],
  properties: [5, property, "repeated"],
});
export type Schema = Decoded<typeof schema>;
