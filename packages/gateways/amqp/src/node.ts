// What the AMQP connections of one node share.

import type { FairPool, ProtocolContext } from "@varve/gateway";
import type { Exchanges } from "@varve/gateway-exchanges";

export interface AmqpNode {
  readonly context: ProtocolContext;
  readonly exchanges: Exchanges;
  /** The node's memory pool for incomplete messages, open transactions and waiting commands. */
  readonly bufferMemory: FairPool;
  /** The unfinished cleanup of closed connections. None of these promises rejects. */
  readonly closing: Set<Promise<void>>;
}
