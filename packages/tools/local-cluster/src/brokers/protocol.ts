// The calls between the supervisor of a node and its broker processes.

import type { NodeId, ServerConfig } from "@varve/model";
import type { ReadinessCheck, RunningServer } from "@varve/server";

/** The id and addresses that a broker process prints as its first line of output, once it serves. */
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
  /** The number of brokers that the node is configured to run, without the surplus ones. */
  readonly brokerCount: number;
  /** The listener addresses that all of the node's brokers bind. */
  readonly sharedAddresses: readonly string[];
  /** The brokers beyond the `brokers` setting, which run only to hand over their partitions. */
  readonly surplus: readonly NodeId[];
}

export interface ProbeResults {
  readonly liveness: true;
  readonly readiness: readonly ReadinessCheck[];
  readonly stop: readonly ReadinessCheck[];
  /** The broker's metrics, in the Prometheus text format. */
  readonly metrics: string;
}

export type Probe = keyof ProbeResults;

export type ProbeOutcome<Result> =
  | { readonly kind: "ok"; readonly result: Result }
  /** The broker's process runs, but has not responded in time. */
  | { readonly kind: "silent" }
  /** The broker is starting, or about to be restarted. */
  | { readonly kind: "absent" }
  /** The broker has no data yet, so the node serves without waiting for it to start. */
  | { readonly kind: "deferred" };

export type Survey<Result> = readonly (ProbeOutcome<Result> & { readonly brokerId: NodeId })[];

/** The calls that a broker process makes to its node's supervisor. */
export interface SupervisorCalls {
  join(): Promise<Assignment>;
  /** Runs a health or metrics probe on each of the node's extra brokers. */
  survey<Name extends Probe>(probe: Name): Promise<Survey<ProbeResults[Name]>>;
  /** Reports that the calling broker has no replicas left, and the cluster has removed it. */
  reportRetired(): Promise<void>;
  /** Resolves once the gateways of all of the node's brokers are drained. The caller's own must be. */
  whenGatewaysDrained(): Promise<void>;
  whenDependentsStopped(): Promise<void>;
}

/** The calls that a node's supervisor makes to a broker process. */
export interface BrokerCalls {
  /**
   * Runs one of the broker's health or metrics probes.
   * @returns undefined until the broker has opened them.
   */
  probe<Name extends Probe>(probe: Name): Promise<ProbeResults[Name] | undefined>;
}
