// Assigns the ports on which the brokers of a local cluster serve Kafka clients.

import { UsageError } from "../definition/command.ts";
import { freePort, randomRange } from "./free-ports.ts";
import type { LocalLayout, LocalNode } from "./layout.ts";

/**
 * The first port to try, 0 for random ports, or "off". "auto" keeps the cluster's earlier choice;
 * without one it starts at 9092, or at random if the cluster's other ports are random.
 */
export type KafkaPortChoice = number | "auto" | "off";

const standardPort = 9092;

/** @throws {UsageError} */
export function parseKafkaPort(text: string): KafkaPortChoice {
  if (text === "auto" || text === "off") return text;
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new UsageError([`--kafka-port must be a port from 0 to 65535, auto or off, not ${JSON.stringify(text)}`]);
}

/** Repeating the earlier choice keeps the ports, even if lower ones have become free. */
export async function withKafkaPorts(layout: LocalLayout, choice: KafkaPortChoice): Promise<LocalLayout> {
  const hasRandomPorts = layout.nodes.some(({ ports }) => ports.http >= randomRange.first);
  const kafkaPort = choice === "auto" ? (layout.kafkaPort ?? (hasRandomPorts ? 0 : standardPort)) : choice;
  if (kafkaPort === layout.kafkaPort) return layout;

  const nodes: LocalNode[] = layout.nodes.map(({ ports: { kafka: _, ...ports }, ...node }) => ({ ...node, ports }));
  const taken = new Set(nodes.flatMap(({ ports }) => Object.values(ports)));
  for (const [at, node] of nodes.entries()) {
    if (kafkaPort === "off" || !node.roles.includes("broker")) continue;
    nodes[at] = { ...node, ports: { ...node.ports, kafka: await freePort(kafkaPort, taken, "--kafka-port") } };
  }
  return { ...layout, kafkaPort, nodes };
}
