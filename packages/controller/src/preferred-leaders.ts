// Returns leadership to the preferred replicas, on the active controller. It follows metadata
// changes rather than scanning, so a balanced cluster costs no work and no timer.

import {
  type BrokerImage,
  type Change,
  deltaBetween,
  effectiveSetting,
  emptyImage,
  type MetadataImage,
  type PartitionImage,
} from "@varve/metadata";
import { addCount, InvariantError, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { electLeaders } from "./decide/elect-leaders.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import { balancedLeadersMax } from "./limits.ts";

/**
 * The shortest time for which a preferred replica must have been able to lead before it gets the leadership back.
 * It triples each time that its broker loses a leadership again soon after getting it back.
 */
export const holdMsMin = 3_000;
/**
 * The shortest wait before a broker gets leaderships back after an operator has drained it. A script that ends a
 * drain may run its own election next, which fails if it is not needed.
 */
export const drainHoldMsMin = 10_000;
/**
 * The longest wait before a preferred replica gets the leadership. It also applies after a reassignment has
 * changed the preferred replica. Source: Kafka's leader.imbalance.check.interval.seconds.
 */
export const holdMsMax = 300_000;
/**
 * A broker that loses a leadership within this time of getting some back has relapsed, and waits three times as
 * long for the next ones.
 */
const relapseMs = 300_000;
/** The pause between batches of preferred leader elections, so that brokers apply one before the next arrives. */
const batchIntervalMs = 250;

export interface PreferredLeadersOptions {
  readonly loop: Pick<DecisionLoop, "submit">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** This node's `auto.leader.rebalance.enable`. A cluster-wide value overrides it. */
  readonly isEnabled: boolean;
  /** Whether the broker is in contact with this controller. */
  readonly isResponsive: (broker: BrokerImage) => boolean;
}

interface Displaced {
  readonly id: PartitionId;
  readonly dueMs: number;
  /**
   * Whether the partition awaits its preferred leader because a reassignment changed that replica, not because it
   * failed.
   */
  readonly isReassigned: boolean;
}

interface PreferredBroker {
  /** Partitions that prefer this broker and have it in the ISR, but another leader. By partition key. */
  readonly displaced: Map<string, Displaced>;
  /**
   * The time until which the broker gets no leaderships back, counted from when it was last unfenced, undrained or
   * restarted.
   */
  heldUntilMs: number;
  /** When the broker last got leaderships back; undefined once it has lost one since. */
  restoredMs: number | undefined;
  relapses: number;
}

/** Returns leadership to the preferred replicas. An instance lasts for one term of the active controller. */
export class PreferredLeaders {
  readonly #options: PreferredLeadersOptions;
  readonly #lifetime = new AbortController();
  readonly #brokers = new Map<NodeId, PreferredBroker>();
  /** For each broker, the number of ISRs that it has yet to rejoin. */
  readonly #behind = new Map<NodeId, number>();
  #image: MetadataImage = emptyImage;
  /** The timer for the next batch of elections. It stays set until that batch has been decided. */
  #timer: Timer | undefined;

  constructor(options: PreferredLeadersOptions) {
    this.#options = options;
  }

  /** Notes the partitions that are not led by their preferred replica. Call with each committed image. */
  follow(image: MetadataImage): void {
    const { brokers, topicsRemoved, topicsAdded, topicsChanged } = deltaBetween(this.#image, image);
    this.#image = image;
    for (const change of brokers) this.#brokerChanged(change);
    for (const { topicId, partitions } of topicsRemoved)
      for (const [partition, before] of partitions) this.#partitionChanged({ topicId, partition }, before, undefined);
    for (const { topicId, partitions } of topicsAdded) {
      for (const [partition, after] of partitions)
        if (isDisplaced(after)) this.#partitionChanged({ topicId, partition }, undefined, after);
        else this.#countBehind(after, 1);
    }
    for (const { after, partitions } of topicsChanged) {
      for (const change of partitions) {
        const id = { topicId: after.topicId, partition: change.key };
        this.#partitionChanged(
          id,
          change.kind === "added" ? undefined : change.before,
          after.partitions.get(change.key),
        );
      }
    }
    this.#schedule();
  }

  /**
   * Runs one batch of preferred leader elections at the end of a balance or decommission. It ignores
   * `auto.leader.rebalance.enable` and the waiting time after a reassignment, but respects the other waiting
   * times, such as that after a restart.
   * @returns how many partitions in `scope` still await their preferred leader.
   */
  async electForPlan(scope: "all" | "reassigned"): Promise<number> {
    const isInScope = ({ isReassigned }: Displaced) => isReassigned || scope === "all";
    const isDue = (one: Displaced, nowMs: number) => isInScope(one) && (one.isReassigned || nowMs >= one.dueMs);
    await this.#elect(this.#nextBatch(isDue));
    return this.#owed().reduce((sum, [, { displaced }]) => sum + [...displaced.values()].filter(isInScope).length, 0);
  }

  close(): void {
    this.#lifetime.abort();
    this.#timer?.cancel();
  }

  #brokerChanged(change: Change<NodeId, BrokerImage>): void {
    if (change.kind === "removed") return void this.#brokers.delete(change.key);
    const broker = this.#broker(change.key);
    const wasDraining = change.kind === "changed" && change.before.isDraining;
    const hasRestarted = change.kind === "changed" && change.before.epoch !== change.after.epoch;
    // A controlled shutdown is no relapse, and a demoted broker has served its quiet period instead.
    const isReadmitted = change.kind === "changed" && change.before.demotion !== undefined && !hasRestarted;
    if ((wasDraining && hasRestarted) || isReadmitted) broker.relapses = 0;
    const holdMs = Math.max(holdMsOf(broker), wasDraining && !hasRestarted ? drainHoldMsMin : 0);
    broker.heldUntilMs = this.#options.clock.monotonicMs() + holdMs;
  }

  #partitionChanged(id: PartitionId, before: PartitionImage | undefined, after: PartitionImage | undefined): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#countBehind(before, -1);
    this.#countBehind(after, 1);
    const [was, is] = [before?.replicas[0], after?.replicas[0]];
    if (is !== undefined && is === was && before?.leader === is && after?.leader !== is) this.#noteLoss(is, nowMs);
    const displaced = before !== undefined && isDisplaced(before) ? this.#brokers.get(was!)?.displaced : undefined;
    const staysDisplaced = after !== undefined && isDisplaced(after);
    if (displaced !== undefined && staysDisplaced && is === was) return;
    displaced?.delete(partitionKey(id));
    if (!staysDisplaced) return;
    const broker = this.#broker(is!);
    // After a reassignment, the operator chooses the moment by running an election.
    const isReassigned = was !== undefined && was !== is;
    const holdMs = isReassigned ? holdMsMax : holdMsOf(broker);
    broker.displaced.set(partitionKey(id), { id, dueMs: nowMs + holdMs, isReassigned });
  }

  /**
   * Adds `step` to the count of each replica that is outside the partition's ISR. Skips partitions without a
   * leader to copy from, and replicas that a move is adding.
   */
  #countBehind(state: PartitionImage | undefined, step: 1 | -1): void {
    if (state?.leader === undefined || state.inSyncReplicas.length === state.replicas.length) return;
    for (const node of state.replicas) {
      if (state.inSyncReplicas.includes(node) || state.addingReplicas?.includes(node)) continue;
      addCount(this.#behind, node, step);
    }
  }

  #noteLoss(nodeId: NodeId, nowMs: number): void {
    const broker = this.#broker(nodeId);
    if (broker.restoredMs === undefined) return;
    broker.relapses = nowMs - broker.restoredMs < relapseMs ? broker.relapses + 1 : 0;
    broker.restoredMs = undefined;
  }

  #broker(nodeId: NodeId): PreferredBroker {
    const known = this.#brokers.get(nodeId);
    if (known !== undefined) return known;
    const broker: PreferredBroker = { displaced: new Map(), heldUntilMs: 0, restoredMs: undefined, relapses: 0 };
    this.#brokers.set(nodeId, broker);
    return broker;
  }

  /**
   * The brokers that are the preferred replica of partitions which others lead, and that may lead now. A drained
   * or demoted one waits for a metadata change.
   */
  #owed(): readonly (readonly [BrokerImage, PreferredBroker])[] {
    const owed: [BrokerImage, PreferredBroker][] = [];
    for (const [nodeId, broker] of this.#brokers) {
      const registered = broker.displaced.size === 0 ? undefined : this.#image.brokers.get(nodeId);
      if (registered?.isDraining === false && !registered.demotion) owed.push([registered, broker]);
    }
    return owed;
  }

  get #isEnabled(): boolean {
    const key = "auto.leader.rebalance.enable";
    return effectiveSetting(this.#image, { [key]: this.#options.isEnabled }, key);
  }

  #schedule(): void {
    if (this.#timer !== undefined || this.#lifetime.signal.aborted) return;
    if (!this.#isEnabled || this.#owed().length === 0) return;
    this.#timer = this.#options.clock.setTimer(batchIntervalMs, () => void this.#runBatch());
  }

  async #runBatch(): Promise<void> {
    if (this.#isEnabled) await this.#elect(this.#nextBatch(({ dueMs }, nowMs) => nowMs >= dueMs));
    this.#timer = undefined;
    this.#schedule();
  }

  #nextBatch(isDue: (displaced: Displaced, nowMs: number) => boolean): readonly PartitionId[] {
    const { clock, isResponsive } = this.#options;
    const nowMs = clock.monotonicMs();
    const batch: PartitionId[] = [];
    for (const [registered, { displaced, heldUntilMs }] of this.#owed()) {
      if (nowMs < heldUntilMs || !isResponsive(registered)) continue;
      // A catch-up fills the broker's link and disk. The wait is bounded, since it may never end.
      const catchUpMs = this.#behind.has(registered.id) ? holdMsMax : 0;
      for (const one of displaced.values()) {
        if (batch.length === balancedLeadersMax) return batch;
        if (isDue(one, nowMs - catchUpMs)) batch.push(one.id);
      }
    }
    return batch;
  }

  async #elect(batch: readonly PartitionId[]): Promise<void> {
    if (batch.length === 0) return;
    const { loop, clock, logger } = this.#options;
    try {
      const outcomes = await loop.submit((image) => electLeaders(image, batch, "preferred"), this.#lifetime.signal);
      const leaders = outcomes.flatMap((outcome) => (outcome.kind === "ok" ? outcome.value.leader : []));
      for (const leader of leaders) this.#broker(leader).restoredMs = clock.monotonicMs();
      if (leaders.length > 0) logger.info("preferred leaders elected", { partitions: leaders.length });
    } catch (error) {
      // The next batch retries.
      if (error instanceof InvariantError) throw error;
    }
  }
}

function isDisplaced({ replicas, inSyncReplicas, leader }: PartitionImage): boolean {
  return leader !== replicas[0] && inSyncReplicas.includes(replicas[0]!);
}

function holdMsOf({ relapses }: PreferredBroker): number {
  return Math.min(holdMsMax, holdMsMin * 3 ** relapses);
}
