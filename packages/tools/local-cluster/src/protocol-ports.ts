// Assigns the ports of the protocol gateways. Unlike the cluster's other ports, one that is in use is
// an error: a client with its default address would otherwise reach the other server unnoticed.

import { type ProtocolName, protocolNames, protocols } from "@varve/model";
import { LocalClusterError } from "./error.ts";
import { freePort, isFree } from "./free-ports.ts";
import type { LocalLayout, LocalNode, ProtocolPorts } from "./layout.ts";
import type { PortReservations } from "./port-reservations.ts";

/**
 * The protocols to serve, each with the first broker's port, or 0 for random ports. "auto" keeps the
 * cluster's earlier choice; without one it is the default port, or random if the cluster's other ports are.
 */
export type ProtocolChoice = { readonly [Name in ProtocolName]?: number | "auto" };

const portMax = 65_535;
/** When a port is occupied, the error message suggests a port that is this much higher. */
const suggestionStep = 10_000;

export function firstPortsOf(earlier: ProtocolPorts, choice: ProtocolChoice, isRandom: boolean): ProtocolPorts {
  return Object.fromEntries(
    protocolNames.flatMap((name) => {
      const first = choice[name];
      if (first === undefined) return [];
      return [[name, first === "auto" ? (earlier[name] ?? (isRandom ? 0 : protocols[name].defaultPort)) : first]];
    }),
  );
}

/**
 * Assigns the ports of a local cluster's protocol gateways.
 * @param choice replaces the earlier one; undefined keeps that.
 * @throws {LocalClusterError} if a port is in use, or is needed twice.
 */
export async function withProtocols(
  layout: LocalLayout,
  choice: ProtocolChoice | undefined,
  isRandom: boolean,
  reservations: PortReservations,
): Promise<LocalLayout> {
  const { protocolPorts: earlier = {}, ...rest } = layout;
  const firstPorts = choice === undefined ? earlier : firstPortsOf(earlier, choice, isRandom);
  const nodes = layout.nodes.map((node) => {
    const ports = { ...node.ports };
    for (const name of protocolNames) if (firstPorts[name] !== 0 || earlier[name] !== 0) delete ports[name];
    return { ...node, ports };
  });
  const brokers = nodes.filter(({ roles }) => roles.includes("broker"));

  for (const name of protocolNames) {
    const first = firstPorts[name];
    if (first === undefined || first === 0) continue;
    for (const [at, { nodeId, ports }] of brokers.entries()) {
      const port = first + at;
      const conflict = conflictOf(port, nodes);
      if (conflict === undefined && (await isFree(port))) ports[name] = port;
      else {
        const problem = `node ${nodeId} needs port ${port} for ${protocols[name].title}, but ${conflict ?? "it is in use by another program, or needs privileges"}`;
        throw new LocalClusterError(conflict === undefined ? "failed" : "usage", problem, {
          help: adviceOf(firstPorts, name),
        });
      }
    }
  }

  const taken = new Set(nodes.flatMap(({ ports }) => Object.values(ports)));
  for (const name of protocolNames.filter((each) => firstPorts[each] === 0)) {
    for (const { ports } of brokers) {
      const port = ports[name];
      if (port === undefined || !(await isFree(port))) ports[name] = await freePort(0, taken, reservations);
    }
  }
  return { ...rest, ...(Object.keys(firstPorts).length > 0 && { protocolPorts: firstPorts }), nodes };
}

function conflictOf(port: number, nodes: readonly LocalNode[]): string | undefined {
  if (port > portMax) return `the highest port is ${portMax}`;
  for (const { nodeId, ports } of nodes) {
    const use = Object.entries(ports).find(([, other]) => other === port)?.[0];
    if (use === undefined) continue;
    const what = Object.hasOwn(protocols, use) ? protocols[use as ProtocolName].title : `its ${use} listener`;
    return `node ${nodeId} has it for ${what}`;
  }
  return undefined;
}

function adviceOf(firstPorts: ProtocolPorts, failed: ProtocolName): string {
  const { defaultPort } = protocols[failed];
  const suggested = defaultPort + suggestionStep * (firstPorts[failed] === defaultPort + suggestionStep ? 2 : 1);
  const items = Object.entries({ ...firstPorts, [failed]: suggested }).map(([name, port]) =>
    port === protocols[name as ProtocolName].defaultPort ? name : `${name}=${port}`,
  );
  return `Each broker takes the next port. Choose another first port, as in --enable ${items.join(",")}, or ${failed}=0 for free ones.`;
}
