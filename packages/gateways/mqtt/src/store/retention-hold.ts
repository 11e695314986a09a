// Stores the offsets that retention must keep for this node's offline sessions (its hold), and removes the holds
// that other nodes have left behind.

import {
  type Catalog,
  type CatalogChange,
  encodeSessionHold,
  type HeldOffsets,
  listSessionHolds,
  type StoredSessionHold,
  sessionHoldTable,
} from "@varve/api";
import type { Gateway } from "@varve/gateway";
import type { NodeId } from "@varve/model";
import { withDeadline } from "../deadline.ts";

/**
 * How often the offsets that retention must keep for offline sessions are stored again although unchanged, so that
 * the entry does not expire.
 */
const renewalMs = 3_600_000;

/**
 * The stored holds (offsets that retention must keep for offline sessions), as one node sees them while the
 * sessions are spread over `nodes`.
 */
export interface FoundHolds {
  readonly nodes: readonly NodeId[];
  /**
   * The stored offsets that retention must keep, as computed while the sessions were spread over the present
   * `nodes`.
   */
  readonly current: readonly StoredSessionHold[];
  /** The stored offsets that retention must keep, as computed for other sets of nodes. They may cover any session. */
  readonly outdated: readonly StoredSessionHold[];
  /** Whether any of the stored offsets that retention must keep may be for offline sessions of this node. */
  readonly coversOwn: boolean;
}

/**
 * Stores the offsets that retention must keep for this node's offline sessions (a hold). Sessions move between
 * nodes whenever one starts or stops. So a hold names the set of nodes that it was made for, and stays until every
 * node of a newer set has stored a hold for its new share, if only an empty one.
 */
export class RetentionHold {
  readonly #gateway: Gateway;
  readonly #catalog: Catalog;
  readonly #expiryMsMax: number;

  /**
   * Creates the object that tells retention which records to keep for this node's offline sessions.
   * @param expiryMsMax the longest that a session lasts without a connection. No record needs to be kept longer.
   */
  constructor(gateway: Gateway, catalog: Catalog, expiryMsMax: number) {
    this.#gateway = gateway;
    this.#catalog = catalog;
    this.#expiryMsMax = expiryMsMax;
  }

  /**
   * Reads the offsets that all nodes have told retention to keep for offline sessions.
   * @throws {ClusterError} if the cluster's key-value store is unavailable.
   */
  async find(nodes: readonly NodeId[], signal: AbortSignal): Promise<FoundHolds> {
    const { nodeId, ports } = this.#gateway;
    const list = (within: AbortSignal) => listSessionHolds(this.#catalog, within);
    const all = await withDeadline(ports.clock, "reading holds", signal, list);
    const current = all.filter((hold) => hold.nodes.join() === nodes.join());
    const outdated = all.filter((hold) => !current.includes(hold));
    const coversOwn = outdated.length > 0 || current.some((hold) => hold.nodeId === nodeId);
    return { nodes, current, outdated, coversOwn };
  }

  /**
   * Stores the offsets that retention must keep for this node's offline sessions. Changes nothing if an affected
   * entry has changed since `find`.
   * @param offsets must cover all sessions that are assigned to this node.
   * @throws {ClusterError} if the cluster's key-value store is unavailable; the signal's reason.
   */
  async replace({ nodes, current, outdated }: FoundHolds, offsets: HeldOffsets, signal: AbortSignal): Promise<void> {
    const { nodeId, ports } = this.#gateway;
    if (!nodes.includes(nodeId)) return;
    const outdatedVersion = Math.max(0, ...outdated.map(({ entry }) => entry.version));
    // A set of nodes can recur, and a hold from its earlier time does not cover what has happened since.
    const hasTakenOver = (node: NodeId) =>
      current.some((hold) => hold.nodeId === node && hold.entry.version > outdatedVersion);
    const isHandedOver = nodes.every((node) => node === nodeId || hasTakenOver(node));
    const changes = isHandedOver ? outdated.map(deletionOf) : [];
    const own = current.find((hold) => hold.nodeId === nodeId);
    if (offsets.size > 0 || (outdated.length > 0 && !isHandedOver)) {
      const neededUntilMs = Math.ceil(ports.clock.wallMs()) + this.#expiryMsMax;
      const isUpToDate =
        own !== undefined &&
        hasTakenOver(nodeId) &&
        own.entry.expiresAtMs! >= neededUntilMs &&
        JSON.stringify([...own.offsets]) === JSON.stringify([...offsets]);
      const put = { ...encodeSessionHold({ nodeId, nodes, offsets }), expiresAtMs: neededUntilMs + renewalMs };
      if (!isUpToDate) changes.push({ kind: "put", ...put, ifVersion: own?.entry.version ?? 0 });
    } else if (own !== undefined) changes.push(deletionOf(own));
    if (changes.length === 0) return;
    const write = (within: AbortSignal) => this.#catalog.write(sessionHoldTable, changes, within);
    await withDeadline(ports.clock, "storing a hold", signal, write);
  }
}

function deletionOf({ entry }: StoredSessionHold): CatalogChange {
  return { kind: "delete", key: entry.key, ifVersion: entry.version };
}
