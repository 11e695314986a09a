// All rows of the comparison, ordered so that each cluster is started and warmed once.

import type { Metric, Row, Section } from "../row.ts";
import { measureFailover } from "./failover.ts";
import { type Load, prepareLoad } from "./load.ts";
import { measureStart } from "./start.ts";

const java: Section = {
  name: "java",
  title: "Kafka's perf tools on both systems",
  contenders: [
    { label: "Varve", system: "Varve", client: "Java" },
    { label: "Kafka", system: "Kafka", client: "Java" },
  ],
};

const node: Section = {
  name: "node",
  title: "Node clients",
  contenders: [
    { label: "Varve SDK", system: "Varve", client: "Varve SDK" },
    { label: "kafkajs on Kafka", system: "Kafka", client: "kafkajs" },
    { label: "@platformatic/kafka on Kafka", system: "Kafka", client: "@platformatic/kafka" },
  ],
};

const operations: Section = {
  name: "ops",
  title: "Operations",
  contenders: java.contenders.map((contender) => ({ ...contender, client: "kafkajs" })),
};

const titles = { produce: "Produce", consume: "Consume", latency: "End-to-end latency" };

function metricsOf(section: Section, { kind, fsync }: Load): readonly Metric[] {
  if (kind === "latency") return section === java ? ["meanMs"] : ["p50Ms", "p99Ms"];
  return section === java && fsync ? ["recordsPerSecond", "cpuSecondsPerGb", "residentMb"] : ["recordsPerSecond", "cpuSecondsPerGb"];
}

function loadRow(section: Section, nodes: number, kind: Load["kind"], durability?: "fsync"): Row {
  const load = { kind, nodes, fsync: durability === "fsync" };
  return {
    name: `${section.name}-${nodes}-${kind}${load.fsync ? "-fsync" : ""}`,
    title: `${titles[kind]}, ${nodes === 1 ? "1 node" : `${nodes} nodes`}${load.fsync ? ", fsync" : ""}`,
    section,
    metrics: metricsOf(section, load),
    prepare: (contender, context) => prepareLoad(load, contender, context),
  };
}

function javaRows(nodes: number): readonly Row[] {
  return [
    loadRow(java, nodes, "produce"),
    loadRow(java, nodes, "produce", "fsync"),
    loadRow(java, nodes, "consume"),
    loadRow(java, nodes, "latency"),
    loadRow(java, nodes, "latency", "fsync"),
  ];
}

export const rows: readonly Row[] = [
  ...javaRows(1),
  loadRow(node, 1, "produce"),
  loadRow(node, 1, "produce", "fsync"),
  loadRow(node, 1, "consume"),
  loadRow(node, 1, "latency", "fsync"),
  ...javaRows(3),
  {
    name: "ops-failover",
    title: "SIGKILL of 1 of 3 nodes",
    section: operations,
    metrics: ["firstAckMs"],
    prepare: async ({ system }, context) => ({ run: (pair) => measureFailover(system, context, pair) }),
  },
  {
    name: "ops-start",
    title: "Start of a new node",
    section: operations,
    metrics: ["firstAckMs", "residentMb", "connectionKb"],
    prepare: async ({ system }, context) => ({ run: () => measureStart(system, context) }),
  },
];
