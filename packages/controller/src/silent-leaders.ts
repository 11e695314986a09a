// Deposes a leader that hangs. A broker's report makes the active controller probe the suspect, and
// it acts only if both find it silent, so no single node's view is enough. The state is in memory.

import type { BrokerHeartbeat, ConnectPeer, ControllerApi } from "@varve/api";
import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { ClusterError, InvariantError, type NodeId } from "@varve/model";
import { type Counter, PauseHistory, type Ports, SilenceDetector, type Timer, tickWhileAwake } from "@varve/runtime";
import { deposeSilentLeader } from "./decide/depose-silent-leader.ts";
import type { DecisionLoop } from "./decision-loop.ts";

/** A report lapses after this many silence timeouts, since its sender may hang too. */
const reportTimeouts = 2;

export interface SilentLeadersOptions {
  readonly nodeId: NodeId;
  /** Undefined on a single node. */
  readonly connect: ConnectPeer | undefined;
  /** `broker.silence.timeout.ms`. Reports are ignored if it is 0 or absent. */
  readonly silenceTimeoutMs?: number;
  readonly sessionTimeoutMs: number;
}

interface Report {
  readonly overdue: readonly NodeId[];
  readonly silent: readonly NodeId[];
  readonly expiresMs: number;
}

interface Suspect {
  readonly epoch: number;
  readonly detector: SilenceDetector;
  readonly closing: AbortController;
  /** When to look again for partitions that it leads, such as those of a new topic. */
  deposeAtMs: number;
}

export class SilentLeaders {
  readonly #loop: DecisionLoop;
  readonly #image: () => MetadataImage;
  readonly #ports: Pick<Ports, "clock" | "logger">;
  readonly #options: SilentLeadersOptions;
  readonly #timeoutMs: number;
  readonly #moves: Counter;
  /** Outlives the suspects, so that one false alarm protects every leader. */
  readonly #pauses: PauseHistory;
  /** The latest report of each broker that suspects another. */
  readonly #reports = new Map<NodeId, Report>();
  readonly #suspects = new Map<NodeId, Suspect>();
  /** Runs only while there are reports. */
  #ticking: Timer | undefined;

  /** @param image returns the committed image. */
  constructor(
    loop: DecisionLoop,
    image: () => MetadataImage,
    ports: Pick<Ports, "clock" | "logger" | "metrics">,
    options: SilentLeadersOptions,
  ) {
    this.#loop = loop;
    this.#image = image;
    this.#ports = ports;
    this.#options = options;
    this.#timeoutMs = options.connect === undefined ? 0 : (options.silenceTimeoutMs ?? 0);
    this.#pauses = new PauseHistory(ports.clock, this.#timeoutMs);
    this.#moves = ports.metrics.counter({
      name: "varve_controller_silent_leader_moves_total",
      help: "Leaderships taken from a silent broker ahead of its fencing.",
    });
  }

  /** Wraps the API to read the reports in accepted heartbeats. */
  observing<Api extends Pick<ControllerApi, "heartbeat">>(api: Api): Api {
    return {
      ...api,
      heartbeat: async (request: BrokerHeartbeat, signal: AbortSignal) => {
        const result = await api.heartbeat(request, signal);
        this.#onHeartbeat(request);
        return result;
      },
    };
  }

  #onHeartbeat({ brokerId, overdueBrokers = [], silentBrokers = [] }: BrokerHeartbeat): void {
    this.#suspects.get(brokerId)?.detector.heard();
    this.#reports.delete(brokerId);
    if (this.#timeoutMs === 0 || this.#loop.leader.kind !== "leader") return;
    const { brokers } = this.#image();
    const isOther = (id: NodeId) => id !== brokerId && id !== this.#options.nodeId && brokers.get(id) !== undefined;
    const [overdue, silent] = [overdueBrokers.filter(isOther), silentBrokers.filter(isOther)];
    if (overdue.length + silent.length === 0) return;
    const { clock } = this.#ports;
    this.#reports.set(brokerId, { overdue, silent, expiresMs: clock.monotonicMs() + reportTimeouts * this.#timeoutMs });
    if (this.#ticking !== undefined) return;
    this.#ticking = tickWhileAwake(clock, this.#timeoutMs, (awakeMs) => this.#tick(awakeMs));
    this.#tick(0);
  }

  /** Whether a broker has reported this one, and the controller's own probe is overdue too. */
  isOverdue(id: NodeId): boolean {
    return (this.#suspects.get(id)?.detector.state ?? "responsive") !== "responsive";
  }

  /** Call when this controller stops being active. */
  stop(): void {
    this.#ticking?.cancel();
    this.#ticking = undefined;
    this.#reports.clear();
    for (const id of this.#suspects.keys()) this.#forget(id);
  }

  #tick(awakeMs: number): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const { brokers } = this.#image();
    for (const [id, { expiresMs }] of this.#reports) if (expiresMs <= nowMs) this.#reports.delete(id);
    if (this.#reports.size === 0) return this.stop();
    const reported = new Set([...this.#reports.values()].flatMap(({ overdue, silent }) => [...overdue, ...silent]));
    for (const [id, { epoch }] of this.#suspects) {
      const broker = brokers.get(id);
      if (!reported.has(id) || broker?.epoch !== epoch || broker.isFenced) this.#forget(id);
    }
    for (const id of reported) {
      const broker = brokers.get(id);
      if (broker === undefined || broker.isFenced || broker.clusterAddress === "") continue;
      const suspect = this.#suspects.get(id) ?? this.#suspect(broker);
      suspect.detector.tick(awakeMs, "awaited");
      if (nowMs >= suspect.deposeAtMs && this.#isSilent(id)) void this.#depose(id, suspect);
    }
  }

  #suspect({ id, epoch, clusterAddress }: BrokerImage): Suspect {
    const connection = this.#options.connect!(clusterAddress, id);
    const closing = new AbortController();
    closing.signal.addEventListener("abort", () => void connection.close(), { once: true });
    const detector = new SilenceDetector({
      clock: this.#ports.clock,
      timeoutMs: this.#timeoutMs,
      timeoutMsMax: this.#options.sessionTimeoutMs,
      pauses: this.#pauses,
      probe: () => connection.node.describeNode(closing.signal),
    });
    const suspect = { epoch, detector, closing, deposeAtMs: 0 };
    this.#suspects.set(id, suspect);
    return suspect;
  }

  #forget(id: NodeId): void {
    this.#suspects.get(id)?.detector.close();
    this.#suspects.get(id)?.closing.abort(new ClusterError("NETWORK_EXCEPTION", `broker ${id} is no longer suspected`));
    this.#suspects.delete(id);
  }

  #isSilent(id: NodeId): boolean {
    return this.#suspects.get(id)?.detector.state === "silent" && this.#witnessesOf(id).length > 0;
  }

  /** This node's broker shares the controller's links, so it counts only if there is no third broker. */
  #witnessesOf(suspect: NodeId): readonly NodeId[] {
    const { nodeId } = this.#options;
    const others = [...this.#image().brokers.values()]
      .filter(({ id, isFenced }) => !isFenced && id !== suspect && id !== nodeId)
      .map(({ id }) => id);
    return (others.length > 0 ? others : [nodeId]).filter((id) => this.#reports.get(id)?.silent.includes(suspect));
  }

  async #depose(id: NodeId, suspect: Suspect): Promise<void> {
    const { clock, logger } = this.#ports;
    const reportedBy = this.#witnessesOf(id).join(",");
    suspect.deposeAtMs = Number.POSITIVE_INFINITY;
    try {
      const partitions = await this.#loop.submit((image) => {
        // The broker may have responded or registered again while this was queued.
        if (!this.#isSilent(id) || image.brokers.get(id)?.epoch !== suspect.epoch) return { records: [], response: 0 };
        const silent = [...this.#suspects.keys()].filter((other) => this.#isSilent(other));
        return deposeSilentLeader(image, id, silent);
      }, new AbortController().signal);
      this.#moves.add(partitions);
      if (partitions > 0) logger.warn("silent leader deposed", { broker: id, reportedBy, partitions });
    } catch (error) {
      // A later tick retries.
      if (error instanceof InvariantError) throw error;
    }
    suspect.deposeAtMs = clock.monotonicMs() + this.#timeoutMs;
  }
}
