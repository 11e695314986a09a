// The report that `varve up` prints once the cluster is up: addresses and commands to try.

import type { NodeId } from "@varve/model";
import type { Supervisor } from "../supervisor/supervisor.ts";
import { addressOf, bootstrapOf, kafkaBootstrapOf, type LocalLayout } from "./layout.ts";

export interface NodeReport {
  readonly nodeId: NodeId;
  readonly roles: readonly string[];
  /** Null when the node is not serving. */
  readonly pid: number | null;
  /** Null for a controller-only node. */
  readonly address: string | null;
  /** Null for a node without a Kafka listener. */
  readonly kafkaAddress: string | null;
  readonly httpAddress: string;
}

export interface ClusterReport {
  readonly clusterId: string;
  readonly folder: string;
  readonly bootstrap: string;
  /** Null with `--kafka-port off`. */
  readonly kafkaBootstrap: string | null;
  readonly nodes: readonly NodeReport[];
}

export function reportOf(folder: string, layout: LocalLayout, supervisor: Supervisor): ClusterReport {
  const nodes = layout.nodes.map(({ nodeId, roles, ports }) => ({
    nodeId,
    roles,
    pid: supervisor.stateOf(nodeId).kind === "serving" ? supervisor.pidOf(nodeId)! : null,
    address: ports.client === undefined ? null : addressOf(ports.client),
    kafkaAddress: ports.kafka === undefined ? null : addressOf(ports.kafka),
    httpAddress: addressOf(ports.http),
  }));
  return { clusterId: layout.clusterId, folder, bootstrap: bootstrapOf(layout), kafkaBootstrap: kafkaBootstrapOf(layout) ?? null, nodes };
}

export function reportText({ folder, bootstrap, kafkaBootstrap, nodes }: ClusterReport, defaultBootstrap: string, footer: string): string {
  const up = nodes.filter(({ pid }) => pid !== null);
  const isDefault = bootstrap.split(",").includes(defaultBootstrap);
  const to = isDefault ? "" : ` --bootstrap ${bootstrap.split(",")[0]}`;
  const lines = [
    `\n${up.length === nodes.length ? up.length : `${up.length} of ${nodes.length}`} ${nodes.length === 1 ? "node is" : "nodes are"} up at ${bootstrap}, data in ${folder}`,
    kafkaBootstrap === null ? "" : `Kafka clients connect to ${kafkaBootstrap}\n`,
    `  varve topic create orders --partitions 6${to}`,
    `  seq 1000 | varve produce orders${to}`,
    `  varve topic desc orders${to}`,
  ];
  const victim = up.findLast(({ address }) => address !== null);
  if (nodes.length > 1 && victim !== undefined)
    lines.push(`  kill -9 ${victim.pid}    # node ${victim.nodeId}: its partitions fail over, and it restarts`);
  return [...lines, `\n${footer}`].join("\n");
}
