// A broker's memory budget for long-lived state. It adds up the estimates of each kind of state (an owner, such as
// "queues"), and decides which may grow.

import {
  type CopiedMemory,
  type LedMemory,
  ledMemoryEntriesMax,
  type MemoryReport,
  type MemorySummary,
} from "@varve/api";
import type { Failure, NodeId, PartitionId } from "@varve/model";
import {
  type Allowance,
  type Clock,
  type Holder,
  type MeasureCapacity,
  type MemoryGate,
  type MemoryOwner,
  type MemorySource,
  type MemoryUse,
  memoryOwners,
  RequestMemory,
  type StateMemory,
  shedLargestFirst,
  totalUse,
} from "@varve/runtime";
import {
  type AbsentNode,
  absentForecasts,
  bytesOf,
  copiedOwners,
  copyForecasts,
  type Forecast,
  fillRatio,
  forecasts,
  type NodeRole,
  type PeerReport,
  type Succession,
} from "./forecast.ts";
import {
  type Addition,
  closedRatio,
  dependencyShare,
  exhaustedRatio,
  forbids,
  forecastText,
  remedyText,
  sheddingRatio,
} from "./pressure.ts";

/** The memory forecasts are computed again once the local state has changed by this fraction of the budget. */
const reassessmentShare = 0.002;
/**
 * How long a peer's memory report stays current. This bridges a stall of the peer, which would otherwise be
 * presumed as full as this broker.
 */
const reportAgeMsMax = 30_000;
const unlimited = { heapBytes: Number.MAX_SAFE_INTEGER, totalBytes: Number.MAX_SAFE_INTEGER };

export interface MemoryBudgetOptions {
  readonly nodeId: NodeId;
  readonly role: NodeRole;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Measures how much memory the node has. Without it, the budget is unlimited. */
  readonly capacity: MeasureCapacity | undefined;
  readonly succession: (id: PartitionId) => Succession;
  readonly roleOf: (peerId: NodeId) => NodeRole;
  /** Lists the other nodes of the cluster that are not among `reporting`, as far as the metadata has their figures. */
  readonly absentNodes: (reporting: ReadonlyMap<NodeId, unknown>) => readonly AbsentNode[];
  readonly onRejection: (owner: MemoryOwner) => void;
}

export interface Assessment {
  readonly use: Required<MemoryUse>;
  /** By how much each kind of local state has grown since the budget began to reject new entities. */
  readonly grown: ReadonlyMap<MemoryOwner, MemoryUse>;
  readonly report: MemoryReport;
  /**
   * The memory forecasts in which this broker's state counts, now and after a broker's failure. The fullest is
   * first.
   */
  readonly forecasts: readonly Forecast[];
  /**
   * How full the memory budgets are of the peers that keep copies of the metadata and the catalog, fullest first.
   * See `copyForecasts` and `absentForecasts`.
   */
  readonly copies: readonly Forecast[];
  /** How full this broker's own memory budget is in the worst case: now, or after it takes over from a failed peer. */
  readonly own: Forecast;
}

interface ReceivedReport extends PeerReport {
  readonly atMs: number;
}

export class MemoryBudget implements StateMemory {
  readonly #options: MemoryBudgetOptions;
  readonly #sources: { readonly owner: MemoryOwner; readonly source: MemorySource }[] = [];
  /** The last memory report of each peer, for `reportAgeMsMax`. */
  readonly #peers = new Map<NodeId, ReceivedReport>();
  readonly #requests: RequestMemory;
  #latest: Assessment | undefined;
  /**
   * For each kind of state, the memory use from which its growth is counted. The baseline is reset when this
   * broker loads or unloads a partition with that kind of state.
   */
  readonly #baselines = new Map<MemoryOwner, Required<MemoryUse> & { readonly ledCount: number }>();
  /**
   * The topics that existing work needs, such as dead-letter topics, which were let in although the memory budget
   * rejects new entities. Their names and bytes are kept by user.
   */
  readonly #dependencies = new Map<string, { bytes: number; readonly names: Set<string> }>();

  constructor(options: MemoryBudgetOptions) {
    this.#options = options;
    this.#requests = new RequestMemory(options.capacity?.(this.use()) ?? unlimited);
  }

  add(owner: MemoryOwner, source: MemorySource): void {
    this.#sources.push({ owner, source });
  }

  gate(owner: MemoryOwner): MemoryGate {
    return {
      rejectionOfNew: (what, use) => this.#rejection(owner, "new", what, use),
      rejectionOfGrowth: (what) => this.#rejection(owner, "growth", what, undefined),
      rejectionOfEssential: (what) => this.#rejection(owner, "essential", what, undefined),
      rejectionOfDependency: (what, user, use) => this.#rejectionOfDependency(owner, what, user, use),
      wouldReject: (kind) => this.#forbidding(owner, kind) !== undefined,
      isExhausted: () => fillRatio(this.current.forecasts[0]!) >= exhaustedRatio,
    };
  }

  allowance(bytesMax: number, bytesMin?: number): Allowance {
    return this.#requests.allowance(bytesMax, bytesMin);
  }

  cacheBytes(bytesMax: number): number {
    return this.#requests.cacheBytes(bytesMax);
  }

  sheddableBytes(bytesMax: number): number {
    return this.#requests.sheddableBytes(bytesMax);
  }

  spareBytes(use: "lasting" | "brief"): number {
    const ratio = use === "lasting" ? sheddingRatio : (closedRatio + exhaustedRatio) / 2;
    const own = this.current.forecasts.filter(({ nodeId }) => nodeId === this.#options.nodeId);
    return Math.min(...own.map(({ budgetBytes, usedBytes }) => ratio * budgetBytes - usedBytes));
  }

  /** Stores a peer's memory report, which takes effect when the memory forecasts are next computed. */
  receive(report: MemoryReport): void {
    const localResident = this.current.report.resident;
    this.#peers.set(report.nodeId, { ...report, atMs: this.#options.clock.monotonicMs(), localResident });
  }

  /**
   * This node's memory use and the forecasts of how full its budget is. They are cached, and computed again once
   * the local state has changed by `reassessmentShare` of the budget.
   */
  get current(): Assessment {
    if (this.#latest === undefined) return this.assess();
    const { use, report, copies } = this.#latest;
    const { heapBytes, bufferBytes } = this.use();
    const changedBytes = Math.abs(heapBytes - use.heapBytes) + Math.abs(bufferBytes - use.bufferBytes);
    const budgetBytes = Math.min(
      report.heapBudgetBytes,
      report.totalBudgetBytes,
      copies[0]?.budgetBytes ?? Number.POSITIVE_INFINITY,
    );
    return changedBytes > reassessmentShare * budgetBytes ? this.assess() : this.#latest;
  }

  /** Computes the memory forecasts again. The cost is in proportion to the led partitions that have state. */
  assess(): Assessment {
    const { nodeId, clock, capacity, succession, roleOf, absentNodes } = this.#options;
    const present = this.#peers;
    for (const [peerId, { atMs }] of present) if (clock.monotonicMs() - atMs > reportAgeMsMax) present.delete(peerId);
    const use = this.use();
    const { heapBytes, totalBytes } = capacity?.(use) ?? unlimited;
    const report = { nodeId, heapBudgetBytes: heapBytes, totalBudgetBytes: totalBytes, ...this.#entries() };
    const all = forecasts(report, present, succession);
    const copies = [
      ...copyForecasts(report, present, succession, roleOf),
      ...absentForecasts(report, present.values(), absentNodes(present)),
    ].sort((one, other) => fillRatio(other) - fillRatio(one));
    const closed = [all[0]!, ...copies].filter((forecast) => fillRatio(forecast) >= closedRatio);
    if (closed.length === 0) this.#dependencies.clear();
    const isClosed = (owner: MemoryOwner) => closed.some((one) => one === all[0] || one.localOwners!.has(owner));
    const grown = new Map(memoryOwners.map((owner) => [owner, this.#growthOf(owner, report, isClosed(owner))]));
    const own = all.find((forecast) => forecast.nodeId === nodeId)!;
    this.#latest = { use, grown, report, forecasts: all, copies, own };
    return this.#latest;
  }

  /** The estimated memory of one kind of state, or of all state if `only` is omitted. */
  use(only?: MemoryOwner): Required<MemoryUse> {
    const sum = { heapBytes: 0, bufferBytes: 0 };
    for (const { owner, source } of this.#sources) {
      if (only !== undefined && owner !== only) continue;
      const { heapBytes, bufferBytes = 0 } = source.use();
      sum.heapBytes += Math.ceil(heapBytes);
      sum.bufferBytes += Math.ceil(bufferBytes);
    }
    return sum;
  }

  summary(): MemorySummary {
    const { bound, budgetBytes, inheritedBytes } = this.current.own;
    const owners = memoryOwners.map((owner) => ({ owner, usedBytes: bytesOf(bound, this.use(owner)) }));
    owners.sort((one, other) => other.usedBytes - one.usedBytes);
    return { budgetBytes, failoverBytes: inheritedBytes, owners };
  }

  *holders(only: string): Iterable<Holder> {
    for (const { owner, source } of this.#sources) if (owner === only) yield* source.holders?.() ?? [];
  }

  /** Has the sources free what the fullest forecast holds beyond `sheddingRatio`, and a twentieth of its budget. */
  shed(): void {
    const { usedBytes, budgetBytes } = this.current.forecasts[0]!;
    if (usedBytes < sheddingRatio * budgetBytes) return;
    shedLargestFirst(
      this.#sources,
      usedBytes - (sheddingRatio - 0.05) * budgetBytes,
      ({ source }) => source.use(),
      ({ source }, bytes) => source.shed?.(bytes) ?? 0,
    );
  }

  #growthOf(owner: MemoryOwner, { led }: MemoryReport, isClosed: boolean): MemoryUse {
    const now = { ...this.use(owner), ledCount: led.filter((entry) => entry.owner === owner).length };
    if (!isClosed || now.ledCount !== this.#baselines.get(owner)?.ledCount) this.#baselines.set(owner, now);
    const before = this.#baselines.get(owner)!;
    return { heapBytes: now.heapBytes - before.heapBytes, bufferBytes: now.bufferBytes - before.bufferBytes };
  }

  #forbidding(owner: MemoryOwner, kind: Addition["kind"], use?: MemoryUse): Forecast | undefined {
    const { forecasts: all, copies, grown } = this.current;
    const isForbidding = (forecast: Forecast) => forbids(forecast, owner, { kind, use, grown });
    return all.find(isForbidding) ?? (copiedOwners.includes(owner) ? copies.find(isForbidding) : undefined);
  }

  #rejection(
    owner: MemoryOwner,
    kind: Addition["kind"],
    what: string,
    use: MemoryUse | undefined,
  ): Failure | undefined {
    const full = this.#forbidding(owner, kind, use);
    if (full === undefined) return undefined;
    const { role, onRejection } = this.#options;
    onRejection(owner);
    const message = `there is no memory for ${what}: ${forecastText(full, role)}. To free memory, ${remedyText(full, role)}`;
    return { code: "POLICY_VIOLATION", message };
  }

  #rejectionOfDependency(owner: MemoryOwner, what: string, user: string, use: MemoryUse): Failure | undefined {
    const full = this.#forbidding(owner, "growth");
    if (full === undefined) return undefined;
    const key = `${owner} ${user}`;
    const added = this.#dependencies.get(key) ?? { bytes: 0, names: new Set() };
    // Many clients may add the same one at once.
    const isRepeated = added.names.has(what);
    const isEssential = isRepeated || added.bytes < dependencyShare * full.budgetBytes;
    const rejection = this.#rejection(owner, isEssential ? "essential" : "growth", what, undefined);
    if (rejection === undefined && !isRepeated)
      this.#dependencies.set(key, { bytes: added.bytes + bytesOf(full.bound, use), names: added.names.add(what) });
    return rejection;
  }

  #entries(): Pick<MemoryReport, "resident" | "led" | "copies"> {
    const led: LedMemory[] = [];
    const resident = this.#sources.map(({ owner, source }) => {
      let { heapBytes, bufferBytes = 0 } = source.use();
      for (const [id, use] of source.led?.() ?? []) {
        const entry = { id, owner, heapBytes: Math.ceil(use.heapBytes), bufferBytes: Math.ceil(use.bufferBytes ?? 0) };
        heapBytes -= entry.heapBytes;
        bufferBytes -= entry.bufferBytes;
        led.push(entry);
      }
      return { owner, heapBytes: Math.max(0, Math.ceil(heapBytes)), bufferBytes: Math.max(0, Math.ceil(bufferBytes)) };
    });
    return { resident, led: led.length > ledMemoryEntriesMax ? this.#merged(led) : led, copies: this.#copies() };
  }

  #copies(): CopiedMemory[] {
    const byName = new Map<string, CopiedMemory>();
    for (const { owner, source } of this.#sources) {
      for (const [name, use] of source.copies?.() ?? []) {
        const { heapBytes, bufferBytes } = totalUse([use, byName.get(name) ?? { heapBytes: 0 }], (part) => part);
        byName.set(name, { owner, name, heapBytes: Math.ceil(heapBytes), bufferBytes: Math.ceil(bufferBytes) });
      }
    }
    return [...byName.values()];
  }

  /**
   * Shortens a memory report by adding up the led partitions that a failover would move to the same broker. Each
   * sum is listed under the id of its first partition.
   */
  #merged(led: readonly LedMemory[]): LedMemory[] {
    const groups = Map.groupBy(led, ({ id, owner }) => {
      const { leader, successor } = this.#options.succession(id);
      return `${owner} ${leader} ${successor}`;
    });
    return Array.from(groups.values(), (entries) => ({
      ...entries[0]!,
      heapBytes: entries.reduce((sum, { heapBytes }) => sum + heapBytes, 0),
      bufferBytes: entries.reduce((sum, { bufferBytes }) => sum + bufferBytes, 0),
    }));
  }
}
