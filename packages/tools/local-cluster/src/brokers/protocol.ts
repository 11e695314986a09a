// The calls between the supervisor of a node and its broker processes.

import type { NodeId, ServerConfig } from "@varve/model";
import type { ReadinessCheck, RunningServer } from "@varve/server";

/** A broker's first line of output, once it serves. */
export interface BrokerReport
  extends Pick<
    RunningServer,
    "addresses" | "kafkaAddresses" | "httpAddress" | "gatewayAddress" | "protocolAddresses" | "clusterId"
  > {
  readonly brokerId: NodeId;
}

export interface Assignment {
  readonly config: ServerConfig;
  readonly pretty: boolean;
  /** Without the surplus ones. */
  readonly brokerCount: number;
  /** The listeners that every broker binds. */
  readonly sharedAddresses: readonly string[];
  /** The brokers beyond the `brokers` setting, which run only to hand over their partitions. */
  readonly surplus: readonly NodeId[];
}

export interface ProbeResults {
  readonly liveness: true;
  readonly readiness: readonly ReadinessCheck[];
  readonly stop: readonly ReadinessCheck[];
  /** In the Prometheus text format. */
  readonly metrics: string;
}

export type Probe = keyof ProbeResults;

export type ProbeOutcome<Result> =
  | { readonly kind: "ok"; readonly result: Result }
  /** Its process runs, but has not responded in time. */
  | { readonly kind: "silent" }
  /** It is starting, or about to be restarted. */
  | { readonly kind: "absent" }
  /** It has no data yet, and the node serves without it. */
  | { readonly kind: "deferred" };

export type Survey<Result> = readonly (ProbeOutcome<Result> & { readonly brokerId: NodeId })[];

/** What a broker calls. */
export interface SupervisorCalls {
  join(): Promise<Assignment>;
  /** Probes the extra brokers. */
  survey<Name extends Probe>(probe: Name): Promise<Survey<ProbeResults[Name]>>;
  /** The cluster has reached the feature level that extra brokers need. */
  reportUpgraded(): Promise<void>;
  /** The caller has no replicas left, and the cluster has removed it. */
  reportRetired(): Promise<void>;
  /** As in `Siblings`. */
  whenGatewaysDrained(): Promise<void>;
  whenDependentsStopped(): Promise<void>;
}

/** What the supervisor calls. */
export interface BrokerCalls {
  /** @returns undefined until the broker has opened its probes. */
  probe<Name extends Probe>(probe: Name): Promise<ProbeResults[Name] | undefined>;
}
