// The responses of `/management` that wait for the credit of their link.

import type { Consumer, Delivery, Subscriber } from "@varve/gateway-exchanges";
import { toMessage } from "../mapping/incoming.ts";
import { readSections } from "../mapping/sections.ts";
import type { Peer } from "../peer.ts";

/** The memory that a waiting response is charged in addition to its bytes. */
const overheadBytes = 256;

export class ManagementReplies implements Consumer {
  readonly #peer: Peer;
  readonly #name: string;
  readonly #subscriber: Subscriber;
  readonly #waiting: Uint8Array[] = [];
  readonly #delivery: Delivery;

  /** Registers the link that receives `/management` responses, in place of an earlier link of that name. */
  constructor(peer: Peer, name: string, subscriber: Subscriber) {
    this.#peer = peer;
    this.#name = name;
    this.#subscriber = subscriber;
    const settle: Delivery["settle"] = (_, stored) => stored && peer.clock.defer(() => stored(undefined));
    this.#delivery = { count: 1, isRedelivered: false, settle };
    peer.managementReplies.set(name, this);
  }

  /**
   * Queues a response for the client.
   * @throws {PoolError} if too many wait because the client does not receive them.
   */
  add(payload: Uint8Array): void {
    this.#peer.buffers.take(payload.length + overheadBytes);
    this.#waiting.push(payload);
    this.#deliver();
  }

  wake(): void {
    if (this.#waiting.length > 0) this.#peer.clock.defer(() => this.#deliver());
  }

  async drain(): Promise<void> {
    await Promise.resolve();
    this.#deliver();
  }

  async cancel(): Promise<void> {
    const { managementReplies, buffers } = this.#peer;
    if (managementReplies.get(this.#name) === this) managementReplies.delete(this.#name);
    for (const payload of this.#waiting.splice(0)) buffers.release(payload.length + overheadBytes);
  }

  #deliver(): void {
    const { buffers, origin, clock } = this.#peer;
    while (this.#waiting.length > 0 && this.#subscriber.credit() > 0) {
      const payload = this.#waiting.shift()!;
      buffers.release(payload.length + overheadBytes);
      const arrival = { exchange: "", routingKey: "", origin, nowMs: clock.wallMs() };
      this.#subscriber.deliver(toMessage(payload, readSections(payload), arrival), this.#delivery);
    }
  }
}
