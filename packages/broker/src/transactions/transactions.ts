// Wires a broker's parts in transactions together: it coordinates some, and leads partitions that
// others write to.

import type { BrokerTransactionApi, TransactionPeerApi } from "@varve/api";
import { ClusterError, failureOf, type ListenerId } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { runBackstop } from "./backstop.ts";
import { CommitHolds } from "./commit-holds.ts";
import { MarkerSender } from "./marker-sender.ts";
import { MarkerWriter, type OrphanListener } from "./marker-writer.ts";
import { transactionPeerApi } from "./peer-api.ts";
import { ProducerGuards } from "./producer-guards.ts";
import { transactionApi } from "./transaction-api.ts";
import { transactionCoordinator } from "./transaction-coordinator.ts";
import { TransactionPeers } from "./transaction-peers.ts";
import { WriteGate } from "./write-gate.ts";

export interface Transactions {
  api(listener: ListenerId): BrokerTransactionApi;
  readonly peerApi: TransactionPeerApi;
  readonly writeGate: WriteGate;
  readonly commitHolds: CommitHolds;
  start(metadata: AppliedMetadata): void;
  close(): void;
}

export function createTransactions(
  context: BrokerContext,
  groups: GroupCoordinator,
  logger: Logger,
  metrics: Metrics,
): Transactions {
  const lifetime = new AbortController();
  const orphans = metrics.counter({
    name: "varve_orphaned_transactions_total",
    help: "Transactions aborted in a partition because a marker or the coordinator's state was lost.",
  });
  const onOrphan: OrphanListener = (partition, producerId) => {
    orphans.add(1);
    logger.warn("aborted a transaction that no coordinator would end; it may have committed in other partitions", {
      partition,
      producerId,
    });
  };
  const guards = new ProducerGuards();
  const markers = new MarkerWriter(context, groups, guards, onOrphan);
  const peers: TransactionPeers = new TransactionPeers(context, () => peerApi, lifetime.signal);
  const coordinator = transactionCoordinator(
    context,
    new MarkerSender(context, peers),
    logger,
    metrics,
    lifetime.signal,
    () => commitHolds.pending,
  );
  const commitHolds: CommitHolds = new CommitHolds(context, coordinator);
  const peerApi = transactionPeerApi(context, coordinator, markers);
  return {
    api: (listener) => transactionApi({ context, coordinator, groups, peers }, listener),
    peerApi,
    writeGate: new WriteGate(guards, peers, markers),
    commitHolds,
    start(metadata) {
      coordinator.start(metadata);
      runBackstop({ context, groups, guards, markers, peers, onOrphan }, lifetime.signal).catch(failureOf);
    },
    close() {
      lifetime.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the broker is shutting down"));
      coordinator.close();
    },
  };
}
