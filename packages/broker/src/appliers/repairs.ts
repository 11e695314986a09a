// Asks the controller for permission to recreate corrupt logs, retrying until another replica has
// all committed records. While a request is pending the replica does not follow in later leader
// epochs, so that no leader counts on records about to be discarded.

import type { CorruptReplica, Outcome } from "@varve/api";
import type { LogStore } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { failureOf, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import { type Clock, type Logger, sleep } from "@varve/runtime";

/** Bounds of the exponential backoff between requests. */
export const repairBackoffMsMin = 1_000;
export const repairBackoffMsMax = 60_000;
/** Replicas per request. */
export const corruptReplicasMax = 1_000;

export interface RepairsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: Pick<LogStore, "isCorrupt" | "onCorruption">;
  /** The controller call, bound to this broker. */
  readonly reportDamage: (
    replicas: readonly CorruptReplica[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<{ readonly leaderEpoch: number }>[]>;
  /** Looks up a partition in the latest image. */
  readonly stateOf: (id: PartitionId) => PartitionImage | undefined;
  /** Called when the result of `actionFor` may have changed. */
  readonly changed: (id: PartitionId) => void;
  /** Aborts when the broker closes. */
  readonly closeSignal: AbortSignal;
}

type RepairState =
  | { readonly kind: "found" }
  /** A request naming this leader epoch is in flight. */
  | { readonly kind: "requested"; readonly leaderEpoch: number }
  /** The log may be recreated once this leader epoch is applied. */
  | { readonly kind: "approved"; readonly leaderEpoch: number };

const found: RepairState = { kind: "found" };

export class Repairs {
  readonly #options: RepairsOptions;
  /** By partition key. */
  readonly #corrupt = new Map<string, { readonly id: PartitionId; repair: RepairState }>();
  #isSending = false;

  constructor(options: RepairsOptions) {
    this.#options = options;
  }

  /** Corrupt logs not yet recreated. */
  get count(): number {
    return this.#corrupt.size;
  }

  /** Starts repairing logs that are corrupt now or become so. */
  start(): void {
    this.#options.logs.onCorruption((id) => {
      const key = partitionKey(id);
      if (this.#corrupt.has(key)) return;
      this.#corrupt.set(key, { id, repair: found });
      this.#startSending();
    });
  }

  /** Decides what to do with a replica, given its current metadata. */
  actionFor(id: PartitionId, state: PartitionImage): "serve" | "suspend" | "recreate" {
    const entry = this.#corrupt.get(partitionKey(id));
    if (entry === undefined || entry.repair.kind === "found") return "serve";
    const { kind, leaderEpoch } = entry.repair;
    const { nodeId } = this.#options;
    if (kind === "requested") return state.leaderEpoch > leaderEpoch && state.leader !== nodeId ? "suspend" : "serve";
    if (state.leaderEpoch < leaderEpoch) return "serve";
    if (!state.inSyncReplicas.includes(nodeId) && !state.eligibleReplicas.includes(nodeId)) return "recreate";
    // An unclean election chose this replica meanwhile, so its log is the best one left.
    entry.repair = found;
    this.#startSending();
    return "serve";
  }

  /** Call when the log is replaced or removed. */
  forget(id: PartitionId): void {
    this.#corrupt.delete(partitionKey(id));
  }

  #startSending(): void {
    if (!this.#isSending) void this.#sendLoop();
  }

  async #sendLoop(): Promise<void> {
    const { clock, closeSignal } = this.#options;
    this.#isSending = true;
    for (
      let backoffMs = repairBackoffMsMin;
      !closeSignal.aborted;
      backoffMs = Math.min(2 * backoffMs, repairBackoffMsMax)
    ) {
      const batch = this.#nextBatch();
      if (batch.length > 0) await this.#send(batch);
      if (![...this.#corrupt.values()].some(({ repair }) => repair === found)) break;
      await sleep(clock, backoffMs, closeSignal).catch(() => {});
    }
    this.#isSending = false;
  }

  #nextBatch(): readonly CorruptReplica[] {
    const { logs, stateOf, nodeId } = this.#options;
    const batch: CorruptReplica[] = [];
    for (const { id, repair } of this.#corrupt.values()) {
      if (batch.length === corruptReplicasMax) break;
      if (repair !== found) continue;
      const state = stateOf(id);
      if (!logs.isCorrupt(id)) this.forget(id);
      else if (state?.replicas.includes(nodeId) === true && state.replicas.length > 1)
        batch.push({ id, leaderEpoch: state.leaderEpoch });
    }
    return batch;
  }

  async #send(batch: readonly CorruptReplica[]): Promise<void> {
    const { logger, closeSignal, reportDamage, changed } = this.#options;
    for (const { id, leaderEpoch } of batch)
      this.#corrupt.get(partitionKey(id))!.repair = { kind: "requested", leaderEpoch };
    let outcomes: readonly Outcome<{ readonly leaderEpoch: number }>[] = [];
    try {
      outcomes = await reportDamage(batch, closeSignal);
    } catch (error) {
      // If the request did take effect, the change arrives with the metadata and is harmless.
      const { code, message } = failureOf(error);
      if (!closeSignal.aborted)
        logger.info("failed to report corrupt logs to the controller; retrying", { code, reason: message });
    }
    for (const [at, { id }] of batch.entries()) {
      const entry = this.#corrupt.get(partitionKey(id));
      if (entry?.repair.kind !== "requested") continue;
      const outcome = outcomes[at];
      entry.repair = outcome?.kind === "ok" ? { kind: "approved", leaderEpoch: outcome.value.leaderEpoch } : found;
      changed(id);
    }
  }
}
