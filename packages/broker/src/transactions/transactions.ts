// A broker's part in transactions.

import type { BrokerTransactionApi, TransactionPeerApi } from "@varve/api";
import type { ListenerId } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";

export interface Transactions {
  api(listener: ListenerId): BrokerTransactionApi;
  readonly peerApi: TransactionPeerApi;
  start(metadata: AppliedMetadata): void;
  close(): void;
}

export function createTransactions(_context: BrokerContext, _groups: GroupCoordinator, _logger: Logger, _metrics: Metrics): Transactions {
  return { api: () => ({}) as never, peerApi: {} as never, start() {}, close() {} };
}
