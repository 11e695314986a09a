// Maps channels and patterns to filters, and records to messages. Format: docs/formats/messages.md.

import {
  type BusMessage,
  type CountedSubscription,
  compileGlob,
  exactFilter,
  type Glob,
  globRunLengthMax,
  type OutgoingMessage,
  prefixFilter,
  type SubjectFilter,
  subscriptionBytes,
} from "@varve/gateway";
import { bytesOfSubject, protocolHeaderPrefix, protocols, type Subject } from "@varve/model";
import { encodeBulk, type RespVersion, replyText } from "./codec.ts";
import { ReplyError } from "./errors.ts";
import { channelBytesMax } from "./limits.ts";

/** What a subscription names, as the prefix of its commands: a channel, a pattern or a shard channel. */
export type Kind = "" | "p" | "s";

export interface Subscription extends CountedSubscription {
  readonly kind: Kind;
  readonly name: Subject;
  /** The encoded start of this subscription's messages, in RESP2 and in RESP3. It is cached at the first message. */
  heads: readonly [Uint8Array, Uint8Array] | undefined;
}

export interface Publication extends OutgoingMessage {
  readonly subject: Subject;
  /** The number of subscribers to report in the reply to the publish. */
  readonly receivers: number;
}

const { separator } = protocols.redis;
const shardHeader = `${protocolHeaderPrefix}redis.shard`;
export const shardHeaders: OutgoingMessage["headers"] = [[shardHeader, "1"]];
const noPayload = new Uint8Array(0);

/**
 * Checks the length of a channel name or pattern.
 * @throws {ReplyError}
 */
export function checkChannelSize(bytes: number): void {
  if (bytes > channelBytesMax) throw new ReplyError(`ERR a channel or pattern has at most ${channelBytesMax} bytes`);
}

export function interestKeyOf(kind: Kind, name: Subject): string {
  return `${kind || "c"}${name}`;
}

export function kindOfKey(interestKey: string): Kind {
  return interestKey[0] === "c" ? "" : (interestKey[0] as Kind);
}

/**
 * Compiles a subscription's pattern.
 * @throws {ReplyError}
 */
export function globOf(pattern: Subject): Glob {
  const glob = compileGlob(pattern);
  if (glob !== undefined) return glob;
  throw new ReplyError(`ERR a part between two * has at most ${globRunLengthMax} characters if it contains ? or [`);
}

/**
 * Converts a subscription's key to its subject filter.
 * @throws {ReplyError} for a pattern that is too complex.
 */
export function filterOfKey(interestKey: string): SubjectFilter {
  const name = interestKey.slice(1);
  if (kindOfKey(interestKey) !== "p") return exactFilter(name, separator);
  const glob = globOf(name);
  if (glob.isExact) return exactFilter(glob.prefix, separator);
  // Another protocol's subject may be longer than a channel.
  const test = (subject: Subject) => subject.length <= channelBytesMax && glob.matches(subject);
  return { ...prefixFilter(glob.prefix, separator, test), stepsPerByte: glob.stepsPerByte };
}

/**
 * Creates a subscription to a channel, pattern or shard channel.
 * @throws {ReplyError}
 */
export function subscriptionOf(kind: Kind, name: Subject): Subscription {
  const interestKey = interestKeyOf(kind, name);
  const filter = filterOfKey(interestKey);
  // The bus and the interest table each hold the filter.
  const bytes = subscriptionBytes(filter, name.length, 2);
  return { kind, name, interestKey, filter, bytes, heads: undefined };
}

export function isShardMessage({ record }: BusMessage): boolean {
  return record.headers.length > 0 && record.headers.some(({ key }) => key === shardHeader);
}

function headsOf(count: number, ...words: readonly string[]): readonly [Uint8Array, Uint8Array] {
  const text = `${count}\r\n${words.map((word) => replyText(word, 2)).join("")}`;
  return [bytesOfSubject(`*${text}`), bytesOfSubject(`>${text}`)];
}

const channelHeads = headsOf(3, "message");
const shardHeads = headsOf(3, "smessage");

/**
 * Returns the encoded start of a message for this subscription, up to the channel. The result of `encodeTail`
 * follows it.
 */
export function headOf(subscription: Subscription, version: RespVersion): Uint8Array {
  subscription.heads ??=
    subscription.kind === "p"
      ? headsOf(4, "pmessage", subscription.name)
      : subscription.kind === "s"
        ? shardHeads
        : channelHeads;
  return subscription.heads[version === 2 ? 0 : 1];
}

/** Encodes a message's channel and payload, which are the same for all subscribers. */
export function encodeTail({ subject, record }: BusMessage): Uint8Array {
  return encodeBulk(`$${subject.length}\r\n${subject}\r\n`, record.value ?? noPayload);
}
