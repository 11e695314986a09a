// The subscriptions and assignments that classic members of protocol type "consumer" exchange.
// Later versions only append fields, so the leading ones can be read whatever the version.

import { failureOf } from "@varve/model";
import { schema } from "../shard/index.ts";
import { classicPartitionsMax, groupTopicsMax } from "./limits.ts";

const { int32, keyArray, keyString, keyStruct } = schema;

export const consumerProtocolType = "consumer";

export interface NamedTopicPartitions {
  readonly topicName: string;
  readonly partitions: readonly number[];
}

const subscription = keyArray(keyString, groupTopicsMax);
const assignment = keyArray(
  keyStruct({ topicName: keyString, partitions: keyArray(int32, classicPartitionsMax) }),
  groupTopicsMax,
);
/** The schema of a member's user data: a nullable byte string, of which only the length is kept. */
const userDataLength: schema.Schema<number> = {
  write: (writer) => writer.int32(0),
  read: (reader) => reader.view(Math.max(0, reader.int32())).length,
};
const subscriptionVersion1 = keyStruct({ topicNames: subscription, userDataLength, owned: assignment });
const wholeAssignment = keyStruct({ topics: assignment, userDataLength });

/** Decodes a classic consumer's subscription. Undefined for another protocol type, or if the bytes are malformed. */
export function decodeSubscription(protocolType: string, bytes: Uint8Array): readonly string[] | undefined {
  return tryDecode(protocolType, subscription, bytes);
}

/**
 * Decodes a classic consumer's assignment. It has no partitions for another protocol type, or if the bytes are
 * malformed.
 */
export function decodeAssignment(protocolType: string, bytes: Uint8Array): readonly NamedTopicPartitions[] {
  return tryDecode(protocolType, assignment, bytes) ?? [];
}

/** The partitions that a cooperative member keeps while it rejoins (KIP-429). An eager one has none. */
export function decodeOwned(subscriptionBytes: Uint8Array): readonly NamedTopicPartitions[] {
  const decoded = tryDecode(consumerProtocolType, subscriptionVersion1, subscriptionBytes);
  return decoded !== undefined && schema.prefixOf(subscriptionBytes) >= 1 ? decoded.owned : [];
}

/** Whether an assignment holds nothing but partitions, so that the coordinator could have computed it. */
export function isPlainAssignment(bytes: Uint8Array): boolean {
  return bytes.length === 0 || tryDecode(consumerProtocolType, wholeAssignment, bytes)?.userDataLength === 0;
}

export function encodeSubscription(topicNames: readonly string[]): Uint8Array {
  return encodeVersion0(subscription, topicNames);
}

export function encodeAssignment(topics: readonly NamedTopicPartitions[]): Uint8Array {
  return encodeVersion0(assignment, topics);
}

/** Counts the partitions that the encoded assignment `after` has and `before` lacks. */
export function countGained(protocolType: string, before: Uint8Array, after: Uint8Array): number {
  const owned = new Map(
    decodeAssignment(protocolType, before).map(({ topicName, partitions }) => [topicName, new Set(partitions)]),
  );
  let count = 0;
  for (const { topicName, partitions } of decodeAssignment(protocolType, after)) {
    count += partitions.filter((partition) => !owned.get(topicName)?.has(partition)).length;
  }
  return count;
}

function tryDecode<T>(protocolType: string, layout: schema.Schema<T>, bytes: Uint8Array): T | undefined {
  if (protocolType !== consumerProtocolType || bytes.length === 0) return undefined;
  try {
    return schema.decode(layout, bytes);
  } catch (error) {
    failureOf(error);
    return undefined;
  }
}

function encodeVersion0<T>(layout: schema.Schema<T>, topics: T): Uint8Array {
  return schema.encode(0, keyStruct({ topics: layout, userDataLength }), { topics, userDataLength: 0 }).slice();
}
