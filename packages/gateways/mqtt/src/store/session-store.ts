// Gives sessions to the connections of this node, one at a time in the whole cluster.
// Design: docs/decisions/0044-mqtt-sessions.md.

import type { Catalog, CatalogChange, CatalogEntry, CatalogOwner, CatalogWriteResult } from "@varve/api";
import type { Gateway, ProtocolContext } from "@varve/gateway";
import { ClusterError, decodeUtf8, encodeUtf8, failureOf, type NodeId } from "@varve/model";
import { anySignal, type MemoryGate, sleep, untilAborted, withTimeout } from "@varve/runtime";
import { type ClaimHolder, type ClaimHost, isSameOwner, SessionClaim } from "./claim.ts";
import { SessionMirror } from "./session-mirror.ts";
import { SessionWriter } from "./session-writer.ts";
import { decodeSession, type StoredSession, sessionTable } from "./stored-session.ts";

/**
 * The node-to-node service that makes a node give a session up. The request is the session's key, and the response
 * follows its release. An empty request does nothing.
 */
const handOverService = "mqtt.hand-over";
const retryMs = 250;
const noBytes = new Uint8Array(0);

type Replace = (previous: StoredSession | undefined) => StoredSession;

export class SessionStore implements ClaimHost {
  readonly mirror: SessionMirror;
  /**
   * The memory check for persistent sessions. Every node keeps a copy of them all, so its own budget stands for
   * the others.
   */
  readonly memory: MemoryGate;
  readonly #gateway: Gateway;
  readonly #catalog: Catalog;
  readonly #writer: SessionWriter;
  readonly #claims = new Map<string, SessionClaim>();
  readonly #changed: (key: string) => void;
  readonly #expiryMsMax: number;
  #takingCount = 0;

  /**
   * Opens the store of MQTT sessions.
   * @param changed called when a stored session changes in this node's copy, or this node stops using the session.
   */
  constructor({ gateway, catalog, config }: ProtocolContext, changed: (key: string) => void, signal: AbortSignal) {
    this.mirror = new SessionMirror(config["mqtt.sessions.bytes"]);
    gateway.limits.watch("mqtt-session-bytes", () => [this.mirror.limitUse()]);
    this.memory = gateway.memory.gate("catalog");
    this.#expiryMsMax = config["mqtt.session.expiry.max.ms"];
    this.#gateway = gateway;
    this.#catalog = catalog;
    this.#changed = changed;
    this.#writer = new SessionWriter(catalog, this.mirror, gateway.ports.clock, signal);
    const service = gateway.links.serve(handOverService, async (_from, request) => {
      const claim = this.#claims.get(decodeUtf8(request));
      // Two connections that wait for each other's nodes must not end both.
      if (claim?.wake === undefined) await claim?.evict();
      return noBytes;
    });
    signal.addEventListener("abort", () => service[Symbol.dispose]());
    void this.mirror.follow(
      catalog,
      gateway.ports,
      (update) => {
        this.#claims.get(update.key)?.observe(update);
        changed(update.key);
      },
      signal,
    );
  }

  /** This node's identity as the owner of sessions. Undefined while it is fenced. */
  get owner(): CatalogOwner | undefined {
    return this.#catalog.owner;
  }

  isClaimed(key: string): boolean {
    return this.#claims.has(key);
  }

  /**
   * Reserves a session for one user (`holder`) on this node, once its previous user here has left. Call `take`
   * next, to become the owner of the stored session.
   */
  async reserve(key: string, holder: ClaimHolder, signal: AbortSignal): Promise<SessionClaim> {
    while (this.#claims.has(key)) await untilAborted(this.#claims.get(key)!.evict(), signal);
    const claim = new SessionClaim(this, key, holder);
    this.#claims.set(key, claim);
    return claim;
  }

  /**
   * Makes this node the owner of a stored session, once the previous owner has handed it over or is fenced.
   * @param replace returns the session to store in place of the stored one. It may be called again, with a newer
   * one.
   * @throws {ClusterError} that of `replace` or of a write; the signal's reason.
   */
  async take(claim: SessionClaim, replace: Replace, signal: AbortSignal): Promise<void> {
    if (this.#takingCount > 0) this.#writer.noteOverlap();
    this.#takingCount += 1;
    try {
      await this.#take(claim, replace, signal);
    } finally {
      this.#takingCount -= 1;
    }
  }

  async #take(claim: SessionClaim, replace: Replace, signal: AbortSignal): Promise<void> {
    const { nodeId, ports } = this.#gateway;
    let entry = this.mirror.get(claim.key);
    for (;;) {
      signal.throwIfAborted();
      const holder = entry?.owner?.nodeId ?? nodeId;
      if (holder !== nodeId && !(await this.#awaitHandOver(claim, holder, signal))) {
        entry = this.mirror.get(claim.key);
        continue;
      }
      const { owner } = this;
      if (owner === undefined) {
        await sleep(ports.clock, retryMs, signal);
        continue;
      }
      const result = await claim.take(owner, entry?.version ?? 0, replace(entry && this.abandoned(entry)));
      if (result.kind === "conflict") entry = result.current;
      else if (this.holds(claim)) return;
      else throw new ClusterError("STALE_BROKER_EPOCH", "this node was fenced while it opened the session");
    }
  }

  /**
   * Decodes a stored session, and caps its expiry at what this node now allows.
   * @throws as `decodeSession`
   */
  decode(entry: CatalogEntry): StoredSession {
    const session = decodeSession(entry);
    return session.expiryMs > this.#expiryMsMax ? { ...session, expiryMs: this.#expiryMsMax } : session;
  }

  /**
   * Decodes a stored session that no connection uses.
   * @throws as `decodeSession`
   */
  abandoned(entry: CatalogEntry): StoredSession {
    const session = this.decode(entry);
    return { ...session, disconnectedAtMs: session.disconnectedAtMs ?? this.#gateway.ports.clock.wallMs() };
  }

  /** Resolves once the sessions that are now in use on this node have been released, or `signal` aborts. */
  async whenIdle(signal: AbortSignal): Promise<void> {
    const ends = Array.from(this.#claims.values(), (claim) => claim.whenReleased());
    await untilAborted(Promise.all(ends), signal).catch(() => {});
  }

  /**
   * Whether this node may still treat a session (`claim`) as its own. False if it knows that it was fenced after
   * it acquired the session.
   */
  holds(claim: SessionClaim): boolean {
    return claim.owner === undefined || isSameOwner(claim.owner, this.owner);
  }

  evictFenced(): void {
    for (const claim of this.#claims.values()) if (!this.holds(claim)) claim.holder.evict("lost");
  }

  /** The live nodes that serve MQTT and respond, ascending. */
  async servingNodes(signal: AbortSignal): Promise<NodeId[]> {
    const { links } = this.#gateway;
    const nodes = links.liveNodes().toSorted((one, other) => one - other);
    const calls = nodes.map((node) => links.call(node, handOverService, noBytes, anySignal([signal])));
    const responses = await Promise.all(calls.map((call) => call.catch(() => undefined)));
    return nodes.filter((_, at) => responses[at] !== undefined);
  }

  /** The live nodes that serve MQTT and respond within `timeoutMs`, ascending. */
  promptServingNodes(timeoutMs: number): Promise<NodeId[]> {
    const { clock } = this.#gateway.ports;
    return withTimeout(clock, timeoutMs, "no response", undefined, (signal) => this.servingNodes(signal));
  }

  /**
   * Whether this node reaches neither the cluster's key-value store nor another MQTT node. It then cannot learn
   * that it is fenced.
   */
  async isIsolated(signal: AbortSignal): Promise<boolean> {
    const failure = await this.#catalog.get(sessionTable, "a", signal).then(() => undefined, failureOf);
    if (failure?.code !== "COORDINATOR_NOT_AVAILABLE") return false;
    const { nodeId, links } = this.#gateway;
    if (links.liveNodes().every((node) => node === nodeId)) return false;
    const nodes = await this.promptServingNodes(2_000);
    return nodes.every((node) => node === nodeId);
  }

  write(change: CatalogChange): Promise<CatalogWriteResult> {
    return this.#writer.write(change);
  }

  released({ key }: SessionClaim): void {
    this.#claims.delete(key);
    this.#changed(key);
  }

  /**
   * Asks another node to give a session up.
   * @returns true if it no longer uses the session; false if the entry may have changed.
   */
  async #awaitHandOver(claim: SessionClaim, nodeId: NodeId, signal: AbortSignal): Promise<boolean> {
    const { links, ports } = this.#gateway;
    const woken = new AbortController();
    const wake = () => woken.abort(entryChanged);
    claim.wake = wake;
    signal.addEventListener("abort", wake);
    try {
      let hasResponded = false;
      if (links.liveNodes().includes(nodeId)) {
        const asking = links.call(nodeId, handOverService, encodeUtf8(claim.key), woken.signal);
        hasResponded = (await asking.then(() => undefined, failureOf)) === undefined;
      }
      // The owner's last write is about to show, and a guess without it would fail a whole batch.
      await sleep(ports.clock, retryMs, woken.signal).catch(failureOf);
      return hasResponded && !woken.signal.aborted;
    } finally {
      claim.wake = undefined;
      signal.removeEventListener("abort", wake);
    }
  }
}

const entryChanged = new ClusterError("REQUEST_TIMED_OUT", "the session has changed");
