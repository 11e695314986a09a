// State shared by the producers, consumers and admin client of one `Varve`.

import type { Ports } from "@varve/runtime";
import type { Brokers } from "./brokers.ts";
import type { CoordinatorCalls } from "./coordinator-calls.ts";
import type { MetadataCache } from "./metadata-cache.ts";
import type { UnknownOptions } from "./unknown-options.ts";

/** A client's I/O. If these are supplied, no Node module is loaded. */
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
