// One MQTT connection: splits its bytes into packets, and leads it from CONNECT to its close.

import { busMessageBytesMax } from "@varve/gateway";
import type { CloseLabel, CloseReason, Connection, ConnectionHandler } from "@varve/listener";
import { ClusterError, InvariantError } from "@varve/model";
import {
  type ConnectPacket,
  checkFirstByte,
  decodeConnect,
  decodePacket,
  encodeConnack,
  encodeDisconnect,
  packetLength,
  peekVersion,
  type Recipient,
} from "./codec/index.ts";
import { packetTypes } from "./codec/packets.ts";
import { withDeadline } from "./deadline.ts";
import { closeLabelOf, closeReasonCodes, PacketError, reasonCodeOf, reasonCodes } from "./errors.ts";
import { authenticate, handshake } from "./handshake.ts";
import { connectTimeoutMs } from "./limits.ts";
import type { MqttNode } from "./node.ts";
import { connectionClosed, evictions, type Session } from "./session/session.ts";
import type { ClaimHolder } from "./store/claim.ts";
import { subscribeRun } from "./subscribe-run.ts";

const shutdownMessage = "the node is stopping; connect to another";

export class MqttConnection implements ConnectionHandler, ClaimHolder {
  readonly #node: MqttNode;
  readonly #connection: Connection;
  /** The client's version and limits, for encoding packets. Until CONNECT is decoded, a guess from its first bytes. */
  #recipient: Recipient | undefined;
  /** Aborts the handshake. Set only between CONNECT and CONNACK. */
  #connecting: AbortController | undefined;
  #session: Session | undefined;
  /**
   * How many SUBSCRIBE and UNSUBSCRIBE packets still in the input were already handled, in a batch with an earlier
   * one.
   */
  #changesAhead = 0;
  /** The MQTT reason code of the error that `receive` has thrown. */
  #reasonCode: number | undefined;

  constructor(node: MqttNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    connection.limitFrames(busMessageBytesMax);
    connection.setIdleTimeout(connectTimeoutMs, { isHandshake: true });
  }

  receive(bytes: Uint8Array): number {
    const connection = this.#connection;
    let at = 0;
    try {
      while (at < bytes.length && !connection.isHeld && !connection.isClosed) {
        const session = this.#session;
        if (session === undefined) {
          checkFirstByte(bytes[at]!);
          this.#recipient = { version: peekVersion(bytes, at) };
        }
        const length = packetLength(bytes, at);
        if (length > busMessageBytesMax) this.#admitLarge(bytes[at]!, length);
        if (length === 0 || at + length > bytes.length) {
          connection.expect(length);
          break;
        }
        const start = at;
        at += length;
        if (session === undefined) {
          void this.#connect(decodeConnect(bytes, start, at));
          continue;
        }
        const packet = decodePacket(bytes, start, at, session.recipient);
        if (packet.type !== "subscribe" && packet.type !== "unsubscribe") session.handle(packet);
        else if (this.#changesAhead > 0) this.#changesAhead -= 1;
        else {
          const packets = subscribeRun(packet, bytes, at, session.recipient);
          session.changeSubscriptions(packets);
          this.#changesAhead = packets.length - 1;
        }
      }
    } catch (error) {
      if (error instanceof PacketError) this.#reasonCode = error.reasonCode;
      throw error;
    }
    return at;
  }

  writable(): void {
    this.#session?.writable();
  }

  inputEnded(): void {
    if (this.#session === undefined) this.#connection.close();
    else this.#session.finishInput(() => this.#connection.close());
  }

  drain(): void {
    const session = this.#session;
    if (session !== undefined)
      session.finishInput(() => session.disconnect(reasonCodes.serverShuttingDown, shutdownMessage));
    else this.#reject(reasonCodes.serverUnavailable, shutdownMessage, "shutdown");
  }

  closing({ kind, message, isUnavailable }: CloseReason): void {
    const code = this.#reasonCode ?? (isUnavailable ? reasonCodes.unspecifiedError : closeReasonCodes[kind]);
    const recipient = this.#recipient;
    if (recipient === undefined) return;
    if (this.#session !== undefined) {
      if (recipient.version === 5) this.#connection.send(encodeDisconnect(recipient, code, message));
    } else if (recipient.version === 5 || this.#connecting !== undefined || hasReturnCode(code)) {
      this.#sendRejection(connackCodeOf(code), message);
    }
  }

  closed(): void {
    this.#connecting?.abort(connectionClosed);
    this.#session?.end();
  }

  evict(cause: keyof typeof evictions): void {
    if (this.#session !== undefined) this.#session.evict(cause);
    else this.#reject(reasonCodes.serverUnavailable, evictions[cause][1], closeLabelOf(evictions[cause][0]));
  }

  /**
   * Raises the frame limit for a large packet.
   * @throws {PacketError} unless it is a PUBLISH that some topic may accept.
   */
  #admitLarge(firstByte: number, length: number): void {
    const isPublish = firstByte >> 4 === packetTypes.publish;
    const bytesMax = isPublish ? this.#node.publishBytesMax : busMessageBytesMax;
    if (length <= bytesMax) return this.#connection.limitFrames(bytesMax);
    const advice = isPublish ? "; raise max.message.bytes of its topic" : "";
    const problem = `a packet of ${length} bytes is too large: the limit is ${bytesMax}${advice}`;
    throw new PacketError(reasonCodes.packetTooLarge, problem);
  }

  async #connect(connect: ConnectPacket): Promise<void> {
    const node = this.#node;
    const connection = this.#connection;
    const { maximumPacketSize, requestProblemInformation } = connect.properties;
    const wantsProblemInformation = requestProblemInformation !== 0;
    const recipient = {
      version: connect.version,
      isBridge: connect.isBridge,
      maximumPacketSize,
      wantsProblemInformation,
    };
    const release = connection.hold();
    this.#recipient = recipient;
    this.#connecting = new AbortController();
    try {
      const request = { connection, recipient, connect, holder: this };
      const caller = await authenticate(node, request);
      const closed = this.#connecting.signal;
      const { session, isPresent, properties } = await node.admission.run(closed, () =>
        withDeadline(node.gateway.ports.clock, "opening the session", closed, (signal) => {
          // The handshake first waits for its writes, and the client need not.
          signal.addEventListener("abort", () => this.#failed(signal.reason));
          return handshake(node, request, caller, signal);
        }),
      );
      this.#session = session;
      if (connection.isClosed) return session.end();
      connection.setIdleTimeout((properties.serverKeepAlive ?? connect.keepAlive) * 1_500);
      connection.send(encodeConnack(recipient, reasonCodes.success, isPresent, properties));
      session.begin();
      release();
    } catch (error) {
      this.#failed(error);
    } finally {
      this.#connecting = undefined;
    }
  }

  #failed(error: unknown): void {
    if (error instanceof InvariantError) throw error;
    if (error instanceof PacketError) return this.#reject(error.reasonCode, error.message);
    if (error instanceof ClusterError) return this.#reject(connackCodeOf(reasonCodeOf(error)), error.message);
    this.#node.gateway.ports.logger.error("an MQTT connection failed", { error: error as Error });
    this.#reject(reasonCodes.unspecifiedError, "internal error; see the node's log", "internal");
  }

  #reject(reasonCode: number, reasonString: string, label: CloseLabel = closeLabelOf(reasonCode)): void {
    if (this.#connection.isClosed) return this.#connecting?.abort(connectionClosed);
    if (this.#connecting !== undefined) this.#sendRejection(reasonCode, reasonString);
    this.#connection.close(label === "shutdown" ? undefined : reasonString, label);
    this.#connecting?.abort(connectionClosed);
  }

  #sendRejection(reasonCode: number, reasonString: string): void {
    const connack = encodeConnack(this.#recipient!, reasonCode, false, { reasonString });
    if (connack.length <= (this.#recipient!.maximumPacketSize ?? connack.length)) this.#connection.send(connack);
  }
}

/**
 * Whether a CONNACK before MQTT 5 can report this reason. Any other fault in a CONNECT closes the connection
 * without one.
 */
function hasReturnCode(reasonCode: number): boolean {
  return reasonCode === reasonCodes.unsupportedProtocolVersion || reasonCode === reasonCodes.clientIdentifierNotValid;
}

/**
 * Maps a reason code to one for a CONNACK. It replaces the codes that a CONNACK cannot have, and the one that
 * would not tell a client to retry.
 */
function connackCodeOf(reasonCode: number): number {
  const { unspecifiedError, serverShuttingDown, keepAliveTimeout, serverUnavailable } = reasonCodes;
  const replaced: readonly number[] = [unspecifiedError, serverShuttingDown, keepAliveTimeout];
  return replaced.includes(reasonCode) ? serverUnavailable : reasonCode;
}
