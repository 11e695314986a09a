// Background tasks of the active controller: fencing dead brokers and preferred leader election.
// Both go through the decision loop.

import type { BrokerImage, MetadataImage } from "@varve/metadata";
import { type Demotion, InvariantError, type NodeId } from "@varve/model";
import type { Clock, Logger } from "@varve/runtime";
import { fenceBroker } from "./decide/fence-broker.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import type { NodeJudge } from "./degraded/node-judge.ts";
import { PreferredLeaders } from "./preferred-leaders.ts";
import { type SessionOptions, Sessions } from "./sessions.ts";

/**
 * The least time between two attempts to resign by a controller that seems cut off from the brokers. In between,
 * it fences those brokers as usual.
 */
const resignIntervalMs = 300_000;

export interface BackgroundOptions extends SessionOptions {
  /** Whether leadership returns to preferred replicas automatically (`auto.leader.rebalance.enable`). Default: true. */
  readonly autoLeaderRebalance?: boolean;
  readonly judge: Pick<NodeJudge, "isOverdue" | "demotionOnExpiry" | "noteDemoted">;
}

export class BackgroundTasks {
  readonly sessions: Sessions;
  /** The task that returns leadership to preferred replicas. Undefined unless this controller is active. */
  preferredLeaders: PreferredLeaders | undefined;
  private readonly loop: DecisionLoop;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly resign: () => Promise<void>;
  /** The latest attempt to transfer leadership. */
  private resigning: Promise<void> | undefined;
  private nextResignMs = 0;
  /** Brokers with a fencing decision in flight. */
  private readonly fencing = new Set<NodeId>();
  private readonly autoLeaderRebalance: boolean;
  private readonly judge: BackgroundOptions["judge"];
  /** Aborted when this controller stops being active. */
  private leadership = new AbortController();

  /**
   * Creates the active controller's background tasks, broker fencing and preferred leader election, which stay
   * idle until `start`.
   * @param resign attempts a leadership transfer, and resolves whether or not it succeeds.
   */
  constructor(
    loop: DecisionLoop,
    clock: Clock,
    logger: Logger,
    options: BackgroundOptions,
    resign: () => Promise<void>,
  ) {
    this.loop = loop;
    this.clock = clock;
    this.logger = logger;
    this.resign = resign;
    this.autoLeaderRebalance = options.autoLeaderRebalance ?? true;
    this.judge = options.judge;
    this.sessions = new Sessions(clock, options, (broker) => void this.fence(broker));
  }

  /**
   * Starts tracking broker sessions and preferred leaders. Call on becoming the active controller.
   * @param image includes all earlier commits.
   */
  start(image: MetadataImage): void {
    this.stop();
    this.leadership = new AbortController();
    this.sessions.start(image.brokers);
    const { loop, clock, logger, sessions, autoLeaderRebalance: isEnabled } = this;
    const isResponsive = (broker: BrokerImage) =>
      sessions.isAlive(broker) && !sessions.isSuspect(broker) && !this.judge.isOverdue(broker.id);
    this.preferredLeaders = new PreferredLeaders({ loop, clock, logger, isEnabled, isResponsive });
    this.preferredLeaders.follow(image);
  }

  /** Updates the background tasks from the metadata. Call with each committed image. */
  follow(image: MetadataImage): void {
    this.sessions.follow(image.brokers);
    this.preferredLeaders?.follow(image);
  }

  stop(): void {
    this.leadership.abort();
    this.preferredLeaders?.close();
    this.preferredLeaders = undefined;
    this.sessions.stop();
  }

  private async fence(broker: BrokerImage): Promise<void> {
    const { id, epoch } = broker;
    const { signal } = this.leadership;
    if (this.fencing.has(id)) return;
    this.fencing.add(id);
    try {
      // An isolated controller would keep healthy brokers fenced, so try to resign first.
      if (this.sessions.mayBeIsolated) await this.tryResign();
      let reason: string | undefined;
      let demotion: Demotion | undefined;
      const partitions = await this.loop.submit((image) => {
        // A heartbeat may have arrived while this was queued.
        reason = this.sessions.expiryReason(broker);
        if (reason === undefined) return { records: [], response: undefined };
        demotion = this.sessions.hasExited(id) ? undefined : this.judge.demotionOnExpiry(image, id);
        return fenceBroker(image, id, epoch, demotion);
      }, signal);
      if (partitions === undefined) return;
      this.logger.warn("broker fenced", { broker: id, reason, partitions });
      if (demotion !== undefined) this.judge.noteDemoted(id, demotion);
    } catch (error) {
      // The next session check retries.
      if (error instanceof InvariantError) throw error;
    } finally {
      this.fencing.delete(id);
    }
  }

  private async tryResign(): Promise<void> {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.nextResignMs) {
      this.nextResignMs = nowMs + resignIntervalMs;
      this.logger.warn("most brokers are unreachable; trying to transfer leadership to another controller");
      this.resigning = this.resign();
    }
    await this.resigning;
  }
}
