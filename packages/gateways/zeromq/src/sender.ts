// A PUB, XPUB or PUSH client, whose messages become records.

import { encodeCommand, encodeMessage, encodePing } from "./codec.ts";
import { InputBacklog } from "./input-backlog.ts";
import { MessageWriter } from "./message-writer.ts";
import type { Peer, Role } from "./role.ts";

const subscribeCommand = encodeCommand("SUBSCRIBE");
const subscribeMessage = encodeMessage([Uint8Array.of(1)]);
const shortLivedPing = encodePing(1, "");

/**
 * Serves a client that only sends messages. After the handshake, the node sends nothing unasked: a client that
 * closes with unread input resets the connection, and its kernel then drops what it has not sent.
 */
export class Sender implements Role {
  readonly backlog: InputBacklog;
  readonly #peer: Peer;
  readonly #isPublisher: boolean;
  readonly #writer: MessageWriter;

  /**
   * Creates the handler for a sending client.
   * @param topic undefined for a PUB socket, whose messages get their topics from `gateway.routes`.
   */
  constructor(peer: Peer, topic: string | undefined) {
    this.backlog = new InputBacklog(peer.node, peer.connection);
    this.#peer = peer;
    this.#isPublisher = topic === undefined;
    this.#writer = new MessageWriter(peer, topic);
  }

  prepare(): void {
    this.#writer.checkPermission();
  }

  /** Subscribes to a publisher's messages, since it sends only what a peer has subscribed to. */
  start(): void {
    const { connection, hasCommands } = this.#peer;
    if (this.#isPublisher) connection.send(hasCommands ? subscribeCommand : subscribeMessage);
  }

  message(frames: readonly Uint8Array[]): void {
    this.#writer.write(frames);
  }

  /** Makes the client close and reconnect, by a PING's time to live. Closing here would lose what is on its way. */
  drain(): boolean {
    const { hasCommands } = this.#peer;
    if (hasCommands) this.backlog.send(shortLivedPing);
    return hasCommands;
  }

  closed(): void {
    this.backlog.close();
  }
}
