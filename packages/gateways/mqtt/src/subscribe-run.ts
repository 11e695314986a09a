// Finds pipelined SUBSCRIBE and UNSUBSCRIBE packets that can be handled as one, since each lookup and write
// costs a round trip. They go ahead of the packets between them, unless that would change what is delivered.

import { matchesFilter, runBytesMax, subscriptionRunMax } from "@varve/gateway";
import type { Subject } from "@varve/model";
import {
  type ClientPacket,
  decodePacket,
  packetLength,
  parseTopicFilter,
  type Recipient,
  type SubscribePacket,
  type TopicFilter,
  type UnsubscribePacket,
} from "./codec/index.ts";
import { PacketError } from "./errors.ts";

export type ChangePacket = SubscribePacket | UnsubscribePacket;

/**
 * The most comparisons of a filter with a topic that are spent on deciding which pipelined SUBSCRIBE or
 * UNSUBSCRIBE packets can be handled as one batch.
 */
const comparisonsMax = 10_000;

/**
 * Collects consecutive subscription packets to handle as one batch.
 * @param from where the packet after `first` starts.
 * @returns `first` and the next such packets. They have distinct filters, and one subscription identifier.
 */
export function subscribeRun(
  first: ChangePacket,
  bytes: Uint8Array,
  from: number,
  recipient: Recipient,
): readonly ChangePacket[] {
  const packets = [first];
  const texts = new Set(filtersOf(first).map(({ text }) => text));
  const published = new Set<Subject>();
  let subscribe = first.type === "subscribe" ? first : undefined;
  let hasPassed = false;
  let comparisons = 0;
  const staysBehind = ({ text, shareName, filter }: TopicFilter): boolean => {
    // A group's member must first get the acks that precede its change.
    if (texts.has(text) || (hasPassed && shareName !== undefined)) return true;
    if (!/[+#]/.test(text)) return published.has(text);
    comparisons += published.size;
    return comparisons > comparisonsMax || [...published].some((topic) => matchesFilter(filter, topic, "/"));
  };
  for (const next of packetsOf(bytes.subarray(from, from + runBytesMax), recipient)) {
    if (next.type === "subscribe" || next.type === "unsubscribe") {
      const filters = filtersOf(next);
      if (texts.size >= subscriptionRunMax || filters.some(staysBehind)) break;
      if (next.type === "subscribe") {
        subscribe ??= next;
        if (next.subscriptionIdentifier !== subscribe.subscriptionIdentifier) break;
      }
      for (const { text } of filters) texts.add(text);
      packets.push(next);
      continue;
    }
    // An alias hides its topic.
    if (next.type === "disconnect" || (next.type === "publish" && next.topic === "")) break;
    if (next.type === "publish") published.add(next.topic);
    hasPassed = true;
  }
  return packets;
}

function filtersOf(packet: ChangePacket): readonly TopicFilter[] {
  return packet.type === "subscribe" ? packet.subscriptions : packet.filters.map((text) => parseTopicFilter(text)!);
}

/**
 * Yields the packets in the input. Ends before an incomplete packet, or an invalid one, whose error is raised
 * later when it is handled.
 */
function* packetsOf(bytes: Uint8Array, recipient: Recipient): Generator<ClientPacket> {
  try {
    for (let at = 0, length = packetLength(bytes, 0); length > 0 && at + length <= bytes.length;) {
      yield decodePacket(bytes, at, at + length, recipient);
      at += length;
      length = packetLength(bytes, at);
    }
  } catch (error) {
    if (!(error instanceof PacketError)) throw error;
  }
}
