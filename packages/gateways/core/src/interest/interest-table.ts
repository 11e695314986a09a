// Counts the subscriptions of every node (their interest), for a protocol that counts or chooses receivers. It is
// soft state: each node pushes its own part to the others. Design: docs/decisions/0041-subject-bus.md.

import { decodeJson, type NodeId, type ProtocolName, protocols, type Subject, uuidToText } from "@varve/model";
import { forEachInSlices, type MemoryGate, type StateMemory, type Timer } from "@varve/runtime";
import { subscriptionBytes } from "../fairness/subscription-account.ts";
import type { NodeLinks } from "../node-links.ts";
import type { GatewayPorts } from "../options.ts";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import { SubjectTrie } from "../subjects/subject-trie.ts";
import { type InterestUpdate, InterestUpdater, peerPressures, updateTimeoutMs } from "./interest-updater.ts";

export interface InterestEntry {
  readonly key: string;
  /** The number of subscriptions with this key on all nodes together. */
  readonly total: number;
  /** The number of subscriptions with this key on each node that has any. */
  readonly nodes: ReadonlyMap<NodeId, number>;
}

/**
 * Converts a subscription's key to the filter of the subjects that it matches. Undefined keeps the key out of
 * `match`.
 */
export type ParseInterest = (key: string) => SubjectFilter | undefined;

export interface InterestOptions {
  readonly ports: GatewayPorts;
  readonly nodeId: NodeId;
  readonly links: NodeLinks;
  readonly memory: StateMemory;
}

interface Entry extends InterestEntry {
  total: number;
  readonly nodes: Map<NodeId, number>;
  readonly filter: SubjectFilter | undefined;
  /**
   * The heap that this entry takes because other nodes have subscriptions with its key. It is included in
   * `InterestTable.#peerBytes`.
   */
  peerBytes: number;
}

/** What another node has told this node about its subscriptions. */
interface PeerInterest {
  readonly sender: string;
  readonly keys: Set<string>;
  sequence: number;
  /** Whether the peer's initial list of subscriptions has arrived in full. */
  isComplete: boolean;
  /** The monotonic time of the peer's last update or heartbeat. */
  heardMs: number;
}

const heartbeatMs = 500;
/** A peer's subscriptions are forgotten after this long without a heartbeat, or once it is fenced. */
const peerSilenceMs = 5_000;
/** The heap of an entry beyond its filter, and for each peer that has it. */
const entryBytes = 200;
const bytesPerPeer = 100;

export class InterestTable {
  readonly #options: InterestOptions;
  readonly #service: string;
  readonly #parse: ParseInterest;
  /** The id in this table's updates, by which peers tell it from the table of an earlier process. */
  readonly #sender: string;
  readonly #entries = new Map<string, Entry>();
  readonly #trie: SubjectTrie<Entry>;
  readonly #own = new Map<string, number>();
  readonly #peers = new Map<NodeId, PeerInterest>();
  readonly #updaters = new Map<NodeId, InterestUpdater>();
  readonly #serving: Disposable;
  readonly #ready = Promise.withResolvers<void>();
  readonly #readyByMs: number;
  readonly #gate: MemoryGate;
  /**
   * The heap, in bytes, that other nodes' subscriptions take in this table. This node's subscriptions are not
   * included, since they are charged to their users.
   */
  #peerBytes = 0;
  #heartbeat: Timer | undefined;

  constructor(options: InterestOptions, protocol: ProtocolName, parse: ParseInterest) {
    const { ports, links, memory } = options;
    this.#options = options;
    this.#service = `${protocol}.interest`;
    this.#parse = parse;
    this.#sender = uuidToText(ports.entropy.bytes(16));
    this.#trie = new SubjectTrie(protocols[protocol].separator);
    this.#readyByMs = ports.clock.monotonicMs() + updateTimeoutMs;
    this.#gate = memory.gate("gateways");
    memory.add("gateways", {
      use: () => ({ heapBytes: this.#peerBytes }),
      holders: () =>
        this.#peerBytes > 0 ? [{ name: `the ${protocol} subscriptions of other nodes`, amount: this.#peerBytes }] : [],
    });
    this.#serving = links.serve(this.#service, (from, request) =>
      Uint8Array.of(Number(this.#apply(from, decodeJson(request))), this.#pressure()),
    );
    this.#tick();
  }

  /** Resolves once the other nodes have told this new table their subscriptions, or after a second. */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Counts one more subscription with this key on this node. */
  add(key: string): void {
    this.#change(key, 1);
  }

  remove(key: string): void {
    this.#change(key, -1);
  }

  /**
   * Resolves once the other live nodes know of this node's subscription changes so far. It waits at most two
   * seconds, and never rejects.
   */
  async announced(): Promise<void> {
    this.#followNodes();
    await Promise.all([...this.#updaters.values()].map((updater) => updater.flush()));
  }

  /**
   * Returns a peer that has no memory to record another subscription, as of its last response.
   * @param isEssential whether the subscription's user holds little memory, and so is rejected last.
   */
  fullPeer(isEssential: boolean): NodeId | undefined {
    const pressureMin = isEssential ? peerPressures.rejectsGrowth : peerPressures.rejectsNew;
    for (const [peer, { pressure }] of this.#updaters) if (pressure >= pressureMin) return peer;
    return undefined;
  }

  get(key: string): InterestEntry | undefined {
    return this.#entries.get(key);
  }

  match(subject: Subject): readonly InterestEntry[] {
    return this.#trie.match(subject);
  }

  entries(): Iterable<InterestEntry> {
    return this.#entries.values();
  }

  close(): void {
    this.#heartbeat?.cancel();
    this.#heartbeat = undefined;
    this.#serving[Symbol.dispose]();
    for (const updater of this.#updaters.values()) updater.close();
    this.#ready.resolve();
  }

  #pressure(): number {
    if (this.#gate.wouldReject("growth")) return peerPressures.rejectsGrowth;
    return this.#gate.wouldReject("new") ? peerPressures.rejectsNew : peerPressures.none;
  }

  #change(key: string, change: number): void {
    const count = (this.#own.get(key) ?? 0) + change;
    if (count > 0) this.#own.set(key, count);
    else this.#own.delete(key);
    this.#set(this.#options.nodeId, key, count);
    for (const updater of this.#updaters.values()) updater.changed(key);
  }

  #set(nodeId: NodeId, key: string, count: number): void {
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      if (count <= 0) return;
      entry = { key, total: 0, nodes: new Map(), filter: this.#parse(key), peerBytes: 0 };
      this.#entries.set(key, entry);
      if (entry.filter !== undefined) this.#trie.add(entry.filter, entry);
    }
    entry.total += count - (entry.nodes.get(nodeId) ?? 0);
    if (count > 0) entry.nodes.set(nodeId, count);
    else entry.nodes.delete(nodeId);
    this.#peerBytes -= entry.peerBytes;
    entry.peerBytes = peerBytesOf(entry, this.#options.nodeId);
    this.#peerBytes += entry.peerBytes;
    if (entry.nodes.size > 0) return;
    this.#entries.delete(key);
    if (entry.filter !== undefined) this.#trie.remove(entry.filter, entry);
  }

  /**
   * Applies a peer's update.
   * @returns false if an earlier update is missing, so that the peer must start again.
   */
  #apply(from: NodeId, { sender, sequence, isFirst, hasMore, counts }: InterestUpdate): boolean {
    if (!this.#options.links.liveNodes().includes(from)) return false;
    const known = this.#peers.get(from);
    const previous = known?.sender === sender ? known.sequence : undefined;
    if (isFirst ? sequence <= (previous ?? -1) : sequence - 1 !== previous) return false;
    if (isFirst) this.#forget(from);
    const peer = this.#peers.get(from) ?? { sender, keys: new Set(), sequence, isComplete: false, heardMs: 0 };
    this.#peers.set(from, peer);
    peer.sequence = sequence;
    peer.isComplete ||= !hasMore;
    peer.heardMs = this.#options.ports.clock.monotonicMs();
    for (const [key, count] of counts) {
      if (count > 0) peer.keys.add(key);
      else peer.keys.delete(key);
      this.#set(from, key, count);
    }
    if (previous === undefined) {
      // The peer may be new, and waits for this node's part.
      this.#followNodes();
      void this.#updaters.get(from)?.probe();
    }
    this.#checkReady();
    return true;
  }

  /**
   * Removes a peer's subscriptions. Very many keys are removed in steps, and the peer may announce some again
   * meanwhile.
   */
  #forget(nodeId: NodeId): void {
    const keys = this.#peers.get(nodeId)?.keys ?? [];
    this.#peers.delete(nodeId);
    void forEachInSlices(this.#options.ports.clock, keys, (key) => {
      if (!this.#peers.get(nodeId)?.keys.has(key)) this.#set(nodeId, key, 0);
    });
  }

  #followNodes(): void {
    if (this.#heartbeat === undefined) return;
    const { ports, links, nodeId } = this.#options;
    const live = links.liveNodes();
    for (const peer of live) {
      if (peer === nodeId || this.#updaters.has(peer)) continue;
      const send = (request: Uint8Array, signal: AbortSignal) => links.call(peer, this.#service, request, signal);
      this.#updaters.set(peer, new InterestUpdater(ports.clock, this.#sender, this.#own, send));
    }
    for (const [peer, updater] of this.#updaters) {
      if (live.includes(peer)) continue;
      updater.close();
      this.#updaters.delete(peer);
      this.#forget(peer);
    }
  }

  #checkReady(): void {
    const hasHeardAll = [...this.#updaters].every(
      ([peer, { isServed }]) => this.#peers.get(peer)?.isComplete || !isServed,
    );
    if (hasHeardAll || this.#options.ports.clock.monotonicMs() >= this.#readyByMs) this.#ready.resolve();
  }

  #tick(): void {
    const { clock } = this.#options.ports;
    this.#heartbeat = clock.setTimer(heartbeatMs, () => this.#tick());
    this.#followNodes();
    for (const [peer, { heardMs }] of this.#peers)
      if (clock.monotonicMs() - heardMs >= peerSilenceMs) this.#forget(peer);
    for (const updater of this.#updaters.values()) void updater.probe().then(() => this.#checkReady());
    this.#checkReady();
  }
}

function peerBytesOf({ key, nodes, filter }: Entry, ownId: NodeId): number {
  const isOwn = nodes.has(ownId);
  const peerCount = nodes.size - Number(isOwn);
  const keyBytes = peerCount * (bytesPerPeer + key.length);
  if (isOwn || peerCount === 0) return keyBytes;
  // The time to match a pattern is charged on its own node.
  return keyBytes + entryBytes + (filter ? subscriptionBytes({ ...filter, stepsPerByte: 0 }, key.length) : 0);
}
