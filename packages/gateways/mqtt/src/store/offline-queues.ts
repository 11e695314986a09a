// Follows the log for sessions that stay offline, and stores their cursors now and then with the
// positions of the messages that matched. A client that returns after weeks then reads only those.

import type { CatalogEntry } from "@varve/api";
import type { BusCursor, Gateway } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import { forEachInSlices, type MemoryGate, TimeSlicer, turn } from "@varve/runtime";
import { withDeadline } from "../deadline.ts";
import { type Followable, followableOf, OfflineQueue, type QueueHost, queuedMax } from "./offline-queue.ts";
import type { SessionStore } from "./session-store.ts";
import { decodeSession, hashOf } from "./stored-session.ts";

/** The most filter levels that one node follows at a time. Beyond these, or its memory, sessions take turns of `turnMs`. */
const followedLevelsMax = 250_000;
/** The heap of the running queues on a large node, and what they may take even if the budget is full. */
const followedBytesMax = 335_544_320;
const followedBytesMin = 1_048_576;
/** Queues start in this share of their memory, and the rest is for the messages that they find. */
const startingShare = 0.75;
/** Under memory pressure, the queues keep this share of their memory each second. */
const keptShare = 0.75;
/** Each pass gives them back this share of their limit. */
const regainedShare = 0.05;
const turnMs = 600_000;
const writesMax = 100;

export class OfflineQueues {
  readonly #gateway: Gateway;
  readonly #store: SessionStore;
  /** Entries without an owner that are not known to need nothing. */
  readonly #offline = new Set<string>();
  /** Those that have just become offline, and whether the last `adopt` saw them so. Many return at once. */
  readonly #recent = new Map<string, boolean>();
  readonly #queues = new Map<string, OfflineQueue>();
  readonly #host: QueueHost;
  readonly #gate: MemoryGate;
  readonly #bytesLimit: number;
  /** What the queues may take now. It falls below the limit under memory pressure. */
  #bytesMax: number;
  #bytes = 0;
  #levels = 0;
  /** Whether a session has had to wait for its turn since the last pass began. */
  #isCrowded = false;

  constructor(gateway: Gateway, store: SessionStore, copiesPerIdentifier: boolean) {
    const { memory } = gateway;
    this.#gateway = gateway;
    this.#store = store;
    this.#host = { gateway, copiesPerIdentifier, grow: (bytes) => this.#grow(bytes) };
    this.#gate = memory.gate("catalog");
    this.#bytesLimit = memory.sheddableBytes(followedBytesMax);
    this.#bytesMax = this.#bytesLimit;
    memory.add("catalog", {
      use: () => ({ heapBytes: this.#bytes }),
      holders: () => (this.#bytes > 0 ? [{ name: "the readers for absent MQTT sessions", amount: this.#bytes }] : []),
      shed: () => this.#shed(),
    });
  }

  get isIdle(): boolean {
    return this.#offline.size === 0;
  }

  /** Call it when a key's entry has changed. */
  review(key: string): void {
    const entry = this.#store.mirror.get(key);
    if (entry !== undefined && entry.owner === undefined) {
      if (!this.#offline.has(key)) this.#recent.set(key, false);
      this.#offline.add(key);
    } else {
      this.#offline.delete(key);
      this.#recent.delete(key);
      this.#stop(key);
    }
  }

  /** Starts to follow this node's share of the sessions that have stayed offline since the last call. */
  async adopt(signal: AbortSignal): Promise<void> {
    if (this.#recent.size === 0) return;
    const nodes = await this.#servingNodes(signal);
    const visit = ([key, wasOffline]: [string, boolean]) => {
      if (!wasOffline) return void this.#recent.set(key, true);
      this.#recent.delete(key);
      this.#follow(key, nodes);
    };
    await this.#visitSessions(this.#recent, visit, signal);
  }

  /** Spreads the adopted sessions over the MQTT nodes, and stores their progress. */
  async pass(logStarts: BusCursor, signal: AbortSignal): Promise<void> {
    const { clock } = this.#gateway.ports;
    const nodes = await this.#servingNodes(signal);
    const running: OfflineQueue[] = [];
    this.#isCrowded = false;
    this.#bytesMax = Math.min(this.#bytesLimit, this.#bytesMax + regainedShare * this.#bytesLimit);
    const visit = (key: string) => {
      const queue = this.#recent.has(key) ? undefined : this.#follow(key, nodes);
      if (queue !== undefined) running.push(queue);
    };
    await this.#visitSessions(this.#offline, visit, signal);
    // All queues fall due together. In groups, they neither delay other writes nor outrun the mirror's count.
    for (let at = 0; at < running.length && !signal.aborted; at += writesMax) {
      await Promise.all(running.slice(at, at + writesMax).map((queue) => this.#save(queue, logStarts)));
      await turn(clock);
    }
  }

  close(): void {
    for (const key of this.#queues.keys()) this.#stop(key);
  }

  /** Reads the clock after each session, since one can have thousands of filters. */
  async #visitSessions<Item>(items: Iterable<Item>, visit: (item: Item) => void, signal: AbortSignal): Promise<void> {
    const slicer = new TimeSlicer(this.#gateway.ports.clock);
    for (const item of items) {
      if (signal.aborted) return;
      visit(item);
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  }

  #grow(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#bytes < this.#bytesMax;
  }

  /** Ends the oldest turns. Their sessions continue later from their stored cursors. */
  #shed(): void {
    this.#bytesMax = Math.max(followedBytesMin / startingShare, keptShare * Math.min(this.#bytesMax, this.#bytes));
    const fits = () => this.#bytes <= this.#bytesMax;
    void forEachInSlices(this.#gateway.ports.clock, this.#queues.keys(), (key) => this.#endTurn(key), fits);
  }

  /** Ends the queue's turn if others wait, since a session that is never followed ends with the topic's retention. */
  async #save(queue: OfflineQueue, logStarts: BusCursor): Promise<void> {
    const nowMs = this.#gateway.ports.clock.monotonicMs();
    const isLast = queue.isStarved || (this.#isCrowded && nowMs - queue.startedAtMs >= turnMs);
    await queue.save(this.#store, nowMs, logStarts, isLast);
    if (isLast && this.#queues.get(queue.key) === queue) this.#endTurn(queue.key);
  }

  #endTurn(key: string): void {
    this.#stop(key);
    // A pass starts the sessions in this order.
    if (this.#offline.delete(key)) this.#offline.add(key);
  }

  #servingNodes(signal: AbortSignal): Promise<readonly NodeId[]> {
    const { clock } = this.#gateway.ports;
    return withDeadline(clock, "calling nodes", signal, (within) => this.#store.servingNodes(within));
  }

  /** Starts or stops the session's queue as needed. @returns it if it was running already. */
  #follow(key: string, nodes: readonly NodeId[]): OfflineQueue | undefined {
    if (nodes[hashOf(key) % nodes.length] !== this.#gateway.nodeId) return void this.#stop(key);
    const entry = this.#store.mirror.get(key)!;
    const queue = this.#queues.get(key);
    if (queue !== undefined && queue.version >= entry.version) return queue;
    this.#stop(key);
    // Once one session waits, so do those behind it, or small ones would keep a large one out for ever.
    this.#isCrowded ||= this.#levels >= followedLevelsMax;
    if (!this.#isCrowded) this.#start(entry);
    return undefined;
  }

  #start(entry: CatalogEntry): void {
    const followable = readFollowable(entry);
    if (followable === undefined || followable.bytes > startingShare * this.#bytesLimit) {
      this.#offline.delete(entry.key);
      return;
    }
    const bytesMax = this.#gate.wouldReject("new") ? followedBytesMin : startingShare * this.#bytesMax;
    if (this.#bytes + followable.bytes > bytesMax) {
      // A session that does not fit even alone must not hold up the others.
      this.#isCrowded = followable.bytes <= bytesMax;
      return;
    }
    const queue = new OfflineQueue(this.#host, followable);
    this.#queues.set(entry.key, queue);
    this.#levels += queue.levels;
    this.#bytes += queue.bytes;
  }

  #stop(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    queue.close();
    this.#queues.delete(key);
    this.#levels -= queue.levels;
    this.#bytes -= queue.bytes;
  }
}

/** Undefined if there is nothing to follow, or if a newer release has stored the session. */
function readFollowable(entry: CatalogEntry): Followable | undefined {
  try {
    const session = decodeSession(entry);
    if (session.deliveries.length >= queuedMax) return undefined;
    const followable = followableOf(entry, session);
    return followable.subscriptions.length === 0 ? undefined : followable;
  } catch (error) {
    failureOf(error);
    return undefined;
  }
}
