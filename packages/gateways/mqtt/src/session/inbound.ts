// Messages from one client: topic aliases, and the acks of QoS 0, 1 and 2.

import type { BusCaller, PublishFailure, WriteTicket } from "@varve/gateway";
import { ClusterError, type Failure, type Subject, textOfSubject } from "@varve/model";
import { encodeAck, type PublishPacket } from "../codec/index.ts";
import { withDeadline } from "../deadline.ts";
import { PacketError, protocolError, reasonCodeOf, reasonCodes } from "../errors.ts";
import { aliasBytesMax, receiveMaximum, reducedReceiveMaximum, topicAliasesMax } from "../limits.ts";
import { type Message, messageOf, toOutgoing } from "../mapping/index.ts";
import type { MessageChannel } from "../retained/index.ts";
import type { SessionState } from "../store/stored-session.ts";
import type { SessionHost } from "./host.ts";

/** The state of a client's QoS 2 message until its PUBREL. "writing" is only for a session that is not stored. */
type Receipt = "writing" | "written" | WriteTicket;

const loggedTopicLengthMax = 200;

export class Inbound {
  readonly #host: SessionHost;
  #channel: MessageChannel | undefined;
  #aliases: Subject[] | undefined;
  #aliasBytes = 0;
  #received: Map<number, Receipt> | undefined;
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(host: SessionHost, { received }: SessionState) {
    this.#host = host;
    for (const item of received) {
      this.#received ??= new Map();
      if (typeof item === "number") this.#received.set(item, "written");
      else this.#received.set(...item);
    }
  }

  /**
   * Handles a PUBLISH from the client.
   * @throws {PacketError}
   */
  publish(packet: PublishPacket): void {
    const { caller, node } = this.#host;
    const { qos, packetId } = packet;
    const message = messageOf(packet, caller.clientId, node.gateway.ports.clock.wallMs(), this.#topicOf(packet));
    if (qos === 2) this.#publishOnce(message, packetId);
    else this.#open().publish(message, (failure) => this.#published(message.topic, qos, packetId, failure));
  }

  /** Handles a client's PUBREL, which completes its QoS 2 message. */
  release(packetId: number): void {
    const host = this.#host;
    if (this.#received?.get(packetId) === "writing") throw protocolError("a PUBREL came before its PUBREC");
    this.#received?.delete(packetId);
    // A PUBREL is repeated if its PUBCOMP was lost. Clients take reason 0x92 for a failed publish.
    const pubcomp = encodeAck(host.recipient, "pubcomp", packetId);
    if (host.expiryMs === 0) return void host.connection.send(pubcomp);
    // The client then reuses the identifier, and a successor that still had it would drop that message.
    host.save().then(
      () => host.connection.send(pubcomp),
      () => {},
    );
  }

  /** Resolves once all messages so far have settled and their acks are sent. Undefined if they have. */
  whenIdle(): Promise<void> | undefined {
    if (!this.#channel?.pending) return undefined;
    this.#idle ??= Promise.withResolvers();
    return this.#idle.promise;
  }

  state(): SessionState["received"] {
    return Array.from(this.#received ?? [], ([id, receipt]) => (typeof receipt === "string" ? id : [id, receipt]));
  }

  #open(): MessageChannel {
    const { node, caller, connection } = this.#host;
    this.#channel ??= node.retained.openChannel(caller, () => connection.hold());
    return this.#channel;
  }

  #topicOf({ topic, properties: { topicAlias } }: PublishPacket): Subject {
    if (topicAlias === undefined) return topic;
    if (topicAlias > topicAliasesMax)
      throw new PacketError(reasonCodes.topicAliasInvalid, `topic alias ${topicAlias} exceeds ${topicAliasesMax}`);
    this.#aliases ??= [];
    const known = this.#aliases[topicAlias];
    if (topic === "" && known === undefined) throw protocolError(`topic alias ${topicAlias} has no topic`);
    if (topic === "") return known!;
    this.#aliasBytes += topic.length - (known?.length ?? 0);
    if (this.#aliasBytes > aliasBytesMax)
      throw new PacketError(reasonCodes.quotaExceeded, `the topics with an alias exceed ${aliasBytesMax} bytes`);
    this.#aliases[topicAlias] = topic;
    return topic;
  }

  #published(topic: Subject, qos: number, packetId: number, failure: PublishFailure | undefined): void {
    if (qos === 2 && failure === undefined) this.#received!.set(packetId, "written");
    else if (qos === 2) this.#received!.delete(packetId);
    if (failure?.isUnknown)
      this.#host.disconnect(reasonCodeOf(failure), `a publish may have failed: ${failure.message}`);
    else this.#respond(topic, qos, packetId, failure);
    if (this.#idle === undefined || this.#channel!.pending > 0) return;
    this.#idle.resolve();
    this.#idle = undefined;
  }

  /** Sends the ack for a published message. If no ack can report its failure, the connection closes. */
  #respond(topic: Subject, qos: number, packetId: number, error: ClusterError | undefined): void {
    const { connection, recipient } = this.#host;
    const failure = error !== undefined && this.#drop(topic, error) ? undefined : error;
    const code = failure === undefined ? reasonCodes.success : reasonCodeOf(failure);
    const mustClose = failure !== undefined && (qos === 0 || recipient.version < 5);
    if (mustClose && failure.code === "MESSAGE_TOO_LARGE")
      this.#host.disconnect(reasonCodes.packetTooLarge, `a message is too large: ${failure.message}`);
    else if (mustClose) this.#host.disconnect(code, `a publish failed: ${failure.message}`);
    else if (qos > 0)
      connection.send(encodeAck(recipient, qos === 1 ? "puback" : "pubrec", packetId, code, failure?.message));
  }

  /**
   * Drops and acknowledges a denied message of a client before MQTT 5, as MQTT-3.3.5-2 allows. A close would make
   * the client send it again, ahead of its others. A message that the client may publish is never acknowledged
   * without being stored.
   * @returns whether the message is dropped.
   */
  #drop(topic: Subject, { code, message: cause }: ClusterError): boolean {
    const { node, caller, recipient } = this.#host;
    // A login that has ended is denied everything, and the next one may store the message.
    if (code !== "TOPIC_AUTHORIZATION_FAILED" || recipient.version === 5 || caller.session.ended.aborted) return false;
    const client = { user: caller.session.principal.user, clientId: caller.clientId };
    const name = textOfSubject(topic).slice(0, loggedTopicLengthMax);
    node.denied.add(1);
    node.denialLog.write("warn", { protocol: "mqtt", reason: "denied", ...client, topicName: name, cause });
    return true;
  }

  #publishOnce(message: Message, packetId: number): void {
    const host = this.#host;
    this.#received ??= new Map();
    const receipt = this.#received.get(packetId);
    if (receipt === "writing") return;
    if (receipt === "written") return this.#respond(message.topic, 2, packetId, undefined);
    if (receipt === undefined && host.recipient.version === 5 && this.#received.size >= receiveMaximum) {
      const problem = `more than ${receiveMaximum} QoS 2 messages are unacknowledged`;
      throw new PacketError(reasonCodes.receiveMaximumExceeded, problem);
    }
    if (receipt === undefined && host.isOverShare && this.#received.size >= reducedReceiveMaximum) {
      const problem = `the cluster's MQTT sessions have reached their limit, and ${this.#received.size} messages await PUBREL`;
      throw new PacketError(reasonCodes.quotaExceeded, problem);
    }
    if (host.expiryMs === 0 && receipt === undefined) {
      this.#received.set(packetId, "writing");
      return this.#open().publish(message, (failure) => this.#published(message.topic, 2, packetId, failure));
    }
    // The write bypasses the channel, so nothing else may be in flight.
    host.whileHeld(async () => {
      const failure = await this.#writeOnce(message, packetId, receipt);
      if (failure === undefined) this.#received!.set(packetId, "written");
      // A rejection frees the identifier, like PUBCOMP.
      else if (host.recipient.version === 5 && this.#received!.delete(packetId)) await host.save();
      this.#respond(message.topic, 2, packetId, failure && new ClusterError(failure.code, failure.message));
    });
  }

  /**
   * Writes a QoS 2 message exactly once. This continues after the connection has closed, so that the session's
   * final stored state has the outcome.
   */
  #writeOnce(message: Message, packetId: number, ticket: WriteTicket | undefined): Promise<Failure | undefined> {
    const { node, caller } = this.#host;
    const store = (issued: WriteTicket) => {
      this.#received!.set(packetId, issued);
      return this.#host.save();
    };
    return withDeadline(node.gateway.ports.clock, "storing a QoS 2 message", undefined, async (signal) => {
      const writeRecord = (writer: BusCaller) =>
        node.gateway.onceWriter.write(writer, toOutgoing(message), { ticket, store, signal });
      // With a ticket, the retained copy is stored, and may have been replaced since.
      if (!message.retain || ticket !== undefined) return writeRecord(caller);
      const denial = this.#open().check(message.topic, message.properties.responseTopic);
      return denial ?? node.retained.retain(caller, message, signal, writeRecord);
    });
  }
}
