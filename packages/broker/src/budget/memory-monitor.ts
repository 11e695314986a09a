// Runs a node's memory budget: exchanges reports with its peers, shrinks caches, logs warnings, and serves metrics
// and health.

import type { ControllerApi, MemoryReport } from "@varve/api";
import { hasNode } from "@varve/metadata";
import { failureOf, type NodeId } from "@varve/model";
import {
  alignedDelayMs,
  anySignal,
  type Clock,
  type HeapGauge,
  type Logger,
  limitWarningRatio,
  type MeasureCapacity,
  type Metrics,
  memoryOwners,
  memoryReporting,
  sleep,
  ThrottledLogger,
} from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { PeerLinks } from "../calls/peer-links.ts";
import type { LocalFinding } from "../health-sources.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { bytesOf, type Forecast, fillRatio, type NodeRole, successionOf } from "./forecast.ts";
import { HolderSearch } from "./largest-holders.ts";
import { type Assessment, MemoryBudget } from "./memory-budget.ts";
import { exhaustedRatio, forecastText, largestOwner, remedyText, sheddingRatio, sizeText, spills } from "./pressure.ts";
import { ShardLoads } from "./shard-loads.ts";
import { FigureTracker, readAbsentNodes, roleOf } from "./stored-figures.ts";

const assessmentIntervalMs = 1_000;
const sheddingIntervalMs = 100;
const exchangeTimeoutMs = 3_000;
/** While nothing changes, a broker exchanges memory reports with all nodes once per this many checks of its budget. */
const assessmentsPerRound = 10;
/**
 * A broker exchanges memory reports with all nodes at once if its state or budget has changed by this fraction of
 * the smallest budget that it knows.
 */
const roundShare = 0.01;
const warningIntervalMs = 600_000;

export interface MemoryMonitorOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly role: NodeRole;
  readonly metadata: Pick<AppliedMetadata, "image">;
  /**
   * The connections over which memory reports are sent. Absent on a node that is only a controller, which calls no
   * peer: the brokers ask it for its report.
   */
  readonly peers?: PeerLinks;
  /** Stores the nodes' memory figures. Absent on a node that is only a controller: the brokers store its figures. */
  readonly link?: Pick<ControllerApi, "recordMemory">;
  /** Whether the node has been told to stop. */
  readonly isStopping?: (() => boolean) | undefined;
  readonly controllerIds?: () => readonly NodeId[];
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly capacity: MeasureCapacity | undefined;
  readonly heapGauge?: HeapGauge | undefined;
  readonly closeSignal: AbortSignal;
}

export class MemoryMonitor {
  readonly budget: MemoryBudget;
  readonly loads: ShardLoads;
  readonly #options: MemoryMonitorOptions;
  /**
   * Whether this broker's latest memory reports told its peers of enough state to affect their budgets. If that
   * state shrinks, one more report is needed to withdraw the figures.
   */
  #hasReported = false;
  /**
   * The number of memory budget checks since the last exchange of reports with all nodes, and this node's memory
   * use and budget at that exchange.
   */
  #round = { age: assessmentsPerRound, usedBytes: 0, budgetBytes: 0 };
  #isShedding = false;
  /** The nodes whose memory figures this broker is storing. */
  readonly #storing = new Set<NodeId>();
  readonly #figures = new Map<NodeId, FigureTracker>();

  constructor(options: MemoryMonitorOptions) {
    const { nodeId, role, metadata, metrics } = options;
    const rejections = metrics.counter({
      name: "varve_memory_rejections_total",
      help: "Additions of state that the memory budget rejected, by owner.",
      labels: ["owner"],
    });
    const budget = new MemoryBudget({
      ...options,
      succession: (id) => successionOf(metadata.image, id),
      roleOf: (peerId) => roleOf(metadata.image, peerId),
      // A controller gets no reports, so every node would seem absent to it.
      absentNodes: (reporting) =>
        role === "broker" ? readAbsentNodes(metadata.image, (id) => id !== nodeId && !reporting.has(id)) : [],
      onRejection: (owner) => rejections.add(1, { owner }),
      onPressure: () => void (this.#isShedding || this.#shed().catch(failureOf)),
    });
    this.#options = options;
    this.budget = budget;
    this.loads = new ShardLoads({
      ...options,
      budget,
      preferredLeaderOf: ({ topicId, partition }) =>
        metadata.image.topics.get(topicId)?.partitions.get(partition)?.replicas[0],
    });
    metrics.gauge(
      { name: "varve_memory_budget_bytes", help: "Memory that this node's long-lived state may take." },
      () => budget.current.own.budgetBytes,
    );
    metrics.gauge(
      { name: "varve_memory_state_bytes", help: "Estimated memory of long-lived state, by owner.", labels: ["owner"] },
      () =>
        memoryOwners.map((owner) => ({
          labels: { owner },
          value: bytesOf(budget.current.own.bound, budget.use(owner)),
        })),
    );
    metrics.gauge(
      { name: "varve_memory_failover_bytes", help: "The most state that this broker would inherit from one peer." },
      () => budget.current.own.inheritedBytes,
    );
    metrics.gauge(
      { name: "varve_memory_fill_ratio", help: "Measured and inheritable state, as a fraction of the memory budget." },
      () => fillRatio(budget.current.own),
    );
  }

  start(): void {
    if (this.#options.capacity !== undefined) this.#run().catch(failureOf);
  }

  /** Accepts a peer's memory report, and responds with this node's own. Implements `NodeApi.exchangeMemory`. */
  exchange(report: MemoryReport): MemoryReport {
    this.budget.receive(report);
    return this.budget.current.report;
  }

  async findings(): Promise<LocalFinding[]> {
    const { nodeId, role, clock } = this.#options;
    // A failover target's budget is this broker's concern only if this broker adds to the largest kind of state there.
    // State that spills is the concern of its holder, who makes space before the other broker would reject anything.
    const addsTo = (one: Forecast) => one.nodeId === nodeId || one.localOwners!.has(largestOwner(one));
    const isLeftToPeer = (one: Forecast) => spills(one) && fillRatio(one) < 1 && !this.#holdsLargest(one);
    const forecast = this.budget.assess().forecasts.find((one) => addsTo(one) && !isLeftToPeer(one))!;
    const ratio = fillRatio(forecast);
    if (ratio < limitWarningRatio) return [];
    const [owner, remedy] = [largestOwner(forecast), remedyText(forecast, role)];
    if (spills(forecast) && (ratio < sheddingRatio || this.budget.isRelieved)) {
      const what = `${forecastText(forecast, role)}; ${role} ${nodeId} keeps what exceeds ${100 * sheddingRatio}% on disk`;
      const next = `nothing is needed while the disk has space; to keep less there, ${remedy}`;
      return [...this.loads.findings(), { kind: "memory-budget", severity: "warning", what, next, resources: [] }];
    }
    const rejected =
      ratio < exhaustedRatio ? "that owner's new state" : "that owner's new state, and limits all growth";
    const what = `${forecastText(forecast, role)}; ${ratio < 1 ? "at 100%, " : ""}${role} ${nodeId} rejects ${rejected}`;
    const holders = this.#holdsLargest(forecast) ? this.budget.holders(owner) : [];
    const subject = { text: `the memory for ${owner} on ${role} ${nodeId}`, remedy };
    return [
      ...this.loads.findings(),
      { kind: "memory-budget", severity: ratio < 1 ? "warning" : "problem", what, next: remedy, resources: [] },
      ...(await new HolderSearch(clock).findings(subject, holders, sizeText)),
    ];
  }

  /** Whether this node holds a good part of the forecast's largest owner, rather than the other broker of a failover. */
  #holdsLargest(forecast: Forecast): boolean {
    const [{ failedId, bound, owners }, owner] = [forecast, largestOwner(forecast)];
    return failedId === undefined || bytesOf(bound, this.budget.use(owner)) >= (owners.get(owner) ?? 0) / 3;
  }

  async #run(): Promise<void> {
    const { role, clock, heapGauge, closeSignal } = this.#options;
    using _collections = heapGauge?.watch(() => this.budget.noteCollection());
    const warnings = new ThrottledLogger(this.#options, { intervalMs: warningIntervalMs });
    for (;;) {
      await sleep(clock, alignedDelayMs(clock, assessmentIntervalMs), closeSignal);
      const assessment = this.budget.assess();
      const { own } = assessment;
      const ratio = fillRatio(own);
      if (ratio >= limitWarningRatio) {
        const message = ratio < 1 ? "the memory budget is nearly full" : "the memory budget is full";
        warnings.warn(message, { use: forecastText(own, role), remedy: remedyText(own, role) }, message);
      }
      this.#report(assessment);
      this.#storeFigures(assessment.report);
    }
  }

  /** Has the owners shed until they have freed enough, or have nothing left. */
  async #shed(): Promise<void> {
    const { clock, closeSignal } = this.#options;
    this.#isShedding = true;
    try {
      // The check that found the pressure may be in the middle of an owner's change.
      await sleep(clock, 0, closeSignal);
      for (let isFreeing = true; isFreeing; await sleep(clock, sheddingIntervalMs, closeSignal))
        isFreeing = this.budget.shed();
    } finally {
      this.#isShedding = false;
    }
  }

  /**
   * Brings the metadata's figures of a node up to date. The report must be new: brokers that compared their cached
   * reports of a controller with the metadata would overwrite each other's figures.
   */
  #storeFigures(report: MemoryReport): void {
    const { nodeId: ownId, clock, metadata, link, isStopping, closeSignal } = this.#options;
    const { image } = metadata;
    const { nodeId } = report;
    const isAlone = image.brokers.size === 1 && image.controllers.every((one) => one.nodeId === ownId);
    if (link === undefined || isAlone) return;
    // A stopping node closes its gateways first, so its report lacks tables that its next start loads.
    if (isStopping?.() || !hasNode(image, nodeId) || this.#storing.has(nodeId)) return;
    if (!this.#figures.has(nodeId)) this.#figures.set(nodeId, new FigureTracker());
    const figures = this.#figures.get(nodeId)!.changedFigures(image, report, clock.monotonicMs());
    if (figures === undefined) return;
    this.#storing.add(nodeId);
    void link
      .recordMemory(nodeId, figures, closeSignal)
      .catch(failureOf)
      .then(() => this.#storing.delete(nodeId));
  }

  #report(assessment: Assessment): void {
    const { report } = assessment;
    for (const nodeId of new Set([...this.#dueSuccessors(assessment), ...this.#dueCopiers(assessment)]))
      if (nodeId !== report.nodeId) this.#send(nodeId, report).catch(failureOf);
  }

  #dueSuccessors({ report, forecasts, own }: Assessment): NodeId[] {
    const ledBytes = report.led.reduce((sum, entry) => sum + bytesOf("total", entry), 0);
    const matters = ledBytes >= Math.min(memoryReporting.ledBytesMin, memoryReporting.ledShareMin * own.budgetBytes);
    if (!matters && !this.#hasReported) return [];
    this.#hasReported = matters;
    return forecasts.map((forecast) => forecast.nodeId);
  }

  /**
   * The nodes with copies of the metadata to ask for a memory report now: all of them if a full exchange is due,
   * and otherwise those that are nearly full.
   */
  #dueCopiers({ copies, own }: Assessment): NodeId[] {
    const { metadata, controllerIds } = this.#options;
    const { brokers } = metadata.image;
    if (controllerIds === undefined) return [];
    const { usedBytes, budgetBytes } = own;
    const changeBytesMax = roundShare * Math.min(budgetBytes, ...copies.map((copy) => copy.budgetBytes));
    const last = this.#round;
    const changedBytes = Math.abs(usedBytes - last.usedBytes) + Math.abs(budgetBytes - last.budgetBytes);
    last.age += 1;
    if (last.age < assessmentsPerRound && changedBytes < changeBytesMax)
      return copies
        .filter((copy) => !copy.isAbsent && fillRatio(copy) >= limitWarningRatio)
        .map(({ nodeId }) => nodeId);
    this.#round = { age: 0, usedBytes, budgetBytes };
    return [...brokers.keys(), ...controllerIds()].filter((nodeId) => !brokers.get(nodeId)?.isFenced);
  }

  async #send(nodeId: NodeId, report: MemoryReport): Promise<void> {
    const { clock, metadata, peers, closeSignal } = this.#options;
    const call = (signal: AbortSignal) => peers!.node(nodeId).exchangeMemory(report, signal);
    // A derived signal keeps one listener per peer off the broker's own.
    const response = await attempt(clock, exchangeTimeoutMs, anySignal([closeSignal]), call);
    this.budget.receive(response);
    if (roleOf(metadata.image, response.nodeId) === "controller") this.#storeFigures(response);
  }
}
