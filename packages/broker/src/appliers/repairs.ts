// Asks the controller for permission to recreate corrupt logs, retrying until another replica has
// all committed records. While a request is pending the replica does not follow in later leader
// epochs, so that no leader counts on records about to be discarded.

import type { DamagedReplica, Outcome } from "@varve/api";
import type { LogStore } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { failureOf, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import { type Clock, type Logger, sleep } from "@varve/runtime";

/** Bounds of the exponential backoff between requests. */
export const repairPauseMsMin = 1_000;
export const repairPauseMsMax = 60_000;
/** Replicas per request. */
export const damagedReplicasMax = 1_000;

export interface RepairsParts {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: Pick<LogStore, "isDamaged" | "onDamaged">;
  /** The controller call, bound to this broker. */
  readonly reportDamage: (
    replicas: readonly DamagedReplica[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<{ readonly leaderEpoch: number }>[]>;
  /** Looks up a partition in the latest image. */
  readonly stateOf: (id: PartitionId) => PartitionImage | undefined;
  /** Called when the result of `actionFor` may have changed. */
  readonly changed: (id: PartitionId) => void;
  /** Aborts when the broker closes. */
  readonly life: AbortSignal;
}

type Damage =
  | { readonly kind: "found" }
  /** A request naming this leader epoch is in flight. */
  | { readonly kind: "requested"; readonly leaderEpoch: number }
  /** The log may be recreated once this leader epoch is applied. */
  | { readonly kind: "approved"; readonly leaderEpoch: number };

const found: Damage = { kind: "found" };

export class Repairs {
  readonly #parts: RepairsParts;
  /** By partition key. */
  readonly #damaged = new Map<string, { readonly id: PartitionId; damage: Damage }>();
  #isAsking = false;

  constructor(parts: RepairsParts) {
    this.#parts = parts;
  }

  /** Corrupt logs not yet recreated. */
  get count(): number {
    return this.#damaged.size;
  }

  /** Starts repairing logs that are corrupt now or become so. */
  start(): void {
    this.#parts.logs.onDamaged((id) => {
      const key = partitionKey(id);
      if (this.#damaged.has(key)) return;
      this.#damaged.set(key, { id, damage: found });
      this.#askSoon();
    });
  }

  /** Decides what to do with a replica, given its current metadata. */
  judge(id: PartitionId, state: PartitionImage): "serve" | "suspend" | "recreate" {
    const entry = this.#damaged.get(partitionKey(id));
    if (entry === undefined || entry.damage.kind === "found") return "serve";
    const { kind, leaderEpoch } = entry.damage;
    const { nodeId } = this.#parts;
    if (kind === "requested") return state.leaderEpoch > leaderEpoch && state.leader !== nodeId ? "suspend" : "serve";
    if (state.leaderEpoch < leaderEpoch) return "serve";
    if (!state.inSyncReplicas.includes(nodeId) && !state.eligibleReplicas.includes(nodeId)) return "recreate";
    // An unclean election chose this replica meanwhile, so its log is the best one left.
    entry.damage = found;
    this.#askSoon();
    return "serve";
  }

  /** Call when the log is replaced or removed. */
  forget(id: PartitionId): void {
    this.#damaged.delete(partitionKey(id));
  }

  #askSoon(): void {
    if (!this.#isAsking) void this.#askAll();
  }

  async #askAll(): Promise<void> {
    const { clock, life } = this.#parts;
    this.#isAsking = true;
    for (let pauseMs = repairPauseMsMin; !life.aborted; pauseMs = Math.min(2 * pauseMs, repairPauseMsMax)) {
      const asked = this.#take();
      if (asked.length > 0) await this.#ask(asked);
      if (![...this.#damaged.values()].some(({ damage }) => damage === found)) break;
      await sleep(clock, pauseMs, life).catch(() => {});
    }
    this.#isAsking = false;
  }

  #take(): readonly DamagedReplica[] {
    const { logs, stateOf, nodeId } = this.#parts;
    const asked: DamagedReplica[] = [];
    for (const { id, damage } of this.#damaged.values()) {
      if (asked.length === damagedReplicasMax) break;
      if (damage !== found) continue;
      const state = stateOf(id);
      if (!logs.isDamaged(id)) this.forget(id);
      else if (state?.replicas.includes(nodeId) === true && state.replicas.length > 1) asked.push({ id, leaderEpoch: state.leaderEpoch });
    }
    return asked;
  }

  async #ask(asked: readonly DamagedReplica[]): Promise<void> {
    const { logger, life, reportDamage, changed } = this.#parts;
    for (const { id, leaderEpoch } of asked) this.#damaged.get(partitionKey(id))!.damage = { kind: "requested", leaderEpoch };
    let outcomes: readonly Outcome<{ readonly leaderEpoch: number }>[] = [];
    try {
      outcomes = await reportDamage(asked, life);
    } catch (error) {
      // If the request did take effect, the change arrives with the metadata and is harmless.
      const { code, message } = failureOf(error);
      if (!life.aborted) logger.info("the controller was not told of damaged logs; it is told again", { code, reason: message });
    }
    for (const [at, { id }] of asked.entries()) {
      const entry = this.#damaged.get(partitionKey(id));
      if (entry?.damage.kind !== "requested") continue;
      const outcome = outcomes[at];
      entry.damage = outcome?.kind === "ok" ? { kind: "approved", leaderEpoch: outcome.value.leaderEpoch } : found;
      changed(id);
    }
  }
}
