// A session while it has a connection: handles the packets after CONNACK, and stores its state.

import { type BusCursor, runBytesMax } from "@varve/gateway";
import type { CloseLabel, Connection } from "@varve/listener";
import { ClusterError, failureOf, InvariantError } from "@varve/model";
import { turn } from "@varve/runtime";
import {
  type ClientPacket,
  type DisconnectPacket,
  encodeDisconnect,
  encodeSuback,
  encodeUnsuback,
  type Properties,
  pingresp,
  type Recipient,
  type SubscribePacket,
  type UnsubscribePacket,
} from "../codec/index.ts";
import { withDeadline } from "../deadline.ts";
import { checkResponseSize, closeLabelOf, protocolError, reasonCodeOf, reasonCodes } from "../errors.ts";
import type { MqttNode } from "../node.ts";
import type { ClaimHolder, SessionClaim } from "../store/claim.ts";
import { emptyState, type StoredSession, type StoredWill } from "../store/stored-session.ts";
import type { ChangePacket } from "../subscribe-run.ts";
import type { Checkpointed } from "./checkpoints.ts";
import type { MqttCaller, SessionHost } from "./host.ts";
import { Inbound } from "./inbound.ts";
import { earliestOf, isWorthStoring } from "./matching.ts";
import { Outbound } from "./outbound.ts";
import { Subscriptions } from "./subscriptions.ts";

export interface SessionOptions {
  readonly connection: Connection;
  readonly recipient: Recipient;
  readonly caller: MqttCaller;
  /** The properties of the client's CONNECT. */
  readonly properties: Properties;
  /** This connection's exclusive ownership of the stored session, which it has already acquired. */
  readonly claim: SessionClaim;
  /** The stored session, as it was when this connection acquired it. */
  readonly stored: StoredSession;
  /** Whether the client's last session has just ended, because it had lost messages. */
  readonly replacesLost: boolean;
}

export const evictions: { readonly [Cause in Parameters<ClaimHolder["evict"]>[0]]: readonly [number, string] } = {
  takeover: [reasonCodes.sessionTakenOver, "another connection has taken the session over"],
  lost: [reasonCodes.unspecifiedError, "this node has lost contact with the cluster, and with it the session"],
};

export const connectionClosed: ClusterError = new ClusterError("NETWORK_EXCEPTION", "the connection has closed");

export class Session implements SessionHost, Checkpointed {
  readonly node: MqttNode;
  readonly connection: Connection;
  readonly recipient: Recipient;
  readonly caller: MqttCaller;
  expiryMs: number;
  isOverShare = false;
  #isEnding = false;
  /**
   * Whether the client may not yet know that its previous session was lost. It is true until a packet shows that
   * the client got this connection's CONNACK. Until then, the next CONNACK must report the loss again.
   */
  #mayBeUntold: boolean;
  /**
   * The expiry interval that the session had before it was ended for having lost messages. Its shared
   * subscriptions keep their other messages for that long.
   */
  #lostExpiryMs: number | undefined;
  readonly #claim: SessionClaim;
  readonly #inbound: Inbound;
  readonly #outbound: Outbound;
  readonly #subscriptions: Subscriptions;
  #will: StoredWill | undefined;
  #storedCursor: BusCursor;
  #storedAtMs: number;
  /** The write of the session's state that is in flight, if any. */
  #saving: Promise<void> | undefined;
  /** The queued next write of the session's state. Cleared once that write has taken its snapshot of the state. */
  #nextSave: Promise<void> | undefined;
  #isLastWriteDue = false;
  /** The latest task for which the connection's input was paused. */
  #request: Promise<void> | undefined;
  /** The session's running tasks, and the controller that aborts them. Undefined while none runs. */
  #tasks: { readonly closed: AbortController; readonly running: Set<Promise<void>> } | undefined;

  constructor(
    node: MqttNode,
    { connection, recipient, caller, properties, claim, stored, replacesLost }: SessionOptions,
  ) {
    this.node = node;
    this.connection = connection;
    this.recipient = recipient;
    this.caller = caller;
    this.expiryMs = stored.expiryMs;
    this.#claim = claim;
    this.#mayBeUntold = replacesLost;
    this.#will = stored.will;
    this.#storedCursor = stored.cursor;
    this.#storedAtMs = node.gateway.ports.clock.monotonicMs();
    this.#inbound = new Inbound(this, stored);
    this.#outbound = new Outbound(this, properties, stored);
    this.#subscriptions = new Subscriptions(this, this.#outbound, stored);
    this.#checkShare();
  }

  /**
   * Continues a stored session. If this throws or returns a cause, this object is unusable, and the caller must
   * release its ownership of the session (`claim`).
   * @returns why the stored session must end, if it has lost messages.
   */
  async restore(stored: StoredSession, signal: AbortSignal): Promise<string | undefined> {
    let isUsable = false;
    try {
      const loss = await this.#subscriptions.restore(stored, signal);
      signal.throwIfAborted();
      isUsable = loss === undefined;
      return loss;
    } finally {
      if (!isUsable) {
        this.#subscriptions.stop();
        this.#subscriptions.close(this.expiryMs);
      }
    }
  }

  /**
   * Starts the session after CONNACK. From then on this object releases the ownership of the stored session
   * (`claim`), so `end` must be called.
   */
  begin(): void {
    this.node.checkpoints.add(this);
    this.#subscriptions.begin();
  }

  /**
   * Handles a client's packet other than SUBSCRIBE and UNSUBSCRIBE.
   * @throws {PacketError}
   */
  handle(packet: Exclude<ClientPacket, ChangePacket>): void {
    this.#mayBeUntold = false;
    switch (packet.type) {
      case "publish":
        // A packet that was delayed while this node was fenced must not replace a newer retained message.
        if (packet.retain && !this.node.store.holds(this.#claim)) return this.evict("lost");
        return this.#inbound.publish(packet);
      case "pubrel":
        return this.#inbound.release(packet.packetId);
      case "puback":
      case "pubrec":
      case "pubcomp":
        return this.#outbound.acknowledge(packet);
      case "pingreq":
        return void this.connection.send(pingresp);
      case "disconnect":
        return this.#disconnected(packet);
    }
  }

  /**
   * Handles a batch of SUBSCRIBE or UNSUBSCRIBE packets.
   * @param packets from `subscribeRun`.
   * @throws {PacketError}
   */
  changeSubscriptions(packets: readonly ChangePacket[]): void {
    this.#mayBeUntold = false;
    const subscribes = packets.filter((packet) => packet.type === "subscribe");
    const unsubscribes = packets.filter((packet) => packet.type === "unsubscribe");
    for (const { subscriptions } of subscribes) this.#checkResponse("SUBACK", subscriptions.length);
    for (const { filters } of unsubscribes) this.#checkResponse("UNSUBACK", filters.length);
    // Packets that arrive meanwhile form the next batch.
    this.connection.readAhead(runBytesMax);
    this.whileHeld(async (signal) => {
      // Subscribing first leaves no gap when one filter replaces another.
      if (subscribes.length > 0) await this.#subscribe(subscribes, signal);
      if (unsubscribes.length > 0) await this.#unsubscribe(unsubscribes, signal);
      this.connection.readAhead(0);
    });
  }

  writable(): void {
    this.#outbound.writable();
  }

  /** Takes no more packets, sends the responses to those that it has taken, and then calls `close`. */
  finishInput(close: () => void): void {
    this.connection.hold();
    void this.run(async () => {
      await Promise.all([this.#request, this.#inbound.whenIdle()]);
      await (this.#nextSave ?? this.#saving);
      close();
    });
  }

  /**
   * Ends the session's use when its connection closes. Stores the session, publishes a will that is due, and lets
   * another connection take the session.
   */
  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (this.#mayBeUntold) this.expiryMs = 0;
    this.node.checkpoints.remove(this);
    this.#tasks?.closed.abort(connectionClosed);
    this.#subscriptions.stop();
    void this.#finish(this.node.gateway.ports.clock.wallMs());
  }

  evict(cause: keyof typeof evictions): void {
    this.disconnect(...evictions[cause]);
  }

  lose(cause: string): void {
    if (this.expiryMs === 0 || this.#isEnding) return;
    this.node.reportLost(this.caller, cause);
    this.#lostExpiryMs = this.expiryMs;
    this.expiryMs = 0;
    this.disconnect(reasonCodes.quotaExceeded, `the session has ended: ${cause}`);
  }

  disconnect(reasonCode: number, reason: string, label: CloseLabel = closeLabelOf(reasonCode)): void {
    if (this.#isEnding) return;
    if (this.recipient.version === 5) this.connection.send(encodeDisconnect(this.recipient, reasonCode, reason));
    this.connection.close(reasonCode === reasonCodes.serverShuttingDown ? undefined : reason, label);
    this.end();
  }

  save(): Promise<void> {
    if (this.#isLastWriteDue) return Promise.reject(connectionClosed);
    if (this.#nextSave !== undefined) return this.#nextSave;
    const saving = this.#saveAfter(this.#saving);
    this.#nextSave = saving;
    saving.catch((error) => this.disconnect(reasonCodeOf(error), `cannot store the session: ${error.message}`));
    return saving;
  }

  changed(): void {
    if (this.expiryMs > 0 && !this.#isEnding) this.node.checkpoints.changed(this);
  }

  checkpoint(): number {
    void this.save();
    return this.#claim.storedBytes;
  }

  isStale(nowMs: number, logStarts: BusCursor): boolean {
    const cursor = this.expiryMs > 0 ? this.#subscriptions.queueCursor() : undefined;
    return cursor !== undefined && isWorthStoring(this.#storedCursor, cursor, nowMs - this.#storedAtMs, logStarts);
  }

  get key(): string {
    return this.#claim.key;
  }

  heldCursor(): BusCursor | undefined {
    const cursor = this.expiryMs > 0 ? this.#subscriptions.scanCursor() : undefined;
    return cursor && earliestOf(cursor, this.#storedCursor);
  }

  capacityFreed(): void {
    this.#subscriptions.resume();
  }

  run(task: (signal: AbortSignal) => Promise<void>): Promise<void> | undefined {
    if (this.#isEnding) return undefined;
    this.#tasks ??= { closed: new AbortController(), running: new Set() };
    const { closed, running } = this.#tasks;
    const ended: Promise<void> = task(closed.signal)
      .catch((error) => this.#failed(error))
      .then(() => {
        running.delete(ended);
        if (running.size === 0) this.#tasks = undefined;
      });
    running.add(ended);
    return ended;
  }

  #failed(error: unknown): void {
    if (error instanceof InvariantError) throw error;
    if (error instanceof ClusterError) return this.disconnect(reasonCodeOf(error), error.message);
    this.node.gateway.ports.logger.error("an MQTT session failed", { error: error as Error });
    this.disconnect(reasonCodes.unspecifiedError, "internal error; see the node's log", "internal");
  }

  whileHeld(task: (signal: AbortSignal) => Promise<void>): void {
    const release = this.connection.hold();
    this.#request = this.run(async (signal) => {
      await this.#inbound.whenIdle();
      // An earlier message may have failed, and nothing must overtake it.
      signal.throwIfAborted();
      await task(signal);
      release();
    });
  }

  /** Checks that a SUBACK or UNSUBACK, with one reason code per filter, fits the client's Maximum Packet Size. */
  #checkResponse(name: "SUBACK" | "UNSUBACK", filterCount: number): void {
    const { recipient } = this;
    if (recipient.maximumPacketSize === undefined) return;
    checkResponseSize(name, encodeSuback(recipient, 1, Array(filterCount).fill(0)), recipient.maximumPacketSize);
  }

  async #subscribe(packets: readonly SubscribePacket[], signal: AbortSignal): Promise<void> {
    const packet = { ...packets[0]!, subscriptions: packets.flatMap(({ subscriptions }) => subscriptions) };
    const results = await withDeadline(this.node.gateway.ports.clock, "subscribing", signal, (within) =>
      this.#subscriptions.subscribe(packet, within),
    );
    if (this.expiryMs > 0 && results.some((result) => typeof result === "number")) await this.save();
    signal.throwIfAborted();
    let taken = 0;
    for (const { packetId, subscriptions } of packets) {
      const own = results.slice(taken, taken + subscriptions.length);
      taken += own.length;
      const codes = own.map((result) => (typeof result === "number" ? result : reasonCodeOf(result)));
      const error = own.find((result) => typeof result !== "number");
      this.connection.send(encodeSuback(this.recipient, packetId, codes, error?.message));
    }
    this.#subscriptions.begin();
  }

  async #unsubscribe(packets: readonly UnsubscribePacket[], signal: AbortSignal): Promise<void> {
    const texts = packets.flatMap(({ filters }) => filters);
    const existed = await withDeadline(this.node.gateway.ports.clock, "unsubscribing", signal, (within) =>
      this.#subscriptions.unsubscribe(texts, within),
    );
    if (this.expiryMs > 0 && existed.includes(true)) await this.save();
    for (const { packetId, filters } of packets) {
      const codes = existed
        .splice(0, filters.length)
        .map((did) => (did ? reasonCodes.success : reasonCodes.noSubscriptionExisted));
      this.connection.send(encodeUnsuback(this.recipient, packetId, codes));
    }
  }

  #disconnected({ reasonCode, properties: { sessionExpiryInterval } }: DisconnectPacket): void {
    if (sessionExpiryInterval && this.expiryMs === 0 && this.node.expiryMsMax > 0)
      throw protocolError("DISCONNECT sets a session expiry interval, but CONNECT did not");
    if (sessionExpiryInterval !== undefined)
      this.expiryMs = Math.min(sessionExpiryInterval * 1_000, this.node.expiryMsMax);
    if (reasonCode === reasonCodes.success) this.#will = undefined;
    this.connection.close();
    this.end();
  }

  #snapshot(): StoredSession {
    const { expiryMs } = this;
    const { principal } = this.caller.session;
    if (expiryMs === 0) return { ...emptyState, principal, expiryMs, will: this.#will };
    const state = { ...this.#subscriptions.state(), ...this.#outbound.state(), received: this.#inbound.state() };
    return { ...state, principal, expiryMs, will: this.#will };
  }

  async #saveAfter(earlier: Promise<void> | undefined): Promise<void> {
    const { clock } = this.node.gateway.ports;
    // One write covers all that the rest of this turn changes.
    await (earlier ?? turn(clock));
    this.#saving = this.#nextSave;
    this.#nextSave = undefined;
    this.node.checkpoints.saved(this);
    const session = this.#snapshot();
    await this.#claim.save(session);
    this.#storedCursor = session.cursor;
    this.#storedAtMs = clock.monotonicMs();
    this.#saving = undefined;
    this.#checkShare();
  }

  #checkShare(): void {
    const wasOverShare = this.isOverShare;
    this.isOverShare = this.expiryMs > 0 && !this.node.store.mirror.hasCapacity(this.caller.session.principal.user, 1);
    if (wasOverShare && !this.isOverShare) this.capacityFreed();
  }

  async #finish(disconnectedAtMs: number): Promise<void> {
    const { gateway, wills } = this.node;
    await Promise.all([...(this.#tasks?.running ?? []), this.#inbound.whenIdle()]);
    this.#isLastWriteDue = true;
    await (this.#nextSave ?? this.#saving)?.catch(failureOf);
    this.#subscriptions.close(this.#lostExpiryMs ?? this.expiryMs);
    const failure = await wills.finish(this.#claim, { ...this.#snapshot(), disconnectedAtMs }).catch(failureOf);
    this.#claim.release();
    if (failure !== undefined)
      gateway.ports.logger.debug("an MQTT session ended without its last write", { cause: failure.message });
  }
}
