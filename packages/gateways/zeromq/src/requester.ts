// A REQ or DEALER client. Its requests become jobs, behind a frame with the address for their replies.

import { type BusMessage, type BusSubscriber, type Inbox, openInbox } from "@varve/gateway";
import { bytesOfSubject, type Subject, zeromqRepliesTopic } from "@varve/model";
import { encodeMessage } from "./codec.ts";
import { framesOf } from "./mapping.ts";
import { MessageWriter } from "./message-writer.ts";
import type { Peer, Role } from "./role.ts";

export class Requester implements Role, BusSubscriber<undefined> {
  readonly #peer: Peer;
  readonly #writer: MessageWriter;
  /**
   * Whether only one reply per request is passed on. A REQ socket would take a redelivered request's second reply
   * for the reply to its next one.
   */
  readonly #isLockstep: boolean;
  #inbox: Inbox | undefined;
  #requestCount = 0;
  /** For a REQ socket, the reply address of the request that has no reply yet. */
  #awaited: Subject | undefined;
  #isDraining = false;

  constructor(peer: Peer, isLockstep: boolean) {
    this.#peer = peer;
    this.#writer = new MessageWriter(peer, peer.queues.requests.topic);
    this.#isLockstep = isLockstep;
  }

  async prepare(): Promise<void> {
    const { node, caller, connection } = this.#peer;
    this.#writer.checkPermission();
    this.#inbox = await openInbox(node.gateway, caller, zeromqRepliesTopic, this);
    connection.labels.reader = this.#inbox.reader;
    if (connection.isClosed) this.closed();
  }

  message(frames: readonly Uint8Array[]): void {
    let { address } = this.#inbox!;
    if (this.#isLockstep) this.#awaited = address += ++this.#requestCount;
    this.#writer.write([bytesOfSubject(address), ...frames]);
  }

  deliver(reply: BusMessage): boolean {
    const { connection } = this.#peer;
    if (this.#isLockstep && reply.subject !== this.#awaited) return true;
    this.#awaited = undefined;
    const hasCapacity = connection.send(encodeMessage(framesOf(reply).slice(1)));
    if (this.#isDraining && this.#isLockstep) connection.close();
    return hasCapacity;
  }

  writable(): void {
    this.#inbox?.reader.resume();
  }

  /** Keeps the connection open at shutdown while replies may arrive, since the reply address ends with it. */
  drain(): boolean {
    this.#isDraining = true;
    return !this.#isLockstep || this.#awaited !== undefined;
  }

  closed(): void {
    this.#inbox?.reader.close();
  }
}
