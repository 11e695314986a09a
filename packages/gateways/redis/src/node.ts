// What the Redis connections of one node share.

import { FairPool, type Gateway, type ProtocolContext, StartingSubscriptions } from "@varve/gateway";
import { protocols } from "@varve/model";
import { SubscriberCounts } from "./counts.ts";
import { nodeTransactionBytesMax } from "./limits.ts";

export class RedisNode {
  readonly gateway: Gateway;
  readonly counts: SubscriberCounts;
  readonly starting: StartingSubscriptions;
  readonly version: string;
  /** The monotonic time at which the Redis gateway started. */
  readonly startedMs: number;
  connectionCount = 0;
  readonly transactionMemory: FairPool;

  constructor({ gateway, version }: ProtocolContext) {
    this.gateway = gateway;
    this.counts = new SubscriberCounts(gateway);
    this.starting = new StartingSubscriptions(gateway.ports.clock, protocols.redis.separator);
    this.transactionMemory = new FairPool("bytes for transactions", gateway.memory.allowance(nodeTransactionBytesMax));
    this.version = version;
    this.startedMs = gateway.ports.clock.monotonicMs();
  }
}
