// Keeps every node from routing by a copy of the declarations that lacks a change which a client was told is
// complete.
//
// A node uses its copy only under a lease: it writes its lease entry, and applies the table up to that
// write. A change resolves once each earlier lease has ended or its node has applied the change.

import { exchangesTable } from "@varve/api";
import type { ProtocolContext } from "@varve/gateway";
import { bytesOfSubject, ClusterError, type NodeId, subjectOfBytes } from "@varve/model";
import { type Clock, retryUntilAborted, type Timer, untilAborted } from "@varve/runtime";
import { leaseIdleMs, leaseMs, leaseRenewalMs } from "../limits.ts";
import { type Entry, encodeValue, keys } from "./entries.ts";
import type { Mirror } from "./mirror.ts";
import { exchangeErrorOf, type Tasks } from "./tasks.ts";

/**
 * The name of the node-to-node call that waits for a node to apply a change of exchanges, queues or bindings. The
 * request is the change's version in decimal.
 */
const applyService = "exchanges.apply";
/**
 * How long another node is assumed to keep routing by its cached declarations after it renewed its lease. It
 * includes a margin for clocks that run at different rates.
 */
const observedLeaseMs = leaseMs * 1.05;
const entryLifetimeMs = 60_000;
const callRetryMs = 100;

export class RoutingLeases {
  readonly #context: ProtocolContext;
  readonly #clock: Clock;
  readonly #mirror: Mirror;
  readonly #tasks: Tasks;
  /**
   * For each other node, the latest monotonic time until which it may route by its cached declarations (the end of
   * its lease). It counts from when this node saw the renewal, which is after the lease began.
   */
  readonly #othersEndMs = new Map<NodeId, number>();
  #endMs = Number.NEGATIVE_INFINITY;
  #usedMs = Number.NEGATIVE_INFINITY;
  #renewing: Promise<void> | undefined;
  #acquiring: Promise<void> | undefined;
  #timer: Timer | undefined;
  /**
   * How often this node has given up its lease to route by cached declarations. A renewal that began before such a
   * release has no effect.
   */
  #releases = 0;
  /**
   * The promise of the last call of `spread`, which waits for all nodes to apply the latest declarations. Later
   * callers share it. Reset to undefined when anything but a lease changes.
   */
  #spreading: Promise<unknown> | undefined;

  constructor(context: ProtocolContext, mirror: Mirror, tasks: Tasks) {
    const { ports, links } = context.gateway;
    this.#context = context;
    this.#clock = ports.clock;
    this.#mirror = mirror;
    this.#tasks = tasks;
    mirror.listeners.add((before, after) => this.#observe(before, after));
    links.serve(applyService, async (_from, request, signal) => {
      // Without a lease it must renew before it routes, and a renewal under way may be older than the change.
      if (this.#renewing !== undefined || this.#clock.monotonicMs() < this.#endMs)
        await mirror.reach(Number(subjectOfBytes(request)), signal);
      return new Uint8Array(0);
    });
  }

  /**
   * Resolves once this node holds a lease to route by its copy of the exchanges, queues and bindings. Returns
   * undefined if it already does.
   */
  whenCurrent(): Promise<void> | undefined {
    this.#usedMs = this.#clock.monotonicMs();
    if (this.isCurrent) return undefined;
    this.#acquiring ??= this.#tasks
      .run("read the exchanges and queues", (signal) => this.#acquire(signal))
      .finally(() => {
        this.#acquiring = undefined;
      });
    return this.#acquiring;
  }

  /** Resolves once no node routes by older declarations than this node has now. It takes at most one lease period. */
  async spread(signal: AbortSignal): Promise<void> {
    while (!this.#mirror.isWhole) await this.#mirror.until(() => true, signal);
    const { version } = this.#mirror;
    this.#spreading ??= Promise.all(
      [...this.#othersEndMs].map(([node, endMs]) => this.#awaitNode(node, version, endMs)),
    );
    await this.#spreading;
  }

  /**
   * Gives up this node's lease to route by its cached declarations, so that no change waits for the lease to
   * expire after a shutdown.
   */
  async release(signal: AbortSignal): Promise<void> {
    const { catalog, gateway } = this.#context;
    if (this.#clock.monotonicMs() >= this.#endMs) return;
    this.#releases += 1;
    this.#usedMs = Number.NEGATIVE_INFINITY;
    this.#endMs = Number.NEGATIVE_INFINITY;
    this.#timer?.cancel();
    const value = encodeValue({ nodeId: gateway.nodeId, isReleased: true });
    const expiresAtMs = this.#clock.wallMs() + entryLifetimeMs;
    const key = keys.lease(gateway.nodeId);
    // The version keeps a late release from ending a later lease.
    const ifVersion = this.#mirror.state.versionOf(key);
    await catalog.write(exchangesTable, [{ kind: "put", key, value, expiresAtMs, ifVersion }], signal);
  }

  get isCurrent(): boolean {
    return this.#mirror.isSynced && this.#clock.monotonicMs() < this.#endMs;
  }

  #observe(before: Entry | undefined, after: Entry | undefined): void {
    if ((after ?? before)?.kind !== "lease") this.#spreading = undefined;
    else if (after?.kind === "lease" && after.nodeId !== this.#context.gateway.nodeId) {
      if (after.isReleased) this.#othersEndMs.delete(after.nodeId);
      else this.#othersEndMs.set(after.nodeId, this.#clock.monotonicMs() + observedLeaseMs);
    }
  }

  async #acquire(signal: AbortSignal): Promise<void> {
    while (!this.isCurrent) await untilAborted(this.#renew(), signal);
  }

  #renew(): Promise<void> {
    this.#timer?.cancel();
    this.#renewing ??= this.#tasks
      .run("read the exchanges and queues", (signal) => this.#write(signal))
      .finally(() => {
        this.#renewing = undefined;
        if (this.#clock.monotonicMs() - this.#usedMs < leaseIdleMs)
          this.#timer = this.#tasks.after(leaseRenewalMs, () => void this.#renew().catch(exchangeErrorOf));
      });
    return this.#renewing;
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { catalog, gateway } = this.#context;
    const { nodeId } = gateway;
    const startMs = this.#clock.monotonicMs();
    const releases = this.#releases;
    const expiresAtMs = this.#clock.wallMs() + entryLifetimeMs;
    const put = { kind: "put", key: keys.lease(nodeId), value: encodeValue({ nodeId }), expiresAtMs } as const;
    const result = await catalog.write(exchangesTable, [put], signal);
    if (result.kind !== "written") return;
    await this.#mirror.reach(result.version, signal);
    if (releases === this.#releases) this.#endMs = startMs + leaseMs;
  }

  async #awaitNode(nodeId: NodeId, version: number, endMs: number): Promise<void> {
    const leftMs = endMs - this.#clock.monotonicMs();
    if (leftMs <= 0) return;
    const ended = new AbortController();
    const { signal } = ended;
    const timer = this.#clock.setTimer(leftMs, () => ended.abort(new ClusterError("REQUEST_TIMED_OUT", "no lease")));
    const request = bytesOfSubject(String(version));
    const call = async () => {
      if (this.#tasks.closing.aborted || !this.#othersEndMs.has(nodeId)) return;
      await untilAborted(this.#context.gateway.links.call(nodeId, applyService, request, signal), signal);
    };
    const shouldRetry = (error: unknown) => error instanceof ClusterError;
    await retryUntilAborted(call, { clock: this.#clock, signal, backoff: callRetryMs, shouldRetry });
    timer.cancel();
  }
}
