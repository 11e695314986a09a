// Tracks broker sessions on the active controller, using heartbeats and liveness streams. The state
// is in memory and resets with each leadership. background-tasks.ts does the fencing.

import type { ConnectPeer } from "@varve/api";
import type { BrokerImage, MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { LivenessStream } from "./liveness-stream.ts";

const checksPerTimeout = 10;
/** A broker has missed a heartbeat once it has been silent for this fraction of the session timeout. */
const suspectFraction = 0.5;

export interface SessionOptions {
  /**
   * The id of this node. Its own broker shares the process, so the controller opens no stream to watch for that
   * broker's exit.
   */
  readonly nodeId: NodeId;
  /** Opens a connection to another node. Undefined on a single node. */
  readonly connect: ConnectPeer | undefined;
  readonly sessionTimeoutMs: number;
}

interface Session {
  broker: BrokerImage;
  /** When the broker's last heartbeat arrived, on the clock that skips this process's own stalls (`awakeNowMs`). */
  lastHeartbeatMs: number;
  /**
   * Whether this incarnation of the broker has been in contact since the controller last opened its stream that
   * watches for the broker's exit.
   */
  isConfirmed: boolean;
  /** Whether the broker has sent a heartbeat since this controller became active. */
  hasHeartbeat: boolean;
  /**
   * The idle stream whose end reveals the broker's exit. Undefined for the local broker, and for one without an
   * inter-node address.
   */
  readonly liveness: LivenessStream | undefined;
}

export class Sessions {
  private readonly clock: Clock;
  private readonly options: SessionOptions;
  private readonly onExpired: (broker: BrokerImage) => void;
  private readonly sessions = new Map<NodeId, Session>();
  private brokers: MetadataImage["brokers"] | undefined;
  /** The time of the last check of the sessions, on the clock that skips this process's own stalls (`awakeNowMs`). */
  private awakeMs = 0;
  /** The monotonic time of the last check of the sessions. */
  private lastCheckMs = 0;
  private timer: Timer | undefined;

  /**
   * Creates the tracker of broker sessions.
   * @param onExpired called on every check until the broker is fenced or recovers.
   */
  constructor(clock: Clock, options: SessionOptions, onExpired: (broker: BrokerImage) => void) {
    this.clock = clock;
    this.options = options;
    this.onExpired = onExpired;
  }

  /**
   * Starts tracking the brokers' sessions, and gives each a full session timeout. An idle stream to each broker
   * reveals an exit sooner.
   */
  start(brokers: MetadataImage["brokers"]): void {
    this.stop();
    this.brokers = brokers;
    this.lastCheckMs = this.clock.monotonicMs();
    for (const broker of brokers.values()) this.add(broker, false);
    this.scheduleCheck();
  }

  /** Syncs the sessions with the committed registrations. */
  follow(brokers: MetadataImage["brokers"]): void {
    if (this.brokers === undefined) return;
    for (const change of brokers.changesSince(this.brokers)) {
      const session = this.sessions.get(change.key);
      if (change.kind === "changed" && session?.broker.epoch === change.after.epoch) {
        session.broker = change.after;
        continue;
      }
      session?.liveness?.close();
      this.sessions.delete(change.key);
      if (change.kind !== "removed") this.add(change.after, true);
    }
    this.brokers = brokers;
  }

  stop(): void {
    this.timer?.cancel();
    for (const { liveness } of this.sessions.values()) liveness?.close();
    this.sessions.clear();
    this.brokers = undefined;
  }

  recordHeartbeat(brokerId: NodeId, brokerEpoch: number): void {
    const session = this.sessions.get(brokerId);
    if (session?.broker.epoch !== brokerEpoch) return;
    session.lastHeartbeatMs = this.awakeNowMs();
    session.hasHeartbeat = true;
    session.isConfirmed = session.liveness?.hasStream ?? true;
    session.liveness?.retry();
  }

  /** Why this broker should be fenced, as text for the log. Undefined if it should not, or has registered again. */
  expiryReason({ id, epoch }: BrokerImage): string | undefined {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch) return undefined;
    const { liveness, lastHeartbeatMs, isConfirmed } = session;
    if (liveness?.hasStopped === true) return "it has stopped";
    if (liveness?.isGone === true) return "its process has ended, or cannot be reached";
    const { sessionTimeoutMs, nodeId } = this.options;
    const isLocal = id === nodeId && isConfirmed;
    return isLocal || this.awakeNowMs() - lastHeartbeatMs < sessionTimeoutMs
      ? undefined
      : `it was silent for ${sessionTimeoutMs} ms`;
  }

  /** Whether the broker's process has ended, judging by the end of the controller's idle stream to it. */
  hasExited(brokerId: NodeId): boolean {
    const liveness = this.sessions.get(brokerId)?.liveness;
    return liveness !== undefined && (liveness.hasStopped || liveness.isGone);
  }

  /**
   * Whether the controller's idle stream to the broker, whose end reveals the broker's exit, is healthy. Also true
   * for a broker that needs no such stream.
   */
  isReachable(brokerId: NodeId): boolean {
    return this.sessions.get(brokerId)?.liveness?.isOpen ?? true;
  }

  /** Whether this registration is unfenced and its process is known to be running. */
  isAlive({ id, epoch }: BrokerImage): boolean {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch || session.broker.isFenced) return false;
    return session.isConfirmed && (session.liveness !== undefined || id === this.options.nodeId);
  }

  /** Whether the broker has missed a heartbeat, or the controller's idle stream to it has broken. */
  isSuspect({ id, epoch }: BrokerImage): boolean {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch) return false;
    const { liveness, lastHeartbeatMs } = session;
    return (
      liveness?.hasStream === false ||
      this.awakeNowMs() - lastHeartbeatMs >= suspectFraction * this.options.sessionTimeoutMs
    );
  }

  /**
   * Whether this controller may be the node that is cut off: most running brokers, and at least two, have missed a
   * heartbeat or lost their connection. False if only other brokers ever sent it heartbeats, since the previous
   * leader then probably missed the same ones.
   */
  get mayBeIsolated(): boolean {
    const up = [...this.sessions.values()].filter(
      ({ broker, liveness }) => !broker.isFenced && liveness?.hasStopped !== true,
    );
    const suspects = up.filter(({ broker }) => this.isSuspect(broker));
    if (suspects.length < 2 || 2 * suspects.length <= up.length) return false;
    return suspects.some(({ hasHeartbeat }) => hasHeartbeat) || !up.some(({ hasHeartbeat }) => hasHeartbeat);
  }

  private add(broker: BrokerImage, isConfirmed: boolean): void {
    const { connect, nodeId } = this.options;
    const isWatched = connect !== undefined && broker.id !== nodeId && broker.clusterAddress !== "";
    const session: Session = {
      broker,
      lastHeartbeatMs: this.awakeNowMs(),
      isConfirmed,
      hasHeartbeat: false,
      liveness: isWatched
        ? new LivenessStream(this.clock, connect, broker, () => {
            // A reconnect may reach a different process.
            session.isConfirmed = false;
            this.check(session.broker);
          })
        : undefined,
    };
    this.sessions.set(broker.id, session);
  }

  /**
   * A clock that skips this process's own stalls, so that they do not expire sessions. It advances
   * by at most two intervals between checks.
   */
  private awakeNowMs(): number {
    const sinceMs = this.clock.monotonicMs() - this.lastCheckMs;
    return this.awakeMs + Math.min(sinceMs, (2 * this.options.sessionTimeoutMs) / checksPerTimeout);
  }

  private scheduleCheck(): void {
    this.timer = this.clock.setTimer(this.options.sessionTimeoutMs / checksPerTimeout, () => {
      this.checkAll();
      this.scheduleCheck();
    });
  }

  private checkAll(): void {
    this.awakeMs = this.awakeNowMs();
    this.lastCheckMs = this.clock.monotonicMs();
    for (const { broker } of this.sessions.values()) this.check(broker);
  }

  private check(broker: BrokerImage): void {
    if (!broker.isFenced && this.expiryReason(broker) !== undefined) this.onExpired(broker);
  }
}
