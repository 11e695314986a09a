// Notices nodes that hang. It watches the followers that commits wait for, the controller that
// streams the metadata, and the next brokers by id, so that every leader has observers even when idle.
// It also probes the links to all brokers in turn, so the rate of idle probes does not grow with the cluster.

import type { BrokerHeartbeat, FailingLink, NodeObservations } from "@varve/api";
import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { ClusterError, isSameList, type NodeId, nodeOfBroker } from "@varve/model";
import {
  type Clock,
  type Logger,
  type Metrics,
  PauseHistory,
  type PeerSilence,
  SilenceDetector,
  type Timer,
  tickWhileAwake,
} from "@varve/runtime";
import type { CommitWaits } from "./commit-waits.ts";
import { LatencyWindow } from "./latency-window.ts";
import { LinkProbe } from "./link-probe.ts";
import type { PeerTable } from "./peer-table.ts";

/**
 * How many of the next brokers by id each broker watches even when idle. It takes two, since the report of the
 * active controller's own node does not count.
 */
const neighbourCount = 2;
/** The interval between the routine pings that test the network links. Each goes to the next broker in turn. */
const routineIntervalMs = 1_000;
/** The link to a follower is suspected, and pinged more often, once a commit has waited this long for the follower. */
const doubtfulWaitMs = 400;
/** A network link counts as blocked once its pings have failed for the silence timeout plus this long. */
const blockedExtraMs = 2_000;
/** The timeout that paces link pings and their reports when `broker.silence.timeout.ms` is 0. */
const linksOnlyTimeoutMs = 1_000;

export interface PeerMonitorOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Undefined in a cluster of one node. */
  readonly peerTable: PeerTable | undefined;
  /**
   * How long a peer may go unheard before it counts as silent (`broker.silence.timeout.ms`). With 0 no peer is
   * silent, and a link may fail for a whole session timeout.
   */
  readonly timeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly image: () => MetadataImage;
  /** Returns how long commits have been waiting for each follower; see `AwaitedFollowers.collect`. */
  readonly waits: () => ReadonlyMap<NodeId, number | undefined>;
  readonly commitWaits: Pick<CommitWaits, "forget">;
  /**
   * Called with the followers that have stopped responding while a commit waited for them, whenever that set
   * changes.
   */
  readonly onSilentFollowers: (followers: readonly NodeId[]) => void;
  /** Called to request a heartbeat, which carries the monitor's `report` and `observations` to the controller. */
  readonly onReport: () => void;
}

export type SilenceReport = Pick<BrokerHeartbeat, "overdueBrokers" | "silentBrokers">;

/** The remote controller that streams the metadata. */
export interface MetadataSource {
  readonly nodeId: NodeId;
  readonly address: string;
  /** Called at each periodic check while the controller that streams the metadata does not respond. */
  readonly onSilent: () => void;
}

interface Peer {
  readonly address: string;
  /** The peer's broker epoch. Undefined unless the peer is an unfenced broker. */
  readonly brokerEpoch: number | undefined;
  readonly detector: SilenceDetector;
  readonly link: LinkProbe;
  readonly close: () => void;
  /**
   * The peer's state at the monitor's last check: responsive, late to respond (overdue), or unheard for the whole
   * silence timeout (silent).
   */
  state: PeerSilence;
  /** Whether a commit has waited for this peer since it stopped responding. */
  isBlocking: boolean;
}

export class PeerMonitor {
  readonly #options: PeerMonitorOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #pauses: PauseHistory;
  readonly #timeoutMs: number;
  readonly #roundTrips = new LatencyWindow();
  /** The round trips of the latest link probes to two other nodes. The shorter one tells of this node's own network. */
  #latestTrips: readonly { readonly node: NodeId; readonly tripMs: number }[] = [];
  #brokers: MetadataImage["brokers"] | undefined;
  /** The other unfenced brokers, starting with the next by id. */
  #ring: readonly NodeId[] = [];
  #routineProbes = 0;
  #sinceRoutineMs = 0;
  #failingLinks: readonly FailingLink[] = [];
  #source: MetadataSource | undefined;
  #silentFollowers: readonly NodeId[] = [];
  #overdue: readonly NodeId[] = [];
  #silent: readonly NodeId[] = [];
  #reportedMs = 0;
  #ticking: Timer | undefined;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs || linksOnlyTimeoutMs;
    this.#pauses = new PauseHistory(options.clock, options.timeoutMs);
    options.metrics.gauge(
      { name: "varve_silent_peers", help: "Nodes that have not responded for broker.silence.timeout.ms." },
      () => [...this.#peers.values()].filter(({ state }) => state === "silent").length,
    );
  }

  get report(): SilenceReport {
    return {
      ...(this.#overdue.length === 0 ? {} : { overdueBrokers: this.#overdue }),
      ...(this.#silent.length === 0 ? {} : { silentBrokers: this.#silent }),
    };
  }

  get observations(): Pick<NodeObservations, "failingLinks" | "roundTrip"> {
    return { failingLinks: this.#failingLinks, roundTrip: this.#roundTrips.summary(this.#options.clock.monotonicMs()) };
  }

  start(): void {
    const { clock, peerTable } = this.#options;
    if (peerTable === undefined) return;
    peerTable.onResponse = (nodeId) => this.heard(nodeId);
    this.#ticking = tickWhileAwake(clock, this.#timeoutMs, (awakeMs) => this.#tick(awakeMs));
  }

  /** Records that a message has arrived from a node, which shows that it is alive and saves a ping. */
  heard(nodeId: NodeId): void {
    this.#peers.get(nodeId)?.detector.heard();
  }

  /**
   * Sets the remote controller that streams the metadata, so that it is watched too. Pass undefined between
   * streams.
   */
  watchSource(source: MetadataSource | undefined): void {
    this.#source = source;
  }

  close(): void {
    this.#ticking?.cancel();
    for (const peer of this.#peers.values()) peer.close();
    this.#peers.clear();
  }

  #tick(awakeMs: number): void {
    const { brokers } = this.#options.image();
    const waits = this.#options.waits();
    if (brokers !== this.#brokers) this.#ring = ringAfter(this.#options.nodeId, brokers);
    this.#brokers = brokers;
    const source = this.#source;
    const watched = [...this.#ring.slice(0, neighbourCount), ...(source === undefined ? [] : [source.nodeId])];
    const routine = this.#nextRoutine(Math.abs(awakeMs));
    for (const nodeId of new Set([...this.#peers.keys(), ...watched, ...this.#ring])) {
      const peer = this.#currentPeer(nodeId, brokers);
      if (peer === undefined) continue;
      const waitMs = waits.get(nodeId);
      if (this.#options.timeoutMs > 0)
        peer.detector.tick(awakeMs, waitMs !== undefined ? "awaited" : watched.includes(nodeId) ? "watched" : "none");
      this.#updateState(nodeId, peer);
      peer.isBlocking = peer.state === "silent" && (peer.isBlocking || waitMs !== undefined);
      if (nodeId === source?.nodeId && peer.state === "silent") source.onSilent();
      if (peer.brokerEpoch === undefined) continue;
      const isDemoted = [nodeId, this.#options.nodeId].some((end) => isDemotedForNetwork(brokers.get(end)));
      // The demotion has dealt with the outage, so its waits must not count against either end afterwards.
      if (isDemoted) this.#options.commitWaits.forget(nodeId);
      // No commit waits for a demoted broker, so only probes can show whether its links have recovered.
      const isInDoubt = (waitMs ?? 0) >= doubtfulWaitMs || peer.state !== "responsive" || isDemoted;
      peer.link.tick(awakeMs, isInDoubt ? "doubt" : nodeId === routine ? "routine" : undefined);
    }
    this.#excuseSharedOutage();
    this.#publish([...waits.values()].some((waitMs = 0) => waitMs >= this.#timeoutMs));
  }

  /** Returns the broker that is due for a routine ping of its network link now, if any. */
  #nextRoutine(elapsedMs: number): NodeId | undefined {
    this.#sinceRoutineMs += elapsedMs;
    if (this.#sinceRoutineMs < routineIntervalMs) return undefined;
    this.#sinceRoutineMs = 0;
    return this.#ring[this.#routineProbes++ % this.#ring.length];
  }

  /**
   * Returns the state of a watched peer. The state starts over when a broker registers again, is fenced or is
   * unfenced.
   */
  #currentPeer(nodeId: NodeId, brokers: MetadataImage["brokers"]): Peer | undefined {
    const registered = brokers.get(nodeId);
    const broker = registered?.isFenced === false ? registered : undefined;
    const address = broker?.clusterAddress ?? (nodeId === this.#source?.nodeId ? this.#source.address : "");
    const known = this.#peers.get(nodeId);
    if (known?.address === address && known.brokerEpoch === broker?.epoch) return known;
    known?.close();
    this.#options.commitWaits.forget(nodeId);
    this.#peers.delete(nodeId);
    if (address === "") return undefined;
    const { clock, peerTable, timeoutMs, sessionTimeoutMs } = this.#options;
    const target = { nodeId, address };
    const closing = new AbortController();
    const peer: Peer = {
      address,
      brokerEpoch: broker?.epoch,
      detector: new SilenceDetector({
        clock,
        peer: nodeId,
        timeoutMs: timeoutMs || sessionTimeoutMs,
        timeoutMsMax: sessionTimeoutMs,
        pauses: this.#pauses,
        probe: () => peerTable!.describe(target, closing.signal),
      }),
      link: new LinkProbe(async (padding) => {
        const sentMs = clock.monotonicMs();
        await peerTable!.connectionTo(target).node.probeLink(padding, closing.signal);
        this.#noteTrip(nodeOfBroker(nodeId), clock.monotonicMs() - sentMs);
      }),
      close: () => closing.abort(new ClusterError("NETWORK_EXCEPTION", `node ${nodeId} is no longer watched`)),
      state: "responsive",
      isBlocking: false,
    };
    this.#peers.set(nodeId, peer);
    return peer;
  }

  #noteTrip(node: NodeId, tripMs: number): void {
    const { clock, nodeId } = this.#options;
    if (node === nodeOfBroker(nodeId)) return;
    const other = this.#latestTrips.find((trip) => trip.node !== node);
    this.#latestTrips = other === undefined ? [{ node, tripMs }] : [{ node, tripMs }, other];
    if (other !== undefined) this.#roundTrips.add(clock.monotonicMs(), Math.min(tripMs, other.tripMs));
  }

  #updateState(node: NodeId, peer: Peer): void {
    const { logger } = this.#options;
    const { state, timeoutMs } = peer.detector;
    // A stall of this process lowers the detector's count, but does not show that the peer is back.
    if (state === peer.state || (peer.state === "silent" && state === "overdue")) return;
    if (state === "silent") logger.warn("a node is silent", { node, timeoutMs: Math.round(timeoutMs) });
    else if (peer.state === "silent") logger.info("a silent node responds again", { node });
    peer.state = state;
  }

  /**
   * Deducts the time for which a recovered link had failed from the links that still fail. After an outage of this
   * node its links recover one by one, and the peer of the last one would otherwise get the blame.
   */
  #excuseSharedOutage(): void {
    const recovered = this.#failingLinks.filter(({ brokerId }) => this.#peers.get(brokerId)?.link.failingMs === 0);
    if (recovered.length === 0) return;
    const outageMs = Math.max(...recovered.map(({ failingMs }) => failingMs));
    for (const { link } of this.#peers.values()) link.excuse(outageMs);
  }

  /**
   * Updates the report on the peers, and requests a heartbeat if needed.
   * @param isWaiting whether a commit is late. Heartbeats are then repeated, since a new active controller demotes
   * no broker until most have reported.
   */
  #publish(isWaiting: boolean): void {
    const { clock, onReport, onSilentFollowers } = this.#options;
    const timeoutMs = this.#timeoutMs;
    const followers = this.#brokersWhere(({ isBlocking }) => isBlocking);
    if (!isSameList(followers, this.#silentFollowers)) onSilentFollowers(followers);
    this.#silentFollowers = followers;
    const overdue = this.#brokersWhere(({ state }) => state === "overdue");
    const silent = this.#brokersWhere(({ state }) => state === "silent");
    const failingBefore = this.#failingLinks.length;
    this.#failingLinks = this.#brokersWhere(({ link }) => link.failingMs >= timeoutMs).map((brokerId) => {
      const { link, detector } = this.#peers.get(brokerId)!;
      return {
        brokerId,
        failingMs: Math.round(link.failingMs),
        timeoutMs: Math.round(detector.timeoutMs) + blockedExtraMs,
      };
    });
    const nowMs = clock.monotonicMs();
    // The controller forgets a report that is not repeated.
    const isUrgent = isWaiting || overdue.length + silent.length + this.#failingLinks.length > 0;
    const isRepeatDue = isUrgent && nowMs - this.#reportedMs >= timeoutMs / 2;
    if (
      !isRepeatDue &&
      this.#failingLinks.length === failingBefore &&
      isSameList(overdue, this.#overdue) &&
      isSameList(silent, this.#silent)
    )
      return;
    this.#overdue = overdue;
    this.#silent = silent;
    this.#reportedMs = nowMs;
    onReport();
  }

  #brokersWhere(matches: (peer: Peer) => boolean): readonly NodeId[] {
    return [...this.#peers].filter(([, peer]) => peer.brokerEpoch !== undefined && matches(peer)).map(([id]) => id);
  }
}

/** The unfenced brokers that come after `nodeId`, in a ring ordered by id. */
function ringAfter(nodeId: NodeId, brokers: MetadataImage["brokers"]): readonly NodeId[] {
  const ids = [...brokers.values()].filter(({ isFenced }) => !isFenced).map(({ id }) => id);
  return [...ids.filter((id) => id > nodeId), ...ids.filter((id) => id < nodeId)];
}

function isDemotedForNetwork(broker: BrokerImage | undefined): boolean {
  return broker?.demotion?.cause === "link" || broker?.demotion?.cause === "silent";
}
