// Assigns the ports on which the brokers of a local cluster serve Kafka clients and HTTP.

import { freePort, randomRange } from "./free-ports.ts";
import type { LocalLayout, LocalNode } from "./layout.ts";
import type { PortReservations } from "./port-reservations.ts";

const standardPorts = { kafka: 9092, gateway: 8080 } as const;
export type OptionalListener = keyof typeof standardPorts;

/**
 * The ports of an optional listener: the first port to try, 0 for random ports, or "off". "auto" keeps the
 * cluster's earlier choice; without one it starts at the standard port, or at random if the cluster's other ports
 * are random.
 */
export type PortChoice = number | "auto" | "off";

export function hasRandomPorts({ nodes }: LocalLayout): boolean {
  return nodes.some(({ ports }) => ports.http >= randomRange.first);
}

/**
 * Assigns the brokers' Kafka or HTTP API ports. Repeating the earlier choice, or making none, keeps the ports,
 * even if lower ones have become free.
 */
export async function withPorts(
  layout: LocalLayout,
  listener: OptionalListener,
  choice: PortChoice | undefined,
  isRandom: boolean,
  reservations: PortReservations,
): Promise<LocalLayout> {
  const earlier = layout[`${listener}Port`];
  const first = choice === "auto" ? (earlier ?? (isRandom ? 0 : standardPorts[listener])) : choice;
  if (first === undefined || first === earlier) return layout;

  const nodes: LocalNode[] = layout.nodes.map((node) => {
    const ports = { ...node.ports };
    delete ports[listener];
    return { ...node, ports };
  });
  const taken = new Set(nodes.flatMap(({ ports }) => Object.values(ports)));
  for (const [at, node] of nodes.entries()) {
    if (first === "off" || !node.roles.includes("broker")) continue;
    nodes[at] = {
      ...node,
      ports: { ...node.ports, [listener]: await freePort(first, taken, reservations, `--${listener}-port`) },
    };
  }
  return { ...layout, [`${listener}Port`]: first, nodes };
}
