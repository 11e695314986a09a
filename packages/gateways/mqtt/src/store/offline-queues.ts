// Follows the log for sessions that stay offline, and stores their cursors now and then with the
// positions of the messages that matched. A client that returns after weeks then reads only those.
// A session ends once retention passes its stored cursor. So if not all fit into memory, they take turns,
// and the node holds retention back until each has had its turn.

import type { CatalogEntry, HeldOffsets } from "@varve/api";
import type { BusCursor, Gateway } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import { forEachInSlices, type LimitUse, turn } from "@varve/runtime";
import { withDeadline } from "../deadline.ts";
import { type Followable, followableOf, OfflineQueue, type QueueHost, queuedMax, topicsOf } from "./offline-queue.ts";
import { isDue, type LogBounds, lookUpBounds, type Need, visitSessions } from "./reader-rounds.ts";
import { followedLevelsMax, ReaderSpace, type Size } from "./reader-space.ts";
import type { RetentionHold } from "./retention-hold.ts";
import type { SessionStore } from "./session-store.ts";
import { decodeSession, hashOf } from "./stored-session.ts";
import { lowerTo, type UnreadFloor, unreadOffsets } from "./unread-offsets.ts";
import { UnreadRecords } from "./unread-records.ts";

/**
 * Offline sessions take turns at reading the log if their readers do not all fit into memory. This is the longest
 * turn. A turn ends earlier once its reader has caught up.
 */
const turnMsMax = 60_000;
const writesMax = 100;

export class OfflineQueues {
  readonly #gateway: Gateway;
  readonly #store: SessionStore;
  readonly #hold: RetentionHold;
  /** The disconnected sessions for which the log may have to be read, in the order in which they get a reader. */
  readonly #offline = new Map<string, Need | undefined>();
  /** The resources that readers for all of this node's offline sessions would need together. */
  readonly #needed = { bytes: 0, levels: 0 };
  /**
   * The sessions that have just gone offline, each with whether it was already offline at the last call of
   * `adopt`. They get no log reader yet, since many clients return at once.
   */
  readonly #recent = new Map<string, boolean>();
  readonly #queues = new Map<string, OfflineQueue>();
  readonly #host: QueueHost;
  readonly #space: ReaderSpace;
  readonly #unread: UnreadRecords;
  #isCrowded = false;
  /**
   * The log start and end offsets that the last two rounds of upkeep (`pass`) looked up, if they did; newest
   * first. A reader of a busy log may never reach the newest.
   */
  #recentBounds: readonly LogBounds[] = [];
  /**
   * A lower bound of the unread offsets of the offline sessions that this node has taken on, or whose reader was
   * stopped before it caught up, since the last round of upkeep (`pass`) began.
   */
  #newlyDue: UnreadFloor = new Map();
  /**
   * Whether a stored request may still make retention keep records for offline sessions, so that a later `pass`
   * must remove it.
   */
  #mayFindHolds = true;
  /** The MQTT nodes over which the offline sessions were last spread, joined with commas. */
  #spreadOver = "";

  constructor(gateway: Gateway, store: SessionStore, hold: RetentionHold, copiesPerIdentifier: boolean) {
    const { memory, limits, ports } = gateway;
    const space = new ReaderSpace(memory, ports.clock);
    this.#gateway = gateway;
    this.#store = store;
    this.#hold = hold;
    this.#space = space;
    this.#unread = new UnreadRecords(ports.clock, this.#offline, this.#queues);
    // The only queue must be able to finish its turn, however large it is.
    this.#host = { gateway, copiesPerIdentifier, grow: (bytes) => space.grow(bytes) || this.#queues.size === 1 };
    memory.add("catalog", {
      use: () => ({ heapBytes: space.bytes }),
      holders: () => (space.bytes > 0 ? [{ name: "the readers for absent MQTT sessions", amount: space.bytes }] : []),
      shed: (bytes) => this.#shed(bytes),
    });
    limits.watch("mqtt-reader-bytes", () => [this.#limitUse()]);
  }

  get isIdle(): boolean {
    return this.#offline.size === 0 && !this.#mayFindHolds;
  }

  /**
   * Whether the log readers of offline sessions do not all fit into memory, so that some wait to start or should
   * stop. The next `pass` should then come soon.
   */
  get isCrowded(): boolean {
    return this.#isCrowded && this.#offline.size > 0;
  }

  /** Updates which sessions count as offline. Call it when a session's entry has changed. */
  review(key: string): void {
    const entry = this.#store.mirror.get(key);
    if (entry?.owner !== undefined) this.#unread.holdForReturn(key);
    if (entry === undefined || entry.owner !== undefined) return this.#forget(key);
    if (this.#offline.has(key)) return;
    this.#mayFindHolds = true;
    this.#recent.set(key, false);
    this.#offline.set(key, undefined);
  }

  /**
   * Starts reading the log for the sessions that have stayed offline since the last call, and are assigned to this
   * node.
   */
  async adopt(signal: AbortSignal): Promise<void> {
    if (this.#recent.size === 0) return;
    const { clock } = this.#gateway.ports;
    const nodes = await this.#servingNodes(signal);
    const visit = ([key, wasOffline]: [string, boolean]) => {
      if (!wasOffline) return void this.#recent.set(key, true);
      this.#recent.delete(key);
      if (this.#update(key, nodes) !== undefined) this.#startTurn(key);
    };
    await visitSessions(clock, this.#recent, visit, signal);
  }

  /**
   * Runs one round of upkeep for offline sessions. It spreads them over the MQTT nodes, stores their progress,
   * starts readers for those that are due, and updates the offsets that retention must keep for this node's
   * sessions.
   */
  async pass(logStarts: BusCursor, signal: AbortSignal): Promise<void> {
    const nodes = await this.#servingNodes(signal);
    const found = await this.#hold.find(nodes, signal).catch((error) => void failureOf(error));
    // A hold that was computed from part of the sessions would release the others.
    const holds = this.#store.mirror.isCurrent ? found : undefined;
    await this.#giveTurns(nodes, logStarts, found?.coversOwn ?? false, signal);
    this.#spreadOver = nodes.join();
    if (holds === undefined) return;
    const unread = await this.#unread.find(holds.coversOwn, this.#recentBounds, signal);
    await this.#hold.replace(holds, unread, signal);
    this.#mayFindHolds = this.#offline.size + unread.size + holds.current.length + holds.outdated.length > 0;
  }

  /**
   * Returns the offsets from which the log has yet to be read for a session that runs on no connection. Undefined if
   * that needs no reading, or is up to another node.
   * @param servingNodes the nodes that serve MQTT now, ascending and joined with commas.
   */
  unreadOf(entry: CatalogEntry, servingNodes: string): HeldOffsets | undefined {
    const { key } = entry;
    if (this.#offline.get(key) !== undefined)
      return this.#queues.get(key)?.isWaiting ? undefined : this.#unread.of(key);
    // Until the sessions are spread again, the node that read for this one may be gone, or have dropped it.
    const isUnassigned = this.#recent.has(key) || (this.#offline.has(key) && servingNodes !== this.#spreadOver);
    const followable = isUnassigned || entry.owner !== undefined ? readFollowable(entry) : undefined;
    return followable && unreadOffsets(this.#gateway, topicsOf(this.#gateway, followable), followable.session);
  }

  close(): void {
    for (const key of this.#queues.keys()) this.#stop(key);
  }

  /**
   * Starts log readers for the offline sessions that are due for one, as far as memory allows.
   * @param isHeld whether retention may already be keeping records for sessions of this node.
   */
  async #giveTurns(
    nodes: readonly NodeId[],
    logStarts: BusCursor,
    isHeld: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#gateway.ports;
    this.#newlyDue = new Map();
    const waiting = new Map<string, Need>();
    const visit = (key: string) => {
      // After a restart every session is recent, and the next hold must cover those that the stored one does.
      if (isHeld) this.#recent.delete(key);
      const need = this.#recent.has(key) ? undefined : this.#update(key, nodes);
      if (need !== undefined && !this.#queues.has(key)) waiting.set(key, need);
    };
    await visitSessions(clock, this.#offline.keys(), visit, signal);
    this.#space.regain();
    const needsBounds = waiting.size > 0 || this.#space.isExceeded || (isHeld && this.#queues.size > 0);
    const bounds = needsBounds ? await lookUpBounds(this.#gateway, signal) : undefined;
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
    await visitSessions(clock, waiting, sort, signal);
    await this.#saveAll(logStarts, bounds, wanted, signal);
    this.#recentBounds = bounds === undefined ? [] : [bounds, ...this.#recentBounds.slice(0, 1)];
    this.#isCrowded = false;
    await visitSessions(clock, due, (key) => this.#startTurn(key), signal);
    const startIfFree = ([key, need]: [string, Need]) => !this.#isCrowded && this.#space.fits(need) && this.#start(key);
    await visitSessions(clock, waiting, startIfFree, signal);
    this.#isCrowded ||= this.#space.isExceeded;
  }

  #limitUse(): LimitUse {
    const { bytes, levels } = this.#needed;
    const max = Math.min(
      this.#space.startingBytesMax,
      levels === 0 ? Number.POSITIVE_INFINITY : (bytes * followedLevelsMax) / levels,
    );
    return { place: `node ${this.#gateway.nodeId}`, used: bytes, max: Math.floor(max) };
  }

  /**
   * Stops the longest-running log readers of offline sessions. Those sessions continue later from their stored
   * cursors.
   */
  #shed(bytes: number): number {
    const excessBytes = this.#space.shrink(bytes);
    if (excessBytes === 0 || this.#queues.size <= 1) return 0;
    const fits = () => !this.#space.isFull || this.#queues.size <= 1;
    const end = (key: string) => fits() || this.#endTurn(key, undefined);
    void forEachInSlices(this.#gateway.ports.clock, this.#queues.keys(), end, fits);
    return excessBytes;
  }

  /**
   * Stores the progress of the offline sessions' running log readers. It also stops as many of those that have had
   * their turn as it takes to free the memory that waiting sessions need (`wanted`).
   */
  async #saveAll(
    logStarts: BusCursor,
    bounds: LogBounds | undefined,
    wanted: Size,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#gateway.ports;
    const excess = this.#space.excessWith(wanted);
    const goals = bounds === undefined ? [] : [bounds, ...this.#recentBounds.slice(0, 1)];
    const save = async (queue: OfflineQueue) => {
      const nowMs = clock.monotonicMs();
      const isInTheWay = excess.bytes > 0 || excess.levels > 0;
      const reached = isInTheWay ? goals.find(({ ends }) => queue.hasFinished(ends)) : undefined;
      const isLast = queue.isStarved || reached !== undefined || (isInTheWay && nowMs - queue.startedAtMs >= turnMsMax);
      if (isLast) {
        excess.bytes -= queue.bytes;
        excess.levels -= queue.levels;
      }
      const isStale = bounds !== undefined && nowMs - queue.storedAtMs >= bounds.staleMs;
      await queue.save(this.#store, nowMs, logStarts, isLast || isStale);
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
    const unread = reached?.unread ?? this.#newlyDue;
    lowerTo(unread, this.#unread.of(key));
    this.#forget(key);
    this.#setNeed(key, { version, bytes, levels, reached, unread });
    this.#isCrowded = true;
  }

  #servingNodes(signal: AbortSignal): Promise<readonly NodeId[]> {
    const { clock } = this.#gateway.ports;
    return withDeadline(clock, "calling nodes", signal, (within) => this.#store.servingNodes(within));
  }

  /**
   * Stops an offline session's log reader if the stored session has changed.
   * @returns the memory that a reader for it needs, if this node is the one to read for it.
   */
  #update(key: string, nodes: readonly NodeId[]): Need | undefined {
    const entry = this.#store.mirror.get(key)!;
    const isOwn = nodes[hashOf(key) % nodes.length] === this.#gateway.nodeId;
    const known = this.#offline.get(key);
    if (isOwn && known !== undefined && (this.#queues.get(key) ?? known).version >= entry.version) return known;
    this.#stop(key);
    const followable = isOwn ? readFollowable(entry) : undefined;
    if (isOwn && followable === undefined) return void this.#forget(key);
    const need = followable && this.#needOf(followable);
    this.#setNeed(key, need);
    return need;
  }

  #needOf(followable: Followable): Need {
    const { entry, session, bytes, levels } = followable;
    lowerTo(this.#newlyDue, unreadOffsets(this.#gateway, topicsOf(this.#gateway, followable), session));
    return { version: entry.version, bytes, levels, unread: this.#newlyDue };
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

/**
 * Decodes an offline session for its reader. Undefined if there is nothing to read for it, or a newer release has
 * stored it.
 */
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
