// Tracks broker sessions on the active controller, using heartbeats and liveness streams. The state
// is in memory and resets with each leadership. background-tasks.ts does the fencing.

import type { ConnectPeer } from "@varve/api";
import type { BrokerImage, MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { Presence } from "./presence.ts";

const looksPerTimeout = 10;
/** Silence for this fraction of the session timeout means a missed heartbeat. */
const doubtShare = 0.5;

export interface SessionOptions {
  /** This node. Its broker shares the process, so it needs no liveness stream. */
  readonly nodeId: NodeId;
  /** Undefined on a single node. */
  readonly connect: ConnectPeer | undefined;
  readonly sessionTimeoutMs: number;
}

interface Session {
  broker: BrokerImage;
  /** On the `awakeNowMs` clock. */
  heardMs: number;
  /** This incarnation has been in contact since its liveness stream opened. */
  isConfirmed: boolean;
  /** Whether it has sent a heartbeat since this controller became active. */
  wasHeard: boolean;
  /** Undefined for the local broker, and for one without an inter-node address. */
  readonly presence: Presence | undefined;
}

export class Sessions {
  private readonly clock: Clock;
  private readonly options: SessionOptions;
  private readonly gone: (broker: BrokerImage) => void;
  private readonly sessions = new Map<NodeId, Session>();
  private brokers: MetadataImage["brokers"] | undefined;
  /** `awakeNowMs` at the last check. */
  private awakeMs = 0;
  /** Monotonic time of the last check. */
  private lookedMs = 0;
  private timer: Timer | undefined;

  /** @param onExpired called on every check until the broker is fenced or recovers. */
  constructor(clock: Clock, options: SessionOptions, gone: (broker: BrokerImage) => void) {
    this.clock = clock;
    this.options = options;
    this.gone = gone;
  }

  /** Gives every broker a full session timeout. Liveness streams detect exits sooner. */
  begin(brokers: MetadataImage["brokers"]): void {
    this.end();
    this.brokers = brokers;
    this.lookedMs = this.clock.monotonicMs();
    for (const broker of brokers.values()) this.add(broker, false);
    this.arm();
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
      session?.presence?.close();
      this.sessions.delete(change.key);
      if (change.kind !== "removed") this.add(change.after, true);
    }
    this.brokers = brokers;
  }

  end(): void {
    this.timer?.cancel();
    for (const { presence } of this.sessions.values()) presence?.close();
    this.sessions.clear();
    this.brokers = undefined;
  }

  heard(brokerId: NodeId, brokerEpoch: number): void {
    const session = this.sessions.get(brokerId);
    if (session?.broker.epoch !== brokerEpoch) return;
    session.heardMs = this.awakeNowMs();
    session.wasHeard = true;
    session.isConfirmed = session.presence?.hasStream ?? true;
    session.presence?.retry();
  }

  /** Why this registration should be fenced, for the log; undefined if it should not. */
  whyGone({ id, epoch }: BrokerImage): string | undefined {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch) return undefined;
    const { presence, heardMs, isConfirmed } = session;
    if (presence?.hasStopped === true) return "it has stopped";
    if (presence?.isGone === true) return "its process has ended, or cannot be reached";
    const { sessionTimeoutMs, nodeId } = this.options;
    const isHere = id === nodeId && isConfirmed;
    return isHere || this.awakeNowMs() - heardMs < sessionTimeoutMs ? undefined : `it was silent for ${sessionTimeoutMs} ms`;
  }

  /** Whether the broker's liveness stream is healthy, or it needs none. */
  isReachable(brokerId: NodeId): boolean {
    return this.sessions.get(brokerId)?.presence?.isOpen ?? true;
  }

  /** Whether this registration is unfenced and its process is known to be running. */
  isAlive({ id, epoch }: BrokerImage): boolean {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch || session.broker.isFenced) return false;
    return session.isConfirmed && (session.presence !== undefined || id === this.options.nodeId);
  }

  /** Whether the broker has missed a heartbeat or lost its liveness stream. */
  isInDoubt({ id, epoch }: BrokerImage): boolean {
    const session = this.sessions.get(id);
    if (session?.broker.epoch !== epoch) return false;
    const { presence, heardMs } = session;
    return presence?.hasStream === false || this.awakeNowMs() - heardMs >= doubtShare * this.options.sessionTimeoutMs;
  }

  /**
   * Whether this controller may be the partitioned node: most running brokers, and at least two,
   * are suspect. False if only non-suspects ever sent it heartbeats, since the previous leader then
   * probably missed the suspects too.
   */
  get isCutOff(): boolean {
    const up = [...this.sessions.values()].filter(({ broker, presence }) => !broker.isFenced && presence?.hasStopped !== true);
    const doubtful = up.filter(({ broker }) => this.isInDoubt(broker));
    if (doubtful.length < 2 || 2 * doubtful.length <= up.length) return false;
    return doubtful.some(({ wasHeard }) => wasHeard) || !up.some(({ wasHeard }) => wasHeard);
  }

  private add(broker: BrokerImage, isConfirmed: boolean): void {
    const { connect, nodeId } = this.options;
    const isWatched = connect !== undefined && broker.id !== nodeId && broker.clusterAddress !== "";
    const session: Session = {
      broker,
      heardMs: this.awakeNowMs(),
      isConfirmed,
      wasHeard: false,
      presence: isWatched
        ? new Presence(this.clock, connect, broker, () => {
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
    const sinceMs = this.clock.monotonicMs() - this.lookedMs;
    return this.awakeMs + Math.min(sinceMs, (2 * this.options.sessionTimeoutMs) / looksPerTimeout);
  }

  private arm(): void {
    this.timer = this.clock.setTimer(this.options.sessionTimeoutMs / looksPerTimeout, () => {
      this.look();
      this.arm();
    });
  }

  private look(): void {
    this.awakeMs = this.awakeNowMs();
    this.lookedMs = this.clock.monotonicMs();
    for (const { broker } of this.sessions.values()) this.check(broker);
  }

  private check(broker: BrokerImage): void {
    if (!broker.isFenced && this.whyGone(broker) !== undefined) this.gone(broker);
  }
}
