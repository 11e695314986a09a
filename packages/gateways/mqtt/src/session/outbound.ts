// Messages to one client: packet identifiers, Receive Maximum, topic aliases, and the steps of QoS 1 and 2.

import type { RecordPosition } from "@varve/gateway";
import type { Subject } from "@varve/model";
import { type AckPacket, encodeAck, type Properties } from "../codec/index.ts";
import { reasonCodes } from "../errors.ts";
import { aliasBytesMax, inFlightBytesMax, inFlightMax, reducedInFlightMax, topicAliasesMax } from "../limits.ts";
import type { Deliverable } from "../mapping/index.ts";
import type { SharedDelivery } from "../shared/index.ts";
import { nextPacketId, type SessionState, type StoredDelivery } from "../store/stored-session.ts";
import type { SessionHost } from "./host.ts";
import type { DeliveryOptions } from "./matching.ts";

interface Delivery extends DeliveryOptions {
  readonly packetId: number;
  source: StoredDelivery["source"];
  readonly shared: SharedDelivery | undefined;
  readonly isQueued: boolean | undefined;
  readonly storedBytes: number;
  /** Whether the message has been sent on this connection. */
  isSent: boolean;
}

interface GatedPacket {
  readonly packet: Uint8Array;
  readonly after: Promise<void> | undefined;
}

/**
 * The bytes of packets that may wait for the session to be stored. Beyond that, the client gets no further
 * messages.
 */
const gatedBytesMax = 262_144;
const gatedOverheadBytes = 64;
/**
 * How many packet identifiers a resumed session skips. The last connection may have used some after the stored
 * one, and their acks may still arrive.
 */
const packetIdGap = 0x4000;

export class Outbound {
  readonly #host: SessionHost;
  readonly #window: number;
  readonly #aliasesMax: number;
  /** The unacknowledged messages to the client by packet identifier, oldest first. */
  #deliveries: Map<number, Delivery> | undefined;
  #sentCount = 0;
  #sentStoredBytes = 0;
  #lastPacketId: number;
  #aliases: Map<Subject, number> | undefined;
  #aliasBytes = 0;
  /** The packets that are held back, in order, because the first waits for the session to be stored. */
  #gated: GatedPacket[] | undefined;
  #gatedBytes = 0;
  #isBehind = false;
  /** Further copies of one message, for overlapping subscriptions, that wait until the client can take more. */
  #waiting: (readonly [packetId: number, Deliverable])[] | undefined;

  constructor(host: SessionHost, { receiveMaximum, topicAliasMaximum = 0 }: Properties, state: SessionState) {
    this.#host = host;
    this.#window = Math.min(receiveMaximum ?? host.node.inFlightDefault, inFlightMax);
    this.#aliasesMax = Math.min(topicAliasMaximum, topicAliasesMax);
    this.#lastPacketId = state.lastPacketId && (state.lastPacketId + packetIdGap) % 0xffff;
    for (const { packetId, qos, retain, identifiers, source, isQueued } of state.deliveries) {
      this.#deliveries ??= new Map();
      const storedBytes = storedBytesOf(source, identifiers);
      const delivery = {
        packetId,
        qos,
        retain,
        identifiers,
        source,
        shared: undefined,
        isQueued,
        storedBytes,
        isSent: false,
      };
      this.#deliveries.set(packetId, delivery);
    }
  }

  /** How many more messages the client can take now. */
  get credit(): number {
    return this.isWritable && this.#waiting === undefined ? this.#windowLeft : 0;
  }

  /** Whether the client can take messages at QoS 0, which the Receive Maximum does not limit. */
  get isWritable(): boolean {
    return !this.#isBehind && this.#gatedBytes < gatedBytesMax;
  }

  get #windowLeft(): number {
    if (this.#sentStoredBytes >= inFlightBytesMax) return 0;
    return Math.max(0, (this.#host.isOverShare ? reducedInFlightMax : this.#window) - this.#sentCount);
  }

  get hasSharedDeliveries(): boolean {
    return [...(this.#deliveries?.values() ?? [])].some(({ shared }) => shared !== undefined);
  }

  /**
   * Sends a message to the client.
   * @param source where to find the message again. Undefined for that of a shared subscription.
   */
  send(
    deliverable: Deliverable,
    options: DeliveryOptions,
    source: StoredDelivery["source"],
    shared?: SharedDelivery,
  ): void {
    const { qos, retain, identifiers } = options;
    if (qos > 0) this.#deliveries ??= new Map();
    const packetId = qos === 0 ? 0 : nextPacketId(this.#lastPacketId, this.#deliveries!);
    const packet = this.#encode(deliverable, options, packetId, false);
    if (packet === undefined || qos === 0) {
      if (packet !== undefined) this.#emit(packet, false);
      shared?.accept();
      return;
    }
    this.#lastPacketId = packetId;
    const storedBytes = storedBytesOf(source, identifiers);
    const delivery = {
      packetId,
      qos,
      retain,
      identifiers,
      source,
      shared,
      isQueued: undefined,
      storedBytes,
      isSent: false,
    };
    this.#deliveries!.set(packetId, delivery);
    this.#markSent(delivery);
    if (shared === undefined) this.#host.changed();
    this.#emit(packet, qos === 2);
  }

  /**
   * Sends one of a record's copies to the client. If the client has no capacity, the copy waits, and is stored
   * with the session meanwhile.
   */
  sendCopy(deliverable: Deliverable, options: DeliveryOptions, source: RecordPosition): void {
    if (this.credit > 0) return this.send(deliverable, options, source);
    this.#deliveries ??= new Map();
    const packetId = nextPacketId(this.#lastPacketId, this.#deliveries);
    this.#lastPacketId = packetId;
    const storedBytes = storedBytesOf(source, options.identifiers);
    const state = { shared: undefined, isQueued: true, storedBytes, isSent: false };
    this.#deliveries.set(packetId, { ...options, packetId, source, ...state });
    this.#waiting ??= [];
    this.#waiting.push([packetId, deliverable]);
    this.#host.changed();
  }

  /** Sends the copies that wait, as far as the client has capacity. */
  sendWaiting(): void {
    while (this.#waiting !== undefined && this.isWritable && this.#windowLeft > 0) {
      const [packetId, deliverable] = this.#waiting.shift()!;
      if (this.#waiting.length === 0) this.#waiting = undefined;
      this.resend(packetId, deliverable);
    }
  }

  /** The unacknowledged messages that the last connection left, oldest first. Pass each to `resend`. */
  unsent(): readonly StoredDelivery[] {
    return [...(this.#deliveries?.values() ?? [])].filter(({ isSent }) => !isSent);
  }

  /**
   * Sends an unacknowledged message of the last connection again.
   * @param deliverable undefined if only PUBREL is left, or the message is gone.
   */
  resend(packetId: number, deliverable: Deliverable | undefined): void {
    const delivery = this.#deliveries?.get(packetId);
    if (delivery === undefined || delivery.isSent) return;
    const packet = deliverable && this.#encode(deliverable, delivery, packetId, delivery.isQueued !== true);
    if (packet !== undefined) {
      this.#markSent(delivery);
      this.#emit(packet, delivery.qos === 2 && delivery.isQueued === true);
    } else if (delivery.qos === 2 && delivery.isQueued !== true) {
      // The client may hold the identifier, and would drop the next message that has it.
      this.#release(delivery);
    } else {
      this.#remove(delivery);
    }
  }

  /** Handles a client's PUBACK, PUBREC or PUBCOMP for a message that was sent to it. */
  acknowledge({ type, packetId, reasonCode }: AckPacket): void {
    const delivery = this.#deliveries?.get(packetId);
    if (type === "pubrec" && reasonCode < reasonCodes.unspecifiedError) {
      if (delivery?.qos === 2) this.#release(delivery);
      else this.#emit(encodeAck(this.#host.recipient, "pubrel", packetId, reasonCodes.packetIdentifierNotFound), false);
    } else if (delivery?.qos === (type === "puback" ? 1 : 2) && (type !== "pubcomp" || delivery.source === undefined)) {
      this.#remove(delivery);
    }
  }

  writable(): void {
    this.#isBehind = false;
    this.#host.capacityFreed();
  }

  state(): Pick<SessionState, "deliveries" | "lastPacketId"> {
    const deliveries: StoredDelivery[] = [];
    for (const { packetId, qos, retain, identifiers, source, shared, isQueued, isSent } of this.#deliveries?.values() ??
      [])
      if (shared === undefined)
        deliveries.push({ packetId, qos, retain, identifiers, source, isQueued: isSent ? undefined : isQueued });
    return { deliveries, lastPacketId: this.#lastPacketId };
  }

  #markSent(delivery: Delivery): void {
    if (delivery.isSent) return;
    this.#sentCount += 1;
    this.#sentStoredBytes += delivery.storedBytes;
    delivery.isSent = true;
  }

  #release(delivery: Delivery): void {
    this.#markSent(delivery);
    delivery.source = undefined;
    this.#emit(encodeAck(this.#host.recipient, "pubrel", delivery.packetId), true);
  }

  #remove(delivery: Delivery): void {
    const wasFull = this.credit === 0;
    this.#deliveries!.delete(delivery.packetId);
    if (delivery.isSent) {
      this.#sentCount -= 1;
      this.#sentStoredBytes -= delivery.storedBytes;
    }
    if (delivery.shared === undefined) this.#host.changed();
    else delivery.shared.accept();
    if (wasFull && this.isWritable) this.#host.capacityFreed();
  }

  /** Encodes a PUBLISH for this client. Undefined if it exceeds the client's Maximum Packet Size. */
  #encode(deliverable: Deliverable, options: DeliveryOptions, packetId: number, dup: boolean): Uint8Array | undefined {
    const { recipient, node } = this.#host;
    const { qos, retain, identifiers: subscriptionIdentifiers } = options;
    const { topic, expiresAtMs } = deliverable.message;
    const nowMs = expiresAtMs === undefined ? 0 : node.gateway.ports.clock.wallMs();
    const bytesMax = recipient.maximumPacketSize ?? Number.POSITIVE_INFINITY;
    const publish = { qos, retain, packetId, dup, subscriptionIdentifiers };
    const topicAlias = this.#aliasesMax === 0 ? undefined : this.#aliasOf(topic);
    if (topicAlias !== undefined) {
      const aliased = deliverable.packet(recipient.version, { ...publish, topicAlias }, nowMs);
      if (aliased.length <= bytesMax) {
        if (!topicAlias.isKnown) this.#aliasBytes += topic.length;
        this.#aliases!.set(topic, topicAlias.alias);
        return aliased;
      }
    }
    const packet = deliverable.packet(recipient.version, publish, nowMs);
    if (packet.length <= bytesMax) return packet;
    node.skipped.add(1, { reason: "too-large" });
    return undefined;
  }

  /** Returns a topic's alias for this client, if it gets one. The first topics get the aliases, and keep them. */
  #aliasOf(topic: Subject): { readonly alias: number; readonly isKnown: boolean } | undefined {
    this.#aliases ??= new Map();
    const alias = this.#aliases.get(topic);
    if (alias !== undefined) return { alias, isKnown: true };
    if (this.#aliases.size === this.#aliasesMax || this.#aliasBytes + topic.length > aliasBytesMax) return undefined;
    return { alias: this.#aliases.size + 1, isKnown: false };
  }

  /**
   * Sends a packet in order.
   * @param needsStoring whether the session must be stored first, as for a step of QoS 2, which the next
   * connection must know of.
   */
  #emit(packet: Uint8Array, needsStoring: boolean): void {
    const after = needsStoring && this.#host.expiryMs > 0 ? this.#host.save() : undefined;
    if (after === undefined && this.#gated === undefined) {
      if (!this.#host.connection.send(packet)) this.#isBehind = true;
      return;
    }
    this.#gatedBytes += packet.length + gatedOverheadBytes;
    this.#gated ??= [];
    if (this.#gated.push({ packet, after }) === 1) void this.#sendGated(this.#gated);
  }

  async #sendGated(gated: GatedPacket[]): Promise<void> {
    let awaited: Promise<void> | undefined;
    while (gated.length > 0) {
      const { packet, after } = gated[0]!;
      if (after !== undefined && after !== awaited) {
        awaited = after;
        try {
          await after;
        } catch {
          return;
        }
      }
      const wasWritable = this.isWritable;
      gated.shift();
      this.#gatedBytes -= packet.length + gatedOverheadBytes;
      if (gated.length === 0) this.#gated = undefined;
      if (!this.#host.connection.send(packet)) this.#isBehind = true;
      if (!wasWritable && this.isWritable) this.#host.capacityFreed();
    }
  }
}

/**
 * The stored size of those parts of a delivery whose size the client decides. A byte of a topic takes up to six in
 * JSON.
 */
function storedBytesOf(source: StoredDelivery["source"], identifiers: readonly number[] | undefined): number {
  const topic = source !== undefined && "retained" in source ? source.retained : "";
  return 6 * topic.length + 10 * (identifiers?.length ?? 0);
}
