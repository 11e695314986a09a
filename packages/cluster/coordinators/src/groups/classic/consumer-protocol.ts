// The subscriptions and assignments that classic members of protocol type "consumer" exchange.
// Later versions only append fields, so the leading ones can be read whatever the version.

import { failureOf } from "@varve/model";
import { schema } from "../../shard/index.ts";
import { classicPartitionsMax, groupTopicsMax } from "../limits.ts";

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

/** @returns undefined for another protocol type, or if the bytes are malformed. */
export function decodeSubscription(protocolType: string, bytes: Uint8Array): readonly string[] | undefined {
  return tryDecode(protocolType, subscription, bytes);
}

/** @returns no partitions for another protocol type, or if the bytes are malformed. */
export function decodeAssignment(protocolType: string, bytes: Uint8Array): readonly NamedTopicPartitions[] {
  return tryDecode(protocolType, assignment, bytes) ?? [];
}

export function encodeSubscription(topicNames: readonly string[]): Uint8Array {
  return encodeVersion0(subscription, topicNames);
}

export function encodeAssignment(topics: readonly NamedTopicPartitions[]): Uint8Array {
  return encodeVersion0(assignment, topics);
}

/** The number of partitions that only the second assignment has. */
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
  return schema.encode(0, keyStruct({ topics: layout, userDataLength: int32 }), { topics, userDataLength: 0 });
}
