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

  /** The first frame is the requester's address. Like a ROUTER socket, it drops a message without one. */
  message(frames: readonly Uint8Array[]): void {
    if (frames.length > 1) this.#writer.write(frames);
  }

  /** The client may be working on a request, and its reply needs this connection. */
  override drain(): boolean {
    super.drain();
    return true;
  }

  protected override drained(): void {}
}
