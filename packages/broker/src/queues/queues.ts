// A broker's part in queues.

import type { BrokerQueueApi, QueuePeerApi } from "@varve/api";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";

export interface Queues {
  readonly api: BrokerQueueApi;
  readonly peerApi: QueuePeerApi;
  start(metadata: AppliedMetadata): void;
  close(): void;
}

export function createQueues(_context: BrokerContext, _logger: Logger, _metrics: Metrics): Queues {
  return { api: {} as never, peerApi: {} as never, start() {}, close() {} };
}
