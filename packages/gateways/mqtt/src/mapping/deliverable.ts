// A message on its way to subscribers. All of them share its encoded packets.

import type { BusMessage } from "@varve/gateway";
import { encodePublish, setPacketId } from "../codec/encode.ts";
import type { ProtocolVersion, Qos } from "../codec/index.ts";
import { encodePropertyList, noProperties } from "../codec/properties.ts";
import type { Message } from "./message.ts";
import { messageOfRecord } from "./records.ts";

/** The fields of a PUBLISH that can differ between the subscribers of one message. */
export interface PublishOptions {
  readonly qos: Qos;
  readonly retain: boolean;
  /** The packet identifier. It is ignored at QoS 0, as is `dup`. */
  readonly packetId: number;
  readonly dup?: boolean | undefined;
  readonly subscriptionIdentifiers?: readonly number[] | undefined;
  /** The topic alias to send. If the client knows it already (`isKnown`), the topic name is omitted. */
  readonly topicAlias?: { readonly alias: number; readonly isKnown: boolean } | undefined;
}

const expirySecondsMax = 0xffff_ffff;

export class Deliverable {
  /** The message to deliver. Its bytes may be views of a cached batch. */
  readonly message: Message;
  /** The cached PUBLISH packets, by protocol version, QoS and retain flag. */
  #packets: (Uint8Array | undefined)[] = [];
  /** The message expiry interval with which the cached packets were encoded. */
  #seconds: number | undefined;
  #propertyList: Uint8Array | undefined;

  constructor(message: Message) {
    this.message = message;
  }

  /**
   * Returns the message as a PUBLISH, which must not be modified. Check its length against the client's Maximum
   * Packet Size.
   * @param nowMs Unix time, for the remaining expiry interval.
   */
  packet(version: ProtocolVersion, options: PublishOptions, nowMs: number): Uint8Array {
    const { qos, retain, subscriptionIdentifiers, topicAlias } = options;
    if (this.message.expiresAtMs !== undefined) this.#age(this.message.expiresAtMs - nowMs);
    let packet: Uint8Array;
    if (version === 5 && (subscriptionIdentifiers?.length || topicAlias !== undefined)) {
      packet = this.#encode(version, options);
    } else {
      const slot = (version === 5 ? 6 : 0) + 2 * qos + (retain ? 1 : 0);
      this.#packets[slot] ??= this.#encode(version, options);
      packet = qos === 0 ? this.#packets[slot] : this.#packets[slot].slice();
    }
    if (qos > 0) setPacketId(packet, options.packetId, options.dup === true);
    return packet;
  }

  #age(remainingMs: number): void {
    // A message that is sent again may have expired meanwhile, and clients take 0 for no expiry.
    const seconds = Math.min(Math.max(Math.ceil(remainingMs / 1_000), 1), expirySecondsMax);
    if (seconds === this.#seconds) return;
    this.#seconds = seconds;
    this.#packets = [];
  }

  #encode(version: ProtocolVersion, { qos, retain, subscriptionIdentifiers, topicAlias }: PublishOptions): Uint8Array {
    const { topic, payload, properties } = this.message;
    if (version < 5) return encodePublish(topic, payload, qos, retain, undefined);
    const lists: Uint8Array[] = [];
    if (properties !== noProperties) {
      this.#propertyList ??= encodePropertyList(properties);
      lists.push(this.#propertyList);
    }
    if (this.#seconds !== undefined || topicAlias !== undefined)
      lists.push(encodePropertyList({ messageExpiryInterval: this.#seconds, topicAlias: topicAlias?.alias }));
    for (const subscriptionIdentifier of subscriptionIdentifiers ?? [])
      lists.push(encodePropertyList({ subscriptionIdentifier }));
    return encodePublish(topicAlias?.isKnown ? "" : topic, payload, qos, retain, lists);
  }
}

/**
 * Prepares a record for MQTT subscribers. Pass this function to `BusMessage.encoded`, so that it runs once per
 * record.
 * @returns null if MQTT cannot express the subject. Skip and count such a record.
 */
export function deliverableOf(source: Pick<BusMessage, "subject" | "replyTo" | "record">): Deliverable | null {
  const message = messageOfRecord(source);
  return message === undefined ? null : new Deliverable(message);
}
