// What the parts of one client share: the outside world, the brokers, what is known of topics.

import type { Ports } from "@varve/runtime";
import type { Brokers } from "./brokers.ts";
import type { CoordinatorCalls } from "./coordinator-calls.ts";
import type { MetadataCache } from "./metadata-cache.ts";
import type { UnknownOptions } from "./unknown-options.ts";

/** The outside world of a client. Nothing of Node is loaded when it is given. */
export type ClientPorts = Pick<Ports, "clock" | "entropy" | "network" | "compression">;

export interface ClientContext {
  readonly ports: ClientPorts;
  readonly brokers: Brokers;
  readonly coordinators: CoordinatorCalls;
  readonly metadata: MetadataCache;
  readonly unknownOptions: UnknownOptions;
  readonly requestTimeoutMs: number;
  readonly unknownTopicMs: number;
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
}
