// A node's memory budget for long-lived state. It measures the sum, ranks the owners by their estimates, has them
// shed, and decides which may grow.

import type { MemoryReport, MemorySummary } from "@varve/api";
import type { Failure, NodeId, PartitionId } from "@varve/model";
import {
  type Clock,
  type HeapGauge,
  type Holder,
  limitWarningRatio,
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
  copyForecasts,
  type Forecast,
  fillRatio,
  forecasts,
  type NodeRole,
  ownedBy,
  type PeerReport,
  type Succession,
} from "./forecast.ts";
import { LiveMemory } from "./live-memory.ts";
import { type OwnedSource, reportEntries } from "./memory-report.ts";
import { type Addition, exhaustedRatio, forbids, forecastText, remedyText, sheddingRatio } from "./pressure.ts";

/** The forecasts are computed again once the estimates have changed by this fraction of the budget. */
const reassessmentShare = { current: 0.002, extrapolated: 0.02 };
/** The fill down to which owners shed. */
const shedToRatio = 0.85;
/** Near the budget, a collection is requested if the garbage is this fraction of it, or the last one is this old. */
const collectAt = { garbageShare: 0.02, ageMs: 60_000 };
/** How long a peer's report stays current. This bridges a stall, after which it is presumed as full as this broker. */
const reportAgeMsMax = 30_000;
const unlimited = { heapBytes: Number.MAX_SAFE_INTEGER, totalBytes: Number.MAX_SAFE_INTEGER };

export interface MemoryBudgetOptions {
  readonly nodeId: NodeId;
  readonly role: NodeRole;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Measures how much memory the node has. Without it, the budget is unlimited. */
  readonly capacity: MeasureCapacity | undefined;
  /** Absent if the node shares its heap, as in a test or the simulator. The estimates are then the sum. */
  readonly heapGauge?: HeapGauge | undefined;
  readonly succession: (id: PartitionId) => Succession;
  readonly roleOf: (peerId: NodeId) => NodeRole;
  /** Lists the other nodes of the cluster that are not among `reporting`, as far as the metadata has their figures. */
  readonly absentNodes: (reporting: ReadonlyMap<NodeId, unknown>) => readonly AbsentNode[];
  readonly onRejection: (owner: MemoryOwner) => void;
  /** Asks for a call of `shed` in a later turn. */
  readonly onPressure: () => void;
}

export interface Assessment {
  readonly estimate: Required<MemoryUse>;
  /** By how much each owner has grown since the budget became exhausted. */
  readonly grown: ReadonlyMap<MemoryOwner, MemoryUse>;
  readonly report: MemoryReport;
  /** The forecasts in which this broker's state counts, now and after a broker's failure, fullest first. */
  readonly forecasts: readonly Forecast[];
  /** The results of {@link copyForecasts} and {@link absentForecasts}, fullest first. */
  readonly copies: readonly Forecast[];
  /** The fullest forecast of this node's own budget. */
  readonly own: Forecast;
}

export class MemoryBudget extends RequestMemory implements StateMemory {
  /** Whether the owners are shedding all that the latest `shed` has asked them to. */
  isRelieved = false;
  readonly #options: MemoryBudgetOptions;
  readonly #sources: OwnedSource[] = [];
  readonly #peers = new Map<NodeId, PeerReport & { readonly atMs: number }>();
  /** The estimate from which each owner's growth counts. It is reset when the owner loads or unloads a partition. */
  readonly #baselines = new Map<MemoryOwner, Required<MemoryUse> & { readonly ledCount: number }>();
  readonly #live = new LiveMemory();
  #collectedAtMs = Number.NEGATIVE_INFINITY;
  #latest: Assessment | undefined;

  constructor(options: MemoryBudgetOptions) {
    super(options.capacity?.({ heapBytes: 0, bufferBytes: 0 }) ?? unlimited);
    this.#options = options;
  }

  add(owner: MemoryOwner, source: MemorySource): void {
    this.#sources.push({ owner, source });
  }

  gate(owner: MemoryOwner): MemoryGate {
    return {
      rejectionOfNew: (what, use) => this.#rejection(owner, "new", what, use),
      rejectionOfGrowth: (what) => this.#rejection(owner, "growth", what),
      wouldReject: (kind) => this.#forbidding(owner, kind) !== undefined,
    };
  }

  spareBytes(use: "lasting" | "brief"): number {
    const ratio = use === "lasting" ? sheddingRatio : exhaustedRatio;
    const own = this.current.forecasts.filter(({ nodeId }) => nodeId === this.#options.nodeId);
    return Math.min(...own.map(({ budgetBytes, usedBytes }) => ratio * budgetBytes - usedBytes));
  }

  /** How much state may grow until any forecast reaches `sheddingRatio`. It extrapolates, so it is cheap to call. */
  bytesUntilShedding(): number {
    const use = this.use();
    const { estimate, forecasts: all } = this.#assessedWithin(reassessmentShare.extrapolated, use);
    const usedNow = ({ bound, usedBytes }: Forecast) => usedBytes + bytesOf(bound, use) - bytesOf(bound, estimate);
    return Math.min(...all.map((forecast) => sheddingRatio * forecast.budgetBytes - usedNow(forecast)));
  }

  /** Stores a peer's report, which takes effect at the next assessment. */
  receive(report: MemoryReport): void {
    const localResident = this.current.report.resident;
    this.#peers.set(report.nodeId, { ...report, atMs: this.#options.clock.monotonicMs(), localResident });
  }

  /** Call right after each full garbage collection. */
  noteCollection(): void {
    this.#collectedAtMs = this.#options.clock.monotonicMs();
    this.#live.noteCollection();
    this.assess();
  }

  /** The latest assessment, or a new one if the estimates have changed by `reassessmentShare`. */
  get current(): Assessment {
    return this.#assessedWithin(reassessmentShare.current, this.use());
  }

  #assessedWithin(share: number, { heapBytes, bufferBytes }: Required<MemoryUse>): Assessment {
    if (this.#latest === undefined) return this.assess();
    const { estimate, report, copies } = this.#latest;
    const changedBytes = Math.abs(heapBytes - estimate.heapBytes) + Math.abs(bufferBytes - estimate.bufferBytes);
    const budgetBytes = Math.min(report.heapBudgetBytes, report.totalBudgetBytes, copies[0]?.budgetBytes ?? Infinity);
    return changedBytes > share * budgetBytes ? this.assess() : this.#latest;
  }

  /** Measures the sum and computes the forecasts. The cost is in proportion to the led partitions that have state. */
  assess(): Assessment {
    const { nodeId, clock, capacity, heapGauge, succession, roleOf, absentNodes, onPressure } = this.#options;
    const peers = this.#peers;
    for (const [peerId, { atMs }] of peers) if (clock.monotonicMs() - atMs > reportAgeMsMax) peers.delete(peerId);
    const estimate = this.use();
    const { heapBytes, totalBytes } = capacity?.(estimate) ?? unlimited;
    const measured = heapGauge && this.#live.measure(this.#read(heapGauge), estimate, this.outsideBytes);
    const entries = reportEntries(this.#sources, estimate, measured?.live ?? estimate, succession);
    const report = { nodeId, heapBudgetBytes: heapBytes, totalBudgetBytes: totalBytes, ...entries };
    const all = forecasts(report, peers, succession);
    const copies = [
      ...copyForecasts(report, peers, succession, roleOf),
      ...absentForecasts(report, peers.values(), absentNodes(peers)),
    ].sort((one, other) => fillRatio(other) - fillRatio(one));
    const own = all.filter((forecast) => forecast.nodeId === nodeId);
    const exhausted = [...all, ...copies].filter((forecast) => fillRatio(forecast) >= exhaustedRatio);
    // Estimates that are too low must not let an owner take more than its reserve.
    const scale = Math.max(1, bytesOf("total", measured?.live ?? estimate) / Math.max(1, bytesOf("total", estimate)));
    const grown = new Map(memoryOwners.map((owner) => [owner, this.#growthOf(owner, report, exhausted, scale)]));
    this.#latest = { estimate, grown, report, forecasts: all, copies, own: own[0]! };
    if (measured && own.some((forecast) => this.#needsCollection(forecast, measured.garbage))) heapGauge.collect();
    if (fillRatio(all[0]!) >= sheddingRatio) onPressure();
    return this.#latest;
  }

  /** The estimated memory of one owner, or of all. */
  use(only?: string): Required<MemoryUse> {
    const sources = only === undefined ? this.#sources : this.#sources.filter(({ owner }) => owner === only);
    const { heapBytes, bufferBytes } = totalUse(sources, ({ source }) => source.use());
    return { heapBytes: Math.ceil(heapBytes), bufferBytes: Math.ceil(bufferBytes) };
  }

  summary(): MemorySummary {
    const { own, report } = this.current;
    const entries = [...report.resident, ...report.led];
    const owners = [...new Set([...memoryOwners, ...entries.map(({ owner }) => owner)])]
      .map((owner) => ({ owner, usedBytes: bytesOf(own.bound, ownedBy(owner, entries)) }))
      .sort((one, other) => other.usedBytes - one.usedBytes);
    return { budgetBytes: own.budgetBytes, failoverBytes: own.inheritedBytes, owners };
  }

  *holders(only: string): Iterable<Holder> {
    for (const { owner, source } of this.#sources) if (owner === only) yield* source.holders?.() ?? [];
  }

  /**
   * If a forecast has reached `sheddingRatio`, has the sources that count in it free its excess, largest first.
   * @returns whether any source frees something.
   */
  shed(): boolean {
    const short = this.current.forecasts.filter((forecast) => fillRatio(forecast) >= sheddingRatio);
    const bytes = Math.max(0, ...short.map(({ usedBytes, budgetBytes }) => usedBytes - shedToRatio * budgetBytes));
    const freedBytes = shedLargestFirst(
      this.#sources.filter(({ owner }) => short.some(({ localOwners }) => localOwners?.has(owner) ?? true)),
      Math.ceil(bytes),
      ({ source }) => ({ heapBytes: bytesOf(short[0]!.bound, source.use()) }),
      ({ source }, missingBytes) => source.shed?.(missingBytes) ?? 0,
    );
    this.isRelieved = bytes > 0 && freedBytes >= bytes;
    return freedBytes > 0;
  }

  #read(gauge: HeapGauge): Required<MemoryUse> {
    const reserved = this.#sources.map(({ source }) => ({ heapBytes: source.reservedBytes?.() ?? 0 }));
    return totalUse([gauge.read(), ...reserved], (use) => use);
  }

  /** Whether a collection could change what the budget does. V8 does not collect an idle heap by itself. */
  #needsCollection({ bound, usedBytes, budgetBytes }: Forecast, garbage: MemoryUse): boolean {
    const garbageBytes = bytesOf(bound, garbage);
    if (usedBytes + garbageBytes < limitWarningRatio * budgetBytes) return false;
    const ageMs = this.#options.clock.monotonicMs() - this.#collectedAtMs;
    return garbageBytes > collectAt.garbageShare * budgetBytes || ageMs > collectAt.ageMs;
  }

  #growthOf(owner: MemoryOwner, { led }: MemoryReport, exhausted: readonly Forecast[], scale: number): MemoryUse {
    const now = { ...this.use(owner), ledCount: led.filter((entry) => entry.owner === owner).length };
    const isLimited = exhausted.some(({ localOwners }) => localOwners?.has(owner) ?? true);
    if (!isLimited || now.ledCount !== this.#baselines.get(owner)?.ledCount) this.#baselines.set(owner, now);
    const { heapBytes, bufferBytes } = this.#baselines.get(owner)!;
    return { heapBytes: scale * (now.heapBytes - heapBytes), bufferBytes: scale * (now.bufferBytes - bufferBytes) };
  }

  #forbidding(owner: MemoryOwner, kind: Addition["kind"], use?: MemoryUse): Forecast | undefined {
    const { forecasts: all, copies, grown } = this.current;
    const addition = { owner, kind, use, grown: grown.get(owner)!, isRelieved: this.isRelieved };
    // Local shedding does not relieve a peer's copy.
    const isCopyFull = (copy: Forecast) => forbids(copy, { ...addition, isRelieved: false });
    return all.find((forecast) => forbids(forecast, addition)) ?? copies.find(isCopyFull);
  }

  #rejection(owner: MemoryOwner, kind: Addition["kind"], what: string, use?: MemoryUse): Failure | undefined {
    const full = this.#forbidding(owner, kind, use);
    if (full === undefined) return undefined;
    const { role, onRejection } = this.#options;
    onRejection(owner);
    const message = `there is no memory for ${what}: ${forecastText(full, role)}. To free memory, ${remedyText(full, role)}`;
    return { code: "POLICY_VIOLATION", message };
  }
}
