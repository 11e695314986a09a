// Decides whether this broker's view of the cluster is stale: either the controllers have committed metadata
// that does not arrive, or the broker is cut off from a cluster that may have moved on.

import type { NodeId } from "@varve/model";
import { type Ports, type Timer, untilTickMs } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import type { PeerTable } from "../observations/peer-table.ts";
import { type Separation, type SurveyOptions, surveyPeers } from "./peer-survey.ts";
import { ViewAge } from "./view-age.ts";

/**
 * The interval at which the broker checks whether its metadata is stale. Time is measured by counting these
 * checks, so that a stall of this process does not look like an outage.
 */
export const viewTickMs = 250;
/**
 * How late a heartbeat's response must be before the broker asks its peers whether its metadata is stale. It then
 * asks again at this interval.
 */
const heartbeatLateMs = 750;

export interface ViewMonitorOptions extends Pick<Ports, "clock" | "logger" | "metrics">, Pick<SurveyOptions, "voters"> {
  readonly nodeId: NodeId;
  /** Undefined in a cluster of one node, whose metadata is always current. */
  readonly peerTable: PeerTable | undefined;
  readonly metadata: Pick<AppliedMetadata, "image" | "committedIndex">;
  readonly heartbeatIntervalMs: number;
  /**
   * Whether the controllers have lost the metadata that this broker followed. Their indexes then belong to another
   * log.
   */
  readonly isOrphaned: () => boolean;
  readonly onTick: () => void;
  readonly closeSignal: AbortSignal;
}

export interface Staleness {
  /**
   * Why the broker's metadata may be stale. Only `behind` is certain: committed metadata does not arrive. With
   * `cut-off`, the majority is silent, as it also is after its machines have lost power. With `rejected`, the
   * majority rejects connections; it is probably stopped, but a firewall looks the same. With `divided`, most
   * brokers reach each other, but neither the quorum nor the other brokers.
   */
  readonly kind: "behind" | "cut-off" | "rejected" | "divided";
  /** The nodes that did not respond at all when this broker last asked its peers about the cluster. */
  readonly silent: readonly NodeId[];
  /**
   * Whether this broker seems to be the last running node: the others have stopped one after another, which a
   * firewall does not explain.
   */
  readonly isLastNode: boolean;
  readonly message: string;
}

export class ViewMonitor {
  readonly #options: ViewMonitorOptions;
  readonly #age = new ViewAge();
  #sinceHeartbeatMs = 0;
  #sinceSurveyMs = 0;
  #isSurveying = false;
  #separation: Separation | undefined;
  #staleness: Staleness | undefined;
  #timer: Timer | undefined;

  constructor(options: ViewMonitorOptions) {
    this.#options = options;
    options.metrics.gauge(
      { name: "varve_view_age_seconds", help: "Time since this broker's metadata was last known to be current." },
      () => this.ageMs / 1_000,
    );
    options.metrics.gauge(
      { name: "varve_view_stale", help: "1 while this broker misses metadata changes, or reaches no majority." },
      () => (this.#staleness === undefined ? 0 : 1),
    );
  }

  /** The time since this broker's metadata was last known to be current. */
  get ageMs(): number {
    return this.#age.ageMs;
  }

  /** How long this broker has lacked committed metadata without receiving any. */
  get stalledMs(): number {
    return this.#age.stalledMs;
  }

  /**
   * Why this broker's metadata may be stale. Undefined while it is current, and while all live brokers reach each
   * other without a quorum.
   */
  get staleness(): Staleness | undefined {
    return this.#staleness;
  }

  /** The index of this broker's metadata, while an active controller responds to its heartbeats. */
  get confirmedIndex(): number | undefined {
    return this.#timer === undefined || this.#isHeartbeatLate ? undefined : this.#options.metadata.committedIndex;
  }

  start(): void {
    const { clock, peerTable, closeSignal } = this.#options;
    if (peerTable === undefined || closeSignal.aborted) return;
    const tick = () => {
      this.#timer = clock.setTimer(untilTickMs(clock, viewTickMs), tick);
      this.#tick(peerTable);
    };
    this.#timer = clock.setTimer(untilTickMs(clock, viewTickMs), tick);
  }

  /**
   * Records a heartbeat response from the active controller.
   */
  onHeartbeat(committedIndex: number | undefined): void {
    this.#sinceHeartbeatMs = 0;
    this.#separation = undefined;
    if (committedIndex !== undefined) this.#age.report(committedIndex);
  }

  *findings(): Iterable<LocalFinding> {
    if (this.#staleness === undefined) return;
    const { nodeId } = this.#options;
    const startQuorum = `start controllers until a majority is up; if they are running, check the firewall between them and broker ${nodeId}`;
    const next = {
      behind: `check the disk of broker ${nodeId}, and its network to the controllers, also for large packets`,
      "cut-off": `check the network of broker ${nodeId}, and ask another node for health; if the other machines are off, start them`,
      rejected: startQuorum,
      divided: startQuorum,
    }[this.#staleness.kind];
    yield { kind: "stale-view", severity: "problem", what: this.#staleness.message, next, resources: [] };
  }

  close(): void {
    this.#timer?.cancel();
  }

  get #isHeartbeatLate(): boolean {
    return this.#sinceHeartbeatMs > this.#options.heartbeatIntervalMs + heartbeatLateMs;
  }

  #tick(peerTable: PeerTable): void {
    const { logger, metadata, isOrphaned, onTick } = this.#options;
    this.#sinceHeartbeatMs += viewTickMs;
    this.#sinceSurveyMs += viewTickMs;
    this.#age.advance(viewTickMs, metadata.committedIndex);
    if (this.#isHeartbeatLate && !this.#isSurveying && this.#sinceSurveyMs >= heartbeatLateMs)
      void this.#survey(peerTable);
    const staleness = isOrphaned() ? undefined : this.#judge();
    if (staleness && !this.#staleness) logger.warn("this broker's view is stale", { reason: staleness.message });
    if (!staleness && this.#staleness) logger.info("this broker's view is no longer stale");
    this.#staleness = staleness;
    onTick();
  }

  #judge(): Staleness | undefined {
    const stale = (kind: Staleness["kind"], evidence: string) => ({
      kind,
      silent: this.#separation?.silent ?? [],
      isLastNode: kind === "rejected" && this.#separation?.isQuorumDepleted === true,
      message: `broker ${this.#options.nodeId}'s view of the cluster is ${Math.round(this.ageMs / 1_000)} s old: ${evidence}`,
    });
    const { lag } = this.#age;
    if (lag !== undefined)
      return stale("behind", `its metadata ends at index ${lag.index}, but ${lag.committedIndex} is committed`);
    if (this.#separation === undefined) return undefined;
    const { silent, rejecting, isQuorumSilent, hasMostBrokers } = this.#separation;
    const causes = [
      ...(silent.length > 0 ? [`no response from ${silent.join(", ")}`] : []),
      ...(rejecting.length > 0 ? [`connections rejected by ${rejecting.join(", ")}`] : []),
    ];
    if (hasMostBrokers) return stale("divided", `it reaches no majority of the controllers (${causes.join("; ")})`);
    return stale(isQuorumSilent ? "cut-off" : "rejected", `it reaches no majority of the nodes (${causes.join("; ")})`);
  }

  async #survey(peerTable: PeerTable): Promise<void> {
    this.#isSurveying = true;
    this.#sinceSurveyMs = 0;
    const { committedIndex, separation } = await surveyPeers(peerTable, this.#options, this.#options.metadata.image);
    this.#isSurveying = false;
    if (committedIndex !== undefined) this.#age.report(committedIndex);
    // A survey that has timed out within fewer ticks was overtaken by a stall of this process.
    if (separation?.silent.length && this.#sinceSurveyMs < heartbeatLateMs) return;
    this.#separation = this.#isHeartbeatLate ? separation : undefined;
  }
}
