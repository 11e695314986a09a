// The subscriptions of one WebSocket, each with its own credit.

import type { StreamSink, Subscription } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { MessageId, SubscribeMessage } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import type { StreamsContext } from "./context.ts";
import { socketSubscriptionsMax } from "./limits.ts";
import type { Outlet } from "./outlet.ts";
import { encoders, queryOf, recordsJson } from "./query.ts";

interface Entry {
  readonly ending: AbortController;
  /** The number of records that the client has asked for and not received. */
  credit: number;
  /** The running subscription. Undefined until its start offsets are known. */
  subscription: Subscription | undefined;
}

const unsubscribed = new ClusterError("NETWORK_EXCEPTION", "the subscription has ended");

export class SocketSubscriptions {
  readonly #context: StreamsContext;
  readonly #caller: Caller;
  readonly #outlet: Outlet;
  /** The socket's subscriptions, least recently served first, so that a busy one cannot take all of its capacity. */
  readonly #entries = new Map<MessageId, Entry>();
  /** The number of subscriptions that are still looking up their start, including those unsubscribed meanwhile. */
  #opening = 0;

  constructor(context: StreamsContext, caller: Caller, outlet: Outlet) {
    this.#context = context;
    this.#caller = caller;
    this.#outlet = outlet;
  }

  /**
   * Starts a subscription for a client's subscribe message.
   * @throws {ClusterError}
   */
  async subscribe(message: SubscribeMessage): Promise<void> {
    const { id, topics, partitions, credit } = message;
    const { subscriptions, ports } = this.#context.gateway;
    if (this.#entries.has(id))
      throw new ClusterError("DUPLICATE_RESOURCE", "a subscription with this id is open, and stays open");
    if (Math.max(this.#entries.size, this.#opening) >= socketSubscriptionsMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `this socket has ${socketSubscriptionsMax} subscriptions, which is the limit`,
      );
    }
    const query = queryOf(topics, partitions, message, ports.clock.wallMs());
    const entry: Entry = { ending: new AbortController(), credit, subscription: undefined };
    this.#entries.set(id, entry);
    this.#opening += 1;
    try {
      entry.subscription = await subscriptions.open(this.#caller, query, entry.ending.signal);
    } catch (error) {
      if (entry.ending.signal.aborted) return;
      this.#entries.delete(id);
      throw error;
    } finally {
      this.#opening -= 1;
    }
    entry.subscription.start(this.#sinkOf(entry, message));
  }

  /**
   * Lets a subscription send `credit` more records. An unknown id is ignored, because the subscription may have
   * just ended.
   */
  grant(id: MessageId, credit: number): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    entry.credit += credit;
    entry.subscription?.resume();
  }

  unsubscribe(id: MessageId): void {
    this.#entries.get(id)?.ending.abort(unsubscribed);
    this.#entries.delete(id);
  }

  resume(): void {
    for (const { subscription } of this.#entries.values()) subscription?.resume();
  }

  close(): void {
    for (const id of this.#entries.keys()) this.unsubscribe(id);
  }

  #sinkOf(entry: Entry, { id, values }: SubscribeMessage): StreamSink {
    const outlet = this.#outlet;
    const recordsHead = `{"type":"records","id":${JSON.stringify(id)}`;
    return {
      get isWritable() {
        return outlet.isWritable;
      },
      get credit() {
        return entry.credit;
      },
      send: (event, cursor) => {
        this.#entries.delete(id);
        this.#entries.set(id, entry);
        if (event.kind === "records") {
          entry.credit -= event.records.length;
          return outlet.write(`${recordsHead},"cursor":"${cursor}","records":${recordsJson(event, encoders[values])}}`);
        }
        const { kind: type, ...details } = event;
        outlet.write(JSON.stringify({ type, id, cursor, ...details }));
      },
      end: (error) => {
        if (entry.ending.signal.aborted) return;
        this.#entries.delete(id);
        outlet.write(JSON.stringify({ type: "problem", id, problem: this.#context.report(error) }));
      },
    };
  }
}
