// Calls between transaction coordinators, partition leaders and group coordinators.

import type { Outcome, TransactionPeerApi, TransactionStamp, VerifyRequest } from "@varve/api";
import { partitionForId } from "@varve/coordinators";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, type Failure, failureOf, type NodeId, transactionTopicName } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { callLeader } from "../coordinators/call-leader.ts";

/** How long a broker waits for another's response about a transaction. It exceeds every timeout on the other broker. */
export const peerCallMsMax = 4_000;

/**
 * The errors of a transaction's verification that a retry cannot change. Any other means that no coordinator has
 * decided.
 */
const verdicts: readonly Failure["code"][] = [
  "INVALID_PRODUCER_EPOCH",
  "INVALID_PRODUCER_ID_MAPPING",
  "INVALID_REQUEST",
  "INVALID_TXN_STATE",
  "POLICY_VIOLATION",
  "PRODUCER_FENCED",
];

export class TransactionPeers {
  readonly #context: BrokerContext;
  readonly #local: () => TransactionPeerApi;
  readonly #closeSignal: AbortSignal;

  constructor(context: BrokerContext, local: () => TransactionPeerApi, closeSignal: AbortSignal) {
    this.#context = context;
    this.#local = local;
    this.#closeSignal = closeSignal;
  }

  /** Calls a broker, in process if it is this one. A failed call fails each of its items. */
  async call<Item, Value>(
    nodeId: NodeId | undefined,
    items: readonly Item[],
    method: (
      api: TransactionPeerApi,
      items: readonly Item[],
      signal: AbortSignal,
    ) => Promise<readonly Outcome<Value>[]>,
  ): Promise<readonly Outcome<Value>[]> {
    const { peers } = this.#context;
    try {
      if (nodeId === undefined) throw new ClusterError("LEADER_NOT_AVAILABLE", "the partition has no leader");
      const api = nodeId === this.#context.nodeId ? this.#local() : peers.node(nodeId).transactions;
      const outcomes = await callLeader(this.#context, nodeId, peerCallMsMax, this.#closeSignal, (signal) =>
        method(api, items, signal),
      );
      if (outcomes.length === items.length) return outcomes;
      throw new ClusterError(
        "UNKNOWN_SERVER_ERROR",
        `broker ${nodeId} sent ${outcomes.length} outcomes for ${items.length} items`,
      );
    } catch (error) {
      const failure = failureOf(error);
      return items.map(() => ({ kind: "failed", failure }));
    }
  }

  /**
   * Asks the coordinator whether a transaction is open and includes the partition. Fails with the coordinator's
   * error, or else with COORDINATOR_NOT_AVAILABLE.
   */
  async verify(request: VerifyRequest): Promise<Outcome<TransactionStamp>> {
    const partitions = stateTopicOf(this.#context.metadata.image, transactionTopicName)?.partitions;
    const leader = partitions?.get(partitionForId(request.transactionalId, partitions.size))?.leader;
    const outcome = (
      await this.call(leader, [request], (api, items, signal) => api.verifyTransactions(items, signal))
    )[0]!;
    if (outcome.kind === "ok" || verdicts.includes(outcome.failure.code)) return outcome;
    const message = `the transaction coordinator did not verify the write: ${outcome.failure.message}`;
    return { kind: "failed", failure: { code: "COORDINATOR_NOT_AVAILABLE", message } };
  }
}
