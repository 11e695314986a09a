// Times the return of demoted brokers, and notices demotions that did not help. Every controller follows the
// demotions and readmissions, so that they still count after a failover.

import type { Suspect } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import type { Clock } from "@varve/runtime";

/**
 * How long a broker must stay healthy after its first demotion before it is readmitted. Each relapse doubles this
 * quiet period.
 */
export const quietMsMin = 10_000;
export const quietMsMax = 600_000;
/**
 * A broker that is demoted again within this time of its readmission has relapsed, and must stay healthy twice as
 * long before the next one.
 */
const relapseMs = 300_000;
/** A lack of CPU has moved with the leaderships if the next broker shows it within this time of a demotion. */
const movedWithinMs = 60_000;

export class QuietPeriods {
  readonly #clock: Clock;
  #brokers: MetadataImage["brokers"] | undefined;
  /** Since when each demoted broker has been healthy. */
  readonly #healthySinceMs = new Map<NodeId, number>();
  /** The last readmission of each broker's current registration. */
  readonly #readmissions = new Map<NodeId, { readonly atMs: number; readonly quietMs: number }>();
  /** The last demotion for a lack of CPU. */
  #starved: { readonly id: NodeId; readonly atMs: number } | undefined;
  #followsLeadersUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes the brokers' readmissions. Call with each committed image. */
  follow({ brokers }: MetadataImage): void {
    for (const change of brokers.changesSince(this.#brokers ?? brokers)) {
      if (brokers.get(change.key)?.demotion === undefined) this.#healthySinceMs.delete(change.key);
      if (change.kind === "changed" && !change.before.demotion && change.after.demotion?.cause === "cpu")
        this.#starved = { id: change.key, atMs: this.#clock.monotonicMs() };
      if (change.kind !== "changed" || change.before.epoch !== change.after.epoch)
        this.#readmissions.delete(change.key);
      else if (change.before.demotion !== undefined && change.after.demotion === undefined)
        this.#readmissions.set(change.key, {
          atMs: this.#clock.monotonicMs(),
          quietMs: change.before.demotion.quietMs,
        });
    }
    this.#brokers = brokers;
  }

  /**
   * Whether the lack of CPU follows the leaderships: a demotion has cured one broker, and starved another. That holds
   * until no broker has been starved for `relapseMs`. All replicas write the same data, so a slow disk does not move.
   */
  followsLeaders(suspects: readonly Suspect[]): boolean {
    const nowMs = this.#clock.monotonicMs();
    const starved = suspects.filter(({ cause }) => cause === "cpu");
    const last = this.#starved;
    const hasMoved =
      last !== undefined &&
      nowMs - last.atMs < movedWithinMs &&
      starved.some(({ obstacle }) => obstacle === undefined) &&
      starved.every(({ brokerId, obstacle }) => obstacle || nodeOfBroker(brokerId) !== nodeOfBroker(last.id));
    if (hasMoved || (starved.length > 0 && nowMs < this.#followsLeadersUntilMs))
      this.#followsLeadersUntilMs = nowMs + relapseMs;
    return nowMs < this.#followsLeadersUntilMs;
  }

  /** Notes whether a demoted broker is healthy, which starts or interrupts the wait for its readmission. */
  note(id: NodeId, isHealthy: boolean): void {
    if (!isHealthy) this.#healthySinceMs.delete(id);
    else if (!this.#healthySinceMs.has(id)) this.#healthySinceMs.set(id, this.#clock.monotonicMs());
  }

  /** How much longer a demoted broker must stay healthy to be readmitted; undefined while it is not healthy. */
  remainingMs(id: NodeId): number | undefined {
    const sinceMs = this.#healthySinceMs.get(id);
    const quietMs = this.#brokers?.get(id)?.demotion?.quietMs;
    if (sinceMs === undefined || quietMs === undefined) return undefined;
    return Math.max(0, Math.ceil(sinceMs + quietMs - this.#clock.monotonicMs()));
  }

  /** How long the broker would have to stay healthy to be readmitted after a new demotion. */
  nextQuietMs(id: NodeId): number {
    const last = this.#readmissions.get(id);
    if (last === undefined || this.#clock.monotonicMs() - last.atMs >= relapseMs) return quietMsMin;
    return Math.min(quietMsMax, Math.max(quietMsMin, 2 * last.quietMs));
  }

  /**
   * Restarts all waits for readmission. Call when this controller stops being active, and so stops seeing the
   * evidence.
   */
  interrupt(): void {
    this.#healthySinceMs.clear();
  }
}
