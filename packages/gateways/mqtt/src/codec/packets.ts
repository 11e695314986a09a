// MQTT's control packets, in one form for all versions. Older versions have no properties.

import type { SubjectFilter } from "@varve/gateway";
import type { Subject } from "@varve/model";

/** The protocol level of a CONNECT: 3 is MQTT 3.1, 4 is 3.1.1, and 5 is MQTT 5. */
export type ProtocolVersion = 3 | 4 | 5;
export type Qos = 0 | 1 | 2;
export type UserProperty = readonly [name: string, value: string];

// biome-ignore format: keeps the table compact
export const packetTypes = {
  connect: 1, connack: 2, publish: 3, puback: 4, pubrec: 5, pubrel: 6, pubcomp: 7, subscribe: 8,
  suback: 9, unsubscribe: 10, unsuback: 11, pingreq: 12, pingresp: 13, disconnect: 14, auth: 15,
} as const;

/** The properties that travel unchanged from a publisher to its subscribers. */
export interface MessageProperties {
  readonly payloadFormat?: number | undefined;
  readonly contentType?: string | undefined;
  readonly responseTopic?: Subject | undefined;
  readonly correlationData?: Uint8Array | undefined;
  /** The message's user properties, in order and with any repeated names. */
  readonly userProperties?: readonly UserProperty[] | undefined;
}

/** The properties of an MQTT 5 packet. Intervals are in seconds, and flags are 0 or 1. */
export interface Properties extends MessageProperties {
  readonly messageExpiryInterval?: number | undefined;
  readonly subscriptionIdentifier?: number | undefined;
  readonly sessionExpiryInterval?: number | undefined;
  readonly assignedClientIdentifier?: string | undefined;
  readonly serverKeepAlive?: number | undefined;
  readonly authenticationMethod?: string | undefined;
  readonly authenticationData?: Uint8Array | undefined;
  readonly requestProblemInformation?: number | undefined;
  readonly willDelayInterval?: number | undefined;
  readonly requestResponseInformation?: number | undefined;
  readonly serverReference?: string | undefined;
  readonly reasonString?: string | undefined;
  readonly receiveMaximum?: number | undefined;
  readonly topicAliasMaximum?: number | undefined;
  readonly topicAlias?: number | undefined;
  readonly maximumPacketSize?: number | undefined;
}

/** The fields that a PUBLISH and a will share. Bytes are views of the input, so copy what you keep. */
export interface Publication {
  /** A valid topic name. In a PUBLISH with a `topicAlias`, it may be empty. */
  readonly topic: Subject;
  readonly payload: Uint8Array;
  readonly qos: Qos;
  readonly retain: boolean;
  readonly properties: Properties;
}

export interface ConnectPacket {
  readonly type: "connect";
  readonly version: ProtocolVersion;
  /** Whether the client is another broker, which sets the high bit of the protocol level as Mosquitto does. */
  readonly isBridge: boolean;
  readonly cleanStart: boolean;
  /** The keep-alive interval in seconds; 0 turns it off. */
  readonly keepAlive: number;
  /** The client identifier. It may be empty, but before MQTT 5 only with `cleanStart`. */
  readonly clientId: string;
  readonly will: Publication | undefined;
  readonly username: string | undefined;
  readonly password: Uint8Array | undefined;
  readonly properties: Properties;
}

export interface PublishPacket extends Publication {
  readonly type: "publish";
  readonly dup: boolean;
  /** The packet identifier, which is 0 at QoS 0. */
  readonly packetId: number;
}

export type AckType = "puback" | "pubrec" | "pubrel" | "pubcomp";

export interface AckPacket {
  readonly type: AckType;
  readonly packetId: number;
  readonly reasonCode: number;
}

export interface TopicFilter {
  /** The filter as the client wrote it, with any `$share/NAME/`. It identifies the subscription in its session. */
  readonly text: Subject;
  /** The parsed filter. With a leading wildcard, it skips topics that start with `$`. */
  readonly filter: SubjectFilter;
  /** The NAME in a shared subscription's `$share/NAME/`. Undefined for an ordinary subscription. */
  readonly shareName: Subject | undefined;
}

export interface SubscriptionRequest extends TopicFilter {
  readonly qos: Qos;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /**
   * MQTT 5's Retain Handling option. Retained messages are sent with 0 always, with 1 only if the subscription is
   * new, and with 2 never.
   */
  readonly retainHandling: 0 | 1 | 2;
}

export interface SubscribePacket {
  readonly type: "subscribe";
  readonly packetId: number;
  readonly subscriptionIdentifier: number | undefined;
  /** The requested subscriptions; at least one. */
  readonly subscriptions: readonly SubscriptionRequest[];
}

export interface UnsubscribePacket {
  readonly type: "unsubscribe";
  readonly packetId: number;
  /** The valid filters to unsubscribe from, as the client wrote them; at least one. */
  readonly filters: readonly Subject[];
}

export interface DisconnectPacket {
  readonly type: "disconnect";
  readonly reasonCode: number;
  readonly properties: Properties;
}

/** A packet that a client may send after CONNECT. */
export type ClientPacket =
  PublishPacket | AckPacket | SubscribePacket | UnsubscribePacket | DisconnectPacket | { readonly type: "pingreq" };
