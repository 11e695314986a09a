// A SUB or XSUB client: its prefixes on the subject bus.

import {
  type BusMessage,
  type BusReader,
  type BusSubscriber,
  type BusSubscription,
  locateWithin,
  loneFrameMatchBytes,
  prefixFilter,
  type SubjectFilter,
  SubscriptionAccount,
  subscriptionBytes,
} from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { failureOf, protocols, type Subject, subjectOfBytes } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import { encodeRecord } from "./mapping.ts";
import type { Peer, Role } from "./role.ts";

interface Prefix {
  readonly filter: SubjectFilter;
  /** The estimated memory of the subscription to this prefix. */
  readonly bytes: number;
  /** How often the client has subscribed to this prefix, less its cancellations. At 0 the subscription has ended. */
  count: number;
  /** The running subscription. Undefined until the ends of the logs are known. */
  handle: BusSubscription | undefined;
}

export class Subscriber implements Role, BusSubscriber<undefined> {
  readonly #peer: Peer;
  readonly #reader: BusReader<undefined>;
  readonly #account: SubscriptionAccount;
  readonly #prefixes = new Map<Subject, Prefix>();
  /** The prefixes that are new in the input being handled. They share one lookup of the log ends. */
  #added: Prefix[] | undefined;

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#reader = peer.node.gateway.bus.open(peer.caller, this);
    peer.connection.labels.reader = this.#reader;
    this.#account = new SubscriptionAccount(peer.node.gateway.subscriptionMemory, peer.caller.session.principal);
  }

  /** Handles a subscription that arrives as a message, as ZMTP 3.0 and XSUB sockets send it. */
  message([frame]: readonly Uint8Array[]): void {
    const kind = frame![0];
    if (kind !== 0 && kind !== 1) throw new FrameError("a subscriber sent a message that is not a subscription");
    this.subscription(kind === 1, subjectOfBytes(frame!.subarray(1, loneFrameMatchBytes + 2)));
  }

  subscription(isAdding: boolean, text: Subject): void {
    const prefix = this.#prefixes.get(text);
    if (prefix === undefined) {
      if (isAdding) this.#add(text);
      return;
    }
    prefix.count += isAdding ? 1 : -1;
    if (prefix.count > 0) return;
    this.#prefixes.delete(text);
    this.#account.release(prefix.bytes);
    if (prefix.handle !== undefined) this.#reader.remove(prefix.handle);
  }

  received(): void {
    this.#peer.connection.labels.subscriptions = this.#prefixes.size;
    if (this.#added !== undefined) void this.#start(this.#added);
    this.#added = undefined;
  }

  deliver(message: BusMessage): boolean {
    return this.#peer.connection.send(message.encoded(encodeRecord));
  }

  writable(): void {
    this.#reader.resume();
  }

  closed(): void {
    this.#reader.close(() => this.#account.close());
  }

  #add(text: Subject): void {
    if (text.length > loneFrameMatchBytes)
      throw new FrameError(`a subscription's prefix exceeds ${loneFrameMatchBytes} bytes`, "too-large");
    const filter = prefixFilter(text, protocols.zeromq.separator);
    const denial = this.#reader.check(filter);
    if (denial !== undefined) return this.#peer.fail(`a subscription was denied: ${denial.message}`, "denied");
    const bytes = subscriptionBytes(filter, text.length);
    try {
      this.#account.take(bytes);
    } catch (error) {
      return this.#peer.fail(`a subscription failed: ${failureOf(error).message}`, "quota");
    }
    const prefix: Prefix = { filter, bytes, count: 1, handle: undefined };
    this.#prefixes.set(text, prefix);
    this.#added ??= [];
    this.#added.push(prefix);
  }

  /** Starts new subscriptions. Later input waits meanwhile, which bounds the lookups of a connection. */
  async #start(added: readonly Prefix[]): Promise<void> {
    const { node, connection } = this.#peer;
    const release = connection.hold();
    try {
      const filters = added.map(({ filter }) => filter);
      const start = await locateWithin(node.gateway, "zeromq", filters);
      await forEachInSlices(node.gateway.ports.clock, added, (prefix) => {
        if (prefix.count > 0) prefix.handle = this.#reader.add(prefix.filter, undefined, start);
      });
    } catch (error) {
      this.#peer.fail(`a subscription failed: ${failureOf(error).message}`, "unavailable");
    }
    release();
  }
}
