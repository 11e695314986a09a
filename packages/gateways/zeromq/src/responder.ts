// A REP or ROUTER client: a worker of the requests' queue, whose messages are replies.

import { zeromqRepliesTopic } from "@varve/model";
import { MessageWriter } from "./message-writer.ts";
import type { Peer } from "./role.ts";
import { Worker } from "./worker.ts";

export class Responder extends Worker {
  readonly #writer: MessageWriter;

  constructor(peer: Peer) {
    super(peer, peer.queues.requests);
    this.#writer = new MessageWriter(peer, zeromqRepliesTopic);
  }

  override prepare(): Promise<void> {
    this.#writer.checkPermission();
    return super.prepare();
  }

  /**
   * Publishes a reply, whose first frame is the requester's address. Like a ROUTER socket, it drops a message
   * without one.
   */
  message(frames: readonly Uint8Array[]): void {
    if (frames.length > 1) this.#writer.write(frames);
  }

  /** Keeps the connection open at shutdown, since the client may be working on a request whose reply needs it. */
  override drain(): boolean {
    super.drain();
    return true;
  }

  protected override drained(): void {}
}
