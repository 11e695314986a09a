// Follows the log for sessions that stay offline, and stores their cursors now and then with the
// positions of the messages that matched. A client that returns after weeks then reads only those.
// A session ends once retention passes its stored cursor, so if not all fit into memory, they take turns.

import type { CatalogEntry } from "@varve/api";
import type { BusCursor, Gateway } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import { forEachInSlices, type LimitUse, TimeSlicer, turn } from "@varve/runtime";
import { anyTopic } from "../codec/index.ts";
import { withDeadline } from "../deadline.ts";
import { isWorthStoring } from "../session/matching.ts";
import { type Followable, followableOf, OfflineQueue, type QueueHost, queuedMax } from "./offline-queue.ts";
import { followedLevelsMax, ReaderSpace, type Size } from "./reader-space.ts";
import type { SessionStore } from "./session-store.ts";
import { decodeSession, hashOf } from "./stored-session.ts";

/** A turn ends once its reader has caught up, or else after this long. */
const turnMsMax = 60_000;
const writesMax = 100;

/** The bounds of the logs at a monotonic time. */
interface LogBounds {
  readonly starts: BusCursor;
  readonly ends: BusCursor;
  readonly atMs: number;
}

/** What one of this node's sessions needs for a reader, as of a version of its entry. */
interface Need extends Size {
  readonly version: number;
  /** The ends that its last turn reached and stored, if it did. */
  readonly reached?: LogBounds | undefined;
}

export class OfflineQueues {
  readonly #gateway: Gateway;
  readonly #store: SessionStore;
  /** Entries without an owner that are not known to need nothing, in the order of their turns. */
  readonly #offline = new Map<string, Need | undefined>();
  /** The sum of the needs. */
  readonly #needed = { bytes: 0, levels: 0 };
  /** Those that have just become offline, and whether the last `adopt` saw them so. Many return at once. */
  readonly #recent = new Map<string, boolean>();
  readonly #queues = new Map<string, OfflineQueue>();
  readonly #host: QueueHost;
  readonly #space: ReaderSpace;
  #isCrowded = false;
  /** From the last pass, if it looked them up. A reader of a busy log may never reach the newest ends. */
  #lastBounds: LogBounds | undefined;

  constructor(gateway: Gateway, store: SessionStore, copiesPerIdentifier: boolean) {
    const { memory, limits, ports } = gateway;
    const space = new ReaderSpace(memory, ports.clock);
    this.#gateway = gateway;
    this.#store = store;
    this.#space = space;
    // The only queue must be able to finish its turn, however large it is.
    this.#host = { gateway, copiesPerIdentifier, grow: (bytes) => space.grow(bytes) || this.#queues.size === 1 };
    memory.add("catalog", {
      use: () => ({ heapBytes: space.bytes }),
      holders: () => (space.bytes > 0 ? [{ name: "the readers for absent MQTT sessions", amount: space.bytes }] : []),
      shed: () => this.#shed(),
    });
    limits.watch("mqtt-reader-bytes", () => [this.#limitUse()]);
  }

  get isIdle(): boolean {
    return this.#offline.size === 0;
  }

  /** Whether a turn is waiting to start or to end, so that the next pass should come soon. */
  get isCrowded(): boolean {
    return this.#isCrowded && !this.isIdle;
  }

  /** Call it when a key's entry has changed. */
  review(key: string): void {
    const entry = this.#store.mirror.get(key);
    if (entry === undefined || entry.owner !== undefined) return this.#forget(key);
    if (this.#offline.has(key)) return;
    this.#recent.set(key, false);
    this.#offline.set(key, undefined);
  }

  /** Starts to follow this node's share of the sessions that have stayed offline since the last call. */
  async adopt(signal: AbortSignal): Promise<void> {
    if (this.#recent.size === 0) return;
    const nodes = await this.#servingNodes(signal);
    const visit = ([key, wasOffline]: [string, boolean]) => {
      if (!wasOffline) return void this.#recent.set(key, true);
      this.#recent.delete(key);
      if (this.#update(key, nodes) !== undefined) this.#startTurn(key);
    };
    await this.#visitSessions(this.#recent, visit, signal);
  }

  /** Spreads the adopted sessions over the MQTT nodes, stores their progress, and gives turns to those that wait. */
  async pass(logStarts: BusCursor, signal: AbortSignal): Promise<void> {
    const nodes = await this.#servingNodes(signal);
    const waiting = new Map<string, Need>();
    const visit = (key: string) => {
      const need = this.#recent.has(key) ? undefined : this.#update(key, nodes);
      if (need !== undefined && !this.#queues.has(key)) waiting.set(key, need);
    };
    await this.#visitSessions(this.#offline.keys(), visit, signal);
    this.#space.regain();
    const bounds = waiting.size > 0 || this.#space.isExceeded ? await this.#lookUpBounds(signal) : undefined;
    const due: string[] = [];
    const wanted = { bytes: 0, levels: 0 };
    const sort = ([key, need]: [string, Need]) => {
      // A session that the budget cannot hold even alone must not hold up the others.
      if (!isDue(need, bounds!) || !this.#space.fitsAlone(need)) return;
      due.push(key);
      waiting.delete(key);
      wanted.bytes += need.bytes;
      wanted.levels += need.levels;
    };
    await this.#visitSessions(waiting, sort, signal);
    await this.#saveAll(logStarts, bounds, wanted, signal);
    this.#lastBounds = bounds;
    this.#isCrowded = false;
    await this.#visitSessions(due, (key) => this.#startTurn(key), signal);
    const startIfFree = ([key, need]: [string, Need]) => !this.#isCrowded && this.#space.fits(need) && this.#start(key);
    await this.#visitSessions(waiting, startIfFree, signal);
    this.#isCrowded ||= this.#space.isExceeded;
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

  #limitUse(): LimitUse {
    const { bytes, levels } = this.#needed;
    const max = Math.min(
      this.#space.startingBytesMax,
      levels === 0 ? Number.POSITIVE_INFINITY : (bytes * followedLevelsMax) / levels,
    );
    return { place: `node ${this.#gateway.nodeId}`, used: bytes, max: Math.floor(max) };
  }

  /** Ends the oldest turns. Their sessions continue later from their stored cursors. */
  #shed(): void {
    this.#space.shrink();
    const fits = () => !this.#space.isFull || this.#queues.size <= 1;
    const end = (key: string) => fits() || this.#endTurn(key, undefined);
    void forEachInSlices(this.#gateway.ports.clock, this.#queues.keys(), end, fits);
  }

  /** Also ends as many finished turns as it takes to start what is `wanted`. */
  async #saveAll(
    logStarts: BusCursor,
    bounds: LogBounds | undefined,
    wanted: Size,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#gateway.ports;
    const excess = this.#space.excessWith(wanted);
    const goals = bounds === undefined ? [] : [bounds, this.#lastBounds ?? bounds];
    const save = async (queue: OfflineQueue) => {
      const nowMs = clock.monotonicMs();
      const isInTheWay = excess.bytes > 0 || excess.levels > 0;
      const reached = isInTheWay ? goals.find(({ ends }) => queue.hasFinished(ends)) : undefined;
      const isLast = queue.isStarved || reached !== undefined || (isInTheWay && nowMs - queue.startedAtMs >= turnMsMax);
      if (isLast) {
        excess.bytes -= queue.bytes;
        excess.levels -= queue.levels;
      }
      await queue.save(this.#store, nowMs, logStarts, isLast);
      if (isLast && this.#queues.get(queue.key) === queue)
        this.#endTurn(queue.key, queue.isSaved ? reached : undefined);
    };
    const running = [...this.#queues.values()];
    // All queues fall due together. In groups, they neither delay other writes nor outrun the mirror's count.
    for (let at = 0; at < running.length && !signal.aborted; at += writesMax) {
      await Promise.all(running.slice(at, at + writesMax).map(save));
      await turn(clock);
    }
  }

  #startTurn(key: string): void {
    const need = this.#offline.get(key);
    // Once one session waits, so do those behind it, or small ones would keep a large one out for ever.
    if (need === undefined || this.#isCrowded) return;
    if (this.#space.fits(need) || (this.#queues.size === 0 && this.#space.fitsAlone(need))) this.#start(key);
    else this.#isCrowded = true;
    this.#isCrowded ||= this.#space.isExceeded;
  }

  #endTurn(key: string, reached: LogBounds | undefined): void {
    const { version, bytes, levels } = this.#queues.get(key)!;
    this.#forget(key);
    this.#setNeed(key, { version, bytes, levels, reached });
    this.#isCrowded = true;
  }

  #servingNodes(signal: AbortSignal): Promise<readonly NodeId[]> {
    const { clock } = this.#gateway.ports;
    return withDeadline(clock, "calling nodes", signal, (within) => this.#store.servingNodes(within));
  }

  async #lookUpBounds(signal: AbortSignal): Promise<LogBounds> {
    const { bus, routes, topicOf, ports } = this.#gateway;
    const names = [...new Set(["mqtt", ...routes.topicsOf("mqtt", anyTopic)])].filter(
      (name) => topicOf(name) !== undefined,
    );
    const atMs = ports.clock.monotonicMs();
    return {
      atMs,
      ...(await withDeadline(ports.clock, "looking up offsets", signal, (within) => bus.bounds(names, within))),
    };
  }

  /** Stops the session's queue if it is out of date. @returns what the session needs, if this node has to follow it. */
  #update(key: string, nodes: readonly NodeId[]): Need | undefined {
    const entry = this.#store.mirror.get(key)!;
    const isOwn = nodes[hashOf(key) % nodes.length] === this.#gateway.nodeId;
    const known = this.#offline.get(key);
    if (isOwn && known !== undefined && (this.#queues.get(key) ?? known).version >= entry.version) return known;
    this.#stop(key);
    const followable = isOwn ? readFollowable(entry) : undefined;
    if (isOwn && followable === undefined) return void this.#forget(key);
    const need = followable && { version: entry.version, bytes: followable.bytes, levels: followable.levels };
    this.#setNeed(key, need);
    return need;
  }

  #setNeed(key: string, need: Need | undefined): void {
    const old = this.#offline.get(key);
    this.#needed.bytes += (need?.bytes ?? 0) - (old?.bytes ?? 0);
    this.#needed.levels += (need?.levels ?? 0) - (old?.levels ?? 0);
    this.#offline.set(key, need);
  }

  #forget(key: string): void {
    this.#stop(key);
    this.#setNeed(key, undefined);
    this.#offline.delete(key);
    this.#recent.delete(key);
  }

  #start(key: string): void {
    // The client may have returned since the pass saw its session.
    if (this.#offline.get(key) === undefined || this.#queues.has(key)) return;
    const followable = readFollowable(this.#store.mirror.get(key)!);
    if (followable === undefined) return this.#forget(key);
    const queue = new OfflineQueue(this.#host, followable);
    this.#queues.set(key, queue);
    this.#space.take(queue);
  }

  #stop(key: string): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    queue.close();
    this.#queues.delete(key);
    this.#space.release(queue);
  }
}

/** Whether the logs have moved so far since a session's last turn that it needs another. */
function isDue({ reached }: Need, { starts, ends, atMs }: LogBounds): boolean {
  return reached === undefined || isWorthStoring(reached.ends, ends, atMs - reached.atMs, starts);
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
