// One connection's producers, or its consumers, by the ids that the client gave them.

import type { SubscriptionAccount } from "@varve/gateway";
import type { Disconnect, Endpoint } from "./client.ts";
import { notAllowed, PulsarError } from "./errors.ts";
import type { LedPartition } from "./led-partition.ts";
import { pulsarEndpointBytes, pulsarEndpointsMax } from "./limits.ts";
import type { Long } from "./wire/protobuf.ts";

export interface Opened<Value> {
  readonly endpoint: Value;
  readonly partition: LedPartition;
}

interface Slot<Value> {
  /** The open producer or consumer. Undefined while it is being opened. */
  opened: Opened<Value> | undefined;
}

export class Endpoints<Value extends Endpoint> {
  readonly #slots = new Map<Long, Slot<Value>>();
  readonly #account: SubscriptionAccount;
  readonly #disconnected: (id: Long, opened: Opened<Value>, cause: string) => void;

  /**
   * Creates a connection's table of producers or consumers.
   * @param disconnected tells the client that one was closed.
   */
  constructor(account: SubscriptionAccount, disconnected: (id: Long, opened: Opened<Value>, cause: string) => void) {
    this.#account = account;
    this.#disconnected = disconnected;
  }

  get size(): number {
    return this.#slots.size;
  }

  get(id: Long): Opened<Value> | undefined {
    return this.#slots.get(id)?.opened;
  }

  *all(): Generator<Opened<Value> & { readonly id: Long }, void> {
    for (const [id, { opened }] of this.#slots) if (opened !== undefined) yield { id, ...opened };
  }

  /**
   * Opens a producer or consumer. It replaces any earlier one with that id, whose request the client has given up
   * on.
   */
  async open(id: Long, create: (disconnect: Disconnect) => Promise<Opened<Value>>): Promise<Value> {
    void this.close(id);
    if (this.size >= pulsarEndpointsMax)
      throw notAllowed(`a connection may have at most ${pulsarEndpointsMax} producers, and as many consumers`);
    this.#account.take(pulsarEndpointBytes);
    const slot: Slot<Value> = { opened: undefined };
    this.#slots.set(id, slot);
    const isCurrent = () => this.#slots.get(id) === slot;
    try {
      const opened = await create((cause) => isCurrent() && this.disconnect(id, cause));
      if (isCurrent()) {
        slot.opened = opened;
        return opened.endpoint;
      }
      await opened.endpoint.close();
      throw new PulsarError("ServiceNotReady", "it was closed before it was ready");
    } catch (error) {
      if (isCurrent()) void this.close(id);
      throw error;
    }
  }

  /** Closes a producer or consumer, and has the client connect it again. */
  disconnect(id: Long, cause: string): void {
    const opened = this.get(id);
    void this.close(id);
    if (opened !== undefined) this.#disconnected(id, opened, cause);
  }

  async close(id: Long): Promise<void> {
    const opened = this.get(id);
    if (this.#slots.delete(id)) this.#account.release(pulsarEndpointBytes);
    await opened?.endpoint.close();
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#slots.keys()].map((id) => this.close(id)));
  }
}
