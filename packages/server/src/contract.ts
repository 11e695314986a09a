// What the host of a server passes to `startServer`, and what it gets back.

import type { BrokerOptions } from "@varve/broker";
import type { LogStoreOptions } from "@varve/log";
import type { ServerConfig } from "@varve/model";
import type { ExitReason } from "./exit-codes.ts";
import type { ServeGateway } from "./gateways.ts";
import type { NodeStatus } from "./lifecycle/node-status.ts";
import type { ProbeHooks } from "./probes.ts";
import type { ProtocolAddresses } from "./protocol-listeners.ts";
import type { ServerView } from "./server-view.ts";
import type { Siblings } from "./siblings.ts";

export interface ServerHooks extends ProbeHooks {
  /** Called on a fatal error. It must end the process at once, without a shutdown or any further response. */
  readonly fatal: (reason: ExitReason, error: Error) => void;
  /** Serves the HTTP API on `gateway.listener`; omit it to ignore that setting. */
  readonly serveGateway?: ServeGateway;
  /** The release that the node reports. */
  readonly version?: string | undefined;
  /** Changes the minimum level of log lines. */
  readonly setLogLevel?: (level: ServerConfig["log.level"]) => void;
  /** Returns the duration of the longest recent stall of the event loop. */
  readonly loopDelayMs?: () => number;
  readonly processUsage?: BrokerOptions["processUsage"];
  readonly memoryCapacity?: BrokerOptions["memoryCapacity"];
  readonly heapGauge?: BrokerOptions["heapGauge"];
  /** Overrides the journal's size thresholds, so that the simulator reaches its bulk paths with small batches. */
  readonly journalTuning?: LogStoreOptions["tuning"];
  /**
   * Lowers the limit on log files open for writing, so that the simulator reaches the code for many logs with a
   * few.
   */
  readonly writeFilesMax?: number | undefined;
  /** Whether to follow every jump of the wall clock unchecked, for a test cluster that skips time. */
  readonly trustsClock?: boolean;
  readonly siblings?: Siblings | undefined;
}

export interface RunningServer {
  readonly clusterId: string;
  /** The address of the first gRPC listener in `addresses`. Empty on a controller-only node. */
  readonly address: string;
  readonly addresses: readonly string[];
  /** The bound Kafka listeners. */
  readonly kafkaAddresses: readonly string[];
  readonly httpAddress: string | undefined;
  /** The bound address of the HTTP API (`gateway.listener`). */
  readonly gatewayAddress: string | undefined;
  /** The bound listeners of the enabled protocol gateways. */
  readonly protocolAddresses: ProtocolAddresses;
  /** Whether the previous run shut down cleanly. */
  readonly startedClean: boolean;
  readonly partitionCount: number;
  /** Read-only access to the node's state. */
  readonly view: ServerView;
  /** The checks behind `/readyz` and `/stopz`, also without an HTTP listener. */
  readonly probes: Pick<NodeStatus, "readiness" | "stopChecks">;
  /**
   * Shuts the node down. Within `shutdown.grace.ms`, it waits until the node is safe to stop, hands over
   * leaderships and finishes requests. Then it syncs and closes.
   */
  stop(): Promise<void>;
}
