// Turns the names that clients of other systems choose into topic names.

import { subjectProtocolNames, topicNameProblem } from "@varve/model";

const encoder = new TextEncoder();

/** Whether a topic may have this name: it is legal, and is no other gateway's, internal or like an option. */
export function isFreeTopicName(name: string): boolean {
  const isReserved = subjectProtocolNames.some((protocol) => protocol === name) || /^(-|__|amqp[._])/.test(name);
  return !isReserved && topicNameProblem(name) === undefined;
}

/**
 * Keeps the name's start, so that prefixed ACLs still apply, unless that looks internal or like an option.
 * @param identity tells apart the names that are cleaned alike.
 */
export function hashedName(name: string, identity: readonly unknown[]): string {
  const cleaned = name.replace(/[^\w.-]/g, "-");
  return `${cleaned.replace(/^(?=-|__)/, "q").slice(0, 200)}-${digestOf(identity)}`;
}

/** The 64-bit FNV-1a hash of the JSON, in hexadecimal. */
export function digestOf(parts: readonly unknown[]): string {
  let hash = 0xcbf29ce484222325n;
  for (const byte of encoder.encode(JSON.stringify(parts)))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash.toString(16).padStart(16, "0");
}

/** The key that a registry's table has while one of its entries has created or adopted the topic. A stored form. */
export function topicClaimKey(topic: string): string {
  return `topic\0${unifiedTopicName(topic)}`;
}

/** Two topics cannot differ in `.` and `_` only. */
export function unifiedTopicName(topic: string): string {
  return topic.replaceAll(".", "_");
}
