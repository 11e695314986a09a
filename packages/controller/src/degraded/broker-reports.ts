// Keeps each broker's last heartbeat on the active controller, and probes the brokers that those
// report as overdue, so that no single node's view can depose a leader. The state is in memory.

import type { BrokerHeartbeat, DescribePeer } from "@varve/api";
import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { ClusterError, type NodeId } from "@varve/model";
import { type Clock, PauseHistory, SilenceDetector, type Timer, tickWhileAwake } from "@varve/runtime";
import type { ObservedBroker } from "./observed-broker.ts";

/**
 * For how many times `broker.silence.timeout.ms` a broker's report of an unresponsive peer counts. It must lapse,
 * since its sender may hang too.
 */
const reportTimeouts = 2;

export interface BrokerReportsOptions {
  readonly nodeId: NodeId;
  /** Absent on a single node. */
  readonly describePeer?: DescribePeer | undefined;
  /**
   * How long a broker may leave probes unanswered before it counts as silent (`broker.silence.timeout.ms`).
   * Reports of silence are ignored if it is 0 or absent.
   */
  readonly silenceTimeoutMs?: number;
  readonly sessionTimeoutMs: number;
}

interface Probe {
  readonly epoch: number;
  readonly detector: SilenceDetector;
  readonly closing: AbortController;
}

export class BrokerReports {
  readonly #clock: Clock;
  readonly #image: () => MetadataImage;
  readonly #options: BrokerReportsOptions;
  readonly #onProbed: () => void;
  readonly #timeoutMs: number;
  /**
   * How long the brokers that the controller has pinged recently took to respond again. The history outlives the
   * pings of one broker, so that after a false alarm the other leaders get more time.
   */
  readonly #pauses: PauseHistory;
  readonly #heartbeats = new Map<NodeId, { readonly heartbeat: BrokerHeartbeat; readonly receivedMs: number }>();
  readonly #probes = new Map<NodeId, Probe>();
  /**
   * The timer that drives the controller's pings of suspected brokers. It runs only while a broker is reported as
   * late to respond, or as unresponsive.
   */
  #ticking: Timer | undefined;

  /**
   * Creates an empty store for the brokers' latest heartbeats.
   * @param image returns the committed metadata image.
   * @param onProbed called whenever the result of the controller's pings of a suspected broker may have changed.
   */
  constructor(clock: Clock, image: () => MetadataImage, options: BrokerReportsOptions, onProbed: () => void) {
    this.#clock = clock;
    this.#image = image;
    this.#options = options;
    this.#onProbed = onProbed;
    this.#timeoutMs = options.describePeer === undefined ? 0 : (options.silenceTimeoutMs ?? 0);
    this.#pauses = new PauseHistory(clock, this.#timeoutMs);
  }

  /** Keeps a broker's latest heartbeat. Ignores one that is not from the registered incarnation. */
  add(heartbeat: BrokerHeartbeat): void {
    const { brokerId, brokerEpoch } = heartbeat;
    const { brokers } = this.#image();
    if (brokers.get(brokerId)?.epoch !== brokerEpoch) return;
    for (const [id, last] of this.#heartbeats)
      if (brokers.get(id)?.epoch !== last.heartbeat.brokerEpoch) this.#heartbeats.delete(id);
    this.#heartbeats.set(brokerId, { heartbeat, receivedMs: this.#clock.monotonicMs() });
    this.#probes.get(brokerId)?.detector.heard();
    if (this.#ticking !== undefined || this.#reportedBy(brokerId).length === 0) return;
    this.#ticking = tickWhileAwake(this.#clock, this.#timeoutMs, (awakeMs) => {
      this.#tick(awakeMs);
      this.#onProbed();
    });
    this.#tick(0);
  }

  /** The last heartbeat of a broker's current registration, unless it is older than `ageMsMax`. */
  heartbeatOf(id: NodeId, ageMsMax: number = this.#options.sessionTimeoutMs): BrokerHeartbeat | undefined {
    const last = this.#heartbeats.get(id);
    if (last === undefined || this.#clock.monotonicMs() - last.receivedMs >= ageMsMax) return undefined;
    return last.heartbeat.brokerEpoch === this.#image().brokers.get(id)?.epoch ? last.heartbeat : undefined;
  }

  /** Returns the controller's evidence about the health of each unfenced broker, from heartbeats and its own probes. */
  observed(): readonly ObservedBroker[] {
    const live = [...this.#image().brokers.values()].filter(({ isFenced }) => !isFenced);
    return live.map(({ id, epoch, demotion }) => ({
      id,
      observations: this.heartbeatOf(id)?.observations,
      // A broker that has just sent a heartbeat is not silent, whatever an earlier report says.
      silentPeers: this.#silenceReportOf(id)?.silentBrokers?.filter((peer) => !this.#wasJustHeard(peer)) ?? [],
      isSilentToController: this.#probes.get(id)?.epoch === epoch && this.#probes.get(id)?.detector.state === "silent",
      demotedFor: demotion?.cause,
    }));
  }

  /**
   * Whether another broker has reported this one as late to respond, and it is late to respond to the controller's
   * own pings too.
   */
  isOverdue(id: NodeId): boolean {
    return (this.#probes.get(id)?.detector.state ?? "responsive") !== "responsive";
  }

  /** Forgets all heartbeats and stops pinging suspected brokers. Call when this controller stops being active. */
  clear(): void {
    this.#heartbeats.clear();
    this.#tick(0);
  }

  #wasJustHeard(id: NodeId): boolean {
    return this.heartbeatOf(id, this.#timeoutMs) !== undefined;
  }

  #silenceReportOf(id: NodeId): BrokerHeartbeat | undefined {
    return this.heartbeatOf(id, reportTimeouts * this.#timeoutMs);
  }

  /** The brokers that `reporter` finds late to respond or unresponsive, and that this controller can ping itself. */
  #reportedBy(reporter: NodeId): readonly BrokerImage[] {
    const { overdueBrokers = [], silentBrokers = [] } = this.#silenceReportOf(reporter) ?? {};
    return [...overdueBrokers, ...silentBrokers]
      .filter((id) => id !== reporter && id !== this.#options.nodeId)
      .flatMap((id) => this.#image().brokers.get(id) ?? [])
      .filter(({ isFenced, clusterAddress }) => !isFenced && clusterAddress !== "");
  }

  #tick(awakeMs: number): void {
    const reporters = [...this.#heartbeats.keys()];
    const reports = reporters.flatMap((reporter) => this.#reportedBy(reporter));
    const reported = new Map(reports.map((broker) => [broker.id, broker]));
    for (const [id, { epoch, detector, closing }] of this.#probes) {
      if (reported.get(id)?.epoch === epoch) continue;
      detector.close();
      closing.abort(new ClusterError("NETWORK_EXCEPTION", `broker ${id} is no longer suspected`));
      this.#probes.delete(id);
    }
    for (const [id, broker] of reported)
      (this.#probes.get(id) ?? this.#probe(broker)).detector.tick(awakeMs, "awaited");
    for (const id of reporters.flatMap((reporter) => this.#silenceReportOf(reporter)?.silentBrokers ?? []))
      this.#probes.get(id)?.detector.noteSilentElsewhere();
    if (reported.size > 0) return;
    this.#ticking?.cancel();
    this.#ticking = undefined;
  }

  #probe({ id, epoch, clusterAddress }: BrokerImage): Probe {
    const closing = new AbortController();
    const detector = new SilenceDetector({
      clock: this.#clock,
      peer: id,
      timeoutMs: this.#timeoutMs,
      timeoutMsMax: this.#options.sessionTimeoutMs,
      pauses: this.#pauses,
      probe: () => this.#options.describePeer!({ nodeId: id, address: clusterAddress }, closing.signal),
    });
    const probe = { epoch, detector, closing };
    this.#probes.set(id, probe);
    return probe;
  }
}
