// Rebuilds a queue coordinator's state from its log, in two passes: first what queues need to run, then older results.

import { stepBudgetMs } from "@varve/runtime";
import { type CoordinatorLog, type CoordinatorPorts, ReplicatedState, replayLog } from "../../shard/index.ts";
import { deferOutcome, replayOutcome } from "../ledger/deferred-outcomes.ts";
import type { SpillPorts } from "../spill/spiller.ts";
import type { QueueRecord } from "./records.ts";
import { jobsOf, resultsOf, ShardSpiller } from "./shard-spiller.ts";
import { queueMachine, type ShardState } from "./state.ts";

/** The owners of the memory budget for which a coordinator holds state. */
export type QueueOwner = "queues" | "results";
export type ShardParts = Readonly<Record<QueueOwner, ShardSpiller>>;

export interface ShardLoadOptions extends CoordinatorPorts {
  /** Lets the coordinator move state to disk when memory is short. */
  readonly spill?: SpillPorts;
  /** Counts the state in the memory budget while it loads, until the returned function is called. */
  countLoad?(parts: ShardParts): () => void;
}

export interface LoadedShard {
  readonly replicated: ReplicatedState<ShardState, QueueRecord>;
  readonly parts: ShardParts;
}

/**
 * The first pass, which defers the older results and errors.
 * @throws {ClusterError} if the log cannot be read or decoded.
 */
export async function loadShard(log: CoordinatorLog, options: ShardLoadOptions): Promise<LoadedShard> {
  const translate = ({ slots }: ShardState, records: readonly QueueRecord[]) => slots.translate(records);
  const state = queueMachine.initial();
  const queues = new ShardSpiller(jobsOf(state), options.spill);
  const results = new ShardSpiller(resultsOf(state), options.spill);
  const parts = { queues, results };
  function replay(_: ShardState, record: QueueRecord): void {
    queueMachine.replay(state, record);
    queues.replayed();
    results.replayed();
  }
  const endCount = options.countLoad?.(parts);
  try {
    const machine = { ...queueMachine, initial: () => state, replay, translate, defers: deferOutcome };
    return { replicated: await ReplicatedState.load(options, log, machine), parts };
  } catch (error) {
    for (const { spiller } of Object.values(parts)) spiller?.close();
    throw error;
  } finally {
    endCount?.();
  }
}

/** The second pass, which loads what the first has deferred. It runs in short steps, since the shard serves meanwhile. */
export async function loadOutcomes(
  log: CoordinatorLog,
  ports: CoordinatorPorts,
  { replicated, parts }: LoadedShard,
): Promise<void> {
  await replayLog(ports, log, stepBudgetMs, (record) => {
    replicated.signal.throwIfAborted();
    if (replayOutcome(replicated.state, record)) parts.results.replayedInLoad();
  });
}
